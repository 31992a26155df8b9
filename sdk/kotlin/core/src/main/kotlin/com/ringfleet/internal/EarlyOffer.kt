package com.ringfleet.internal

import com.ringfleet.CallState

/** The offer that a caller sends while its call rings (docs/clients/protocol-calls.md, "Early offers"). */
internal class EarlyOffer(private val live: LiveCall, private val limits: MessageLimits) {
    private val timers = live.session.timers
    private var own: Payload? = null
    private val receivers = mutableSetOf<Stream>()

    /** Whether `connect` can make or answer an early offer now. */
    val isDue = Observed(live.session.loop, false)

    /** Whether a device of the callee rings, and this caller has no offer for it yet. */
    val isWanted: Boolean get() = own == null && ringingLegs.any { leg -> leg.streams.values.any { it.connected } }

    /** Whether this callee has an offer, and its user has asked to accept. */
    val isAnswerable: Boolean get() = live.state == CallState.ACCEPTING && live.messages.pair.earlyOffer != null

    /** The legs over which an offer may be sent. There are none in a group, and none from the confirm on. */
    private val ringingLegs: List<Leg>
        get() = when {
            live.state > CallState.RINGING || live.legs.any { it.hasConfirmed } -> emptyList()
            else -> live.legs.filter { it.record.isCaller && it.roster == null && it.end == null }
        }

    fun send(sdp: String) {
        own = own ?: limits.check(withoutAddresses(sdp))
        live.update()
    }

    /** Sends the offer to the connected legs that have not had it. */
    fun transmit() {
        val offer = own ?: return
        for (leg in ringingLegs) {
            for (stream in leg.streams.values.filter { it.connected && it !in receivers }) {
                if (receivers.size == MAX_RECEIVERS) return
                val pauseMs = limits.pace(offer)
                if (pauseMs > 0) {
                    timers.wakeAfter(pauseMs)
                    return
                }
                receivers += stream
                val frame = Json.of("invitationId" to leg.id, "peerLegId" to stream.legId, "earlyOffer" to offer.text)
                live.session.send("callMessage", frame)
            }
        }
    }

    fun show() = isDue.setIfChanged(isWanted || isAnswerable)

    /** A connection may return its local description, to which the library adds each candidate that it has gathered. */
    private fun withoutAddresses(sdp: String) = sdp
        .replace(candidateLine, "")
        .replace(connectionLine, "c=IN IP4 0.0.0.0")
        .replace(rtcpLine, "a=rtcp:9 IN IP4 0.0.0.0")
        .replace(mediaPort, "$1 9")

    private companion object {
        const val MAX_RECEIVERS = 8
        val candidateLine = Regex("(?m)^a=(candidate:|end-of-candidates).*\\r?\\n?")
        val connectionLine = Regex("(?m)^c=.*")
        val rtcpLine = Regex("(?m)^a=rtcp:.*")

        /** The port 0 stays, because it marks a section that is rejected or only bundled. */
        val mediaPort = Regex("(?m)^(m=\\S+) [1-9]\\d*")
    }
}
