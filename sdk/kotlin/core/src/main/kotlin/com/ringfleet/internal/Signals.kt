// The messages of connect (docs/clients/protocol-media.md).

package com.ringfleet.internal

import com.ringfleet.MediaConnection.Candidate

private val kinds = setOf("ask", "turn", "offer", "answer", "candidate", "devices")

/** Returns null for a message of the app, and for a kind that this version does not know. */
internal fun signalOf(text: String): Json? = Json.parse(text)?.takeIf { it.string("webrtc") in kinds }

/** The index 0 is written too, because browsers reject a candidate that names no media section. */
internal fun Candidate.toJson(): Json =
    Json.of("candidate" to sdp, "sdpMid" to sdpMid) + Json(mapOf("sdpMLineIndex" to sdpMLineIndex))

/** Compares the fields up to the address and port, because a description may leave out the later fields. */
internal fun Candidate.isIn(description: String): Boolean = sdp.substringBefore(" typ ") + " typ " in description

/** Returns null for the empty candidate with which Firefox marks the end of its candidates. */
internal fun candidateOf(signal: Json): Candidate? = signal.child("candidate")
    ?.run { Candidate(string("candidate"), string("sdpMid"), long("sdpMLineIndex").toInt()) }
    ?.takeIf { it.sdp.isNotEmpty() }
