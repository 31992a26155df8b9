package com.ringfleet.internal

import com.ringfleet.Member
import com.ringfleet.MicrophoneSilence
import com.ringfleet.MicrophoneState

/** A user's hold, microphone and camera, which have the same fields in a Leg, a PeerLeg and a CallMember. */
internal data class Inputs(
    val held: Boolean = false,
    val muted: Boolean = false,
    val cameraOff: Boolean = false,
    val microphone: MicrophoneState = MicrophoneState.OK,
    val silence: MicrophoneSilence? = null,
) {
    /** A state of a newer version counts as a missing microphone. */
    constructor(json: Json) : this(
        json.boolean("hold"),
        json.boolean("muted"),
        json.boolean("cameraOff"),
        enumOf(json.enumName("microphone").removePrefix("MICROPHONE_").ifEmpty { "OK" }, MicrophoneState.MISSING),
        silenceOf(json.enumName("microphoneSilence").removePrefix("MICROPHONE_SILENCE_")),
    )

    fun toJson() = Json.of(
        "hold" to held,
        "muted" to muted,
        "cameraOff" to cameraOff,
        "microphone" to microphone.wireName,
        "microphoneSilence" to silence?.wireName,
    )

    fun applyTo(member: Member) = member.copy(
        isHeld = held,
        isMuted = muted,
        isCameraOff = cameraOff,
        microphone = microphone,
        microphoneSilence = silence,
    )
}

internal val MicrophoneState.wireName: String? get() = if (this == MicrophoneState.OK) null else "MICROPHONE_$name"
internal val MicrophoneSilence.wireName: String get() = "MICROPHONE_SILENCE_$name"

private fun silenceOf(name: String) =
    if (name.isEmpty() || name == "UNSPECIFIED") null else enumOf(name, unknown = MicrophoneSilence.NO_SIGNAL)
