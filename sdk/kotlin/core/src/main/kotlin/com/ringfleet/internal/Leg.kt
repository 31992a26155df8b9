package com.ringfleet.internal

import com.ringfleet.InvitationState
import com.ringfleet.PeerState

/** How long the device's own hang-up waits for the node's view. */
internal const val HANG_UP_WAIT_MS = 1_000L

/** The message CallEnd. [by] is the name of a side, or empty for the back end. */
internal data class LegEnd(val reason: String, val by: String, val text: String, val talkMs: Long) {
    constructor(
        json: Json,
    ) : this(json.enumName("reason"), json.string("by"), json.string("text"), json.uint32("talkMs"))

    fun toJson() = Json.of(
        "reason" to "CALL_END_REASON_$reason".takeIf { reason.isNotEmpty() },
        "by" to by,
        "text" to text,
        "talkMs" to talkMs,
    )
}

/**
 * This device's part in the call of one invitation: what it reports to its node, and when the call has ended
 * (docs/protocol-calls.md, "Legs").
 */
internal class Leg(val record: Record, private val callWaiting: Boolean) {
    private val legId = randomId()
    private val now: Long get() = record.session.timers.now

    /** The one device of the other side. A caller has none until the answer. */
    private var peerDevice = ""
    private var peerUnsupported = false
    private var busy = false
    private var answeredAt: Long? = null

    /** An end that came before the invitation had ended: the app's hang-up, or the end in a view. */
    private var earlyEnd: LegEnd? = null

    /** Until when the device's own hang-up waits for a view. */
    private var waitUntil: Long? = null

    /** The call grace of the last node that has got the leg, or 0. */
    private var graceMs = 0L

    /** Since when the leg cannot be sent, and when it ends because of that. */
    private var awayAt: Long? = null
    private var lostAt = NEVER

    /** The node lacks the current state. */
    var changed = false

    /** The id of the invitation. It is empty, and the leg is not sent, until the node knows the invitation. */
    var id = ""
        private set

    /** The legs of the other side that views have listed, by device. */
    val streams = LinkedHashMap<String, Stream>()
    var end: LegEnd? = null
        private set
    var endedAt = NEVER
        private set

    /** The node needs no more reports. */
    var settled = false
        private set

    val side = sideName(record.isCaller)
    val isAnswered: Boolean get() = answeredAt != null
    val peerStream: Stream? get() = streams[peerDevice]
    val talkMs: Long get() = talkMsUntil(now)

    /** The end, once it may be shown to the app. */
    val finalEnd: LegEnd? get() = end.takeIf { waitUntil == null }

    /** Whether the node has yet to acknowledge a message or a hang-up. */
    val awaitsNode: Boolean
        get() = if (end ==
            null
        ) {
            (peerStream?.repeatAt ?: NEVER) != NEVER
        } else {
            isAnswered && !settled && now - endedAt < graceMs
        }

    /** Returns null while the state is not known. */
    fun peerState(nodeKnowsCalls: Boolean): PeerState? {
        val stream = peerStream ?: return PeerState.UNSUPPORTED.takeIf { peerUnsupported || !nodeKnowsCalls }
        return if (stream.connected && nodeKnowsCalls) PeerState.CONNECTED else PeerState.RECONNECTING
    }

    fun followInvitation() {
        if (isAnswered || end != null) return
        if (id != record.id && record.expected == null) {
            id = record.id
            changed = true
        }
        val accepted = record.state == InvitationState.ACCEPTED
        val accepting = !record.isCaller && record.state == InvitationState.ACCEPTING
        val makesBusy = (accepted || accepting) && !callWaiting
        if (makesBusy && !busy) {
            busy = true
            changed = true
        }
        if (accepted) {
            answer()
        } else if (record.machine.hasEnded) {
            waitUntil = null
            setEnd(ownEnd("NOT_ACCEPTED"))
        }
    }

    /** If the invitation has not ended, the caller of this method also cancels or refuses it. */
    fun hangUp(text: String) {
        if (end != null || earlyEnd != null) return
        waitUntil = now + HANG_UP_WAIT_MS
        endAfterInvitation(ownEnd("HUNG_UP", text = text))
    }

    fun applyView(view: Json) {
        if (view.uint32("legId") != legId || settled) return
        peerUnsupported = view.boolean("unsupported")
        streams.values.forEach { it.connected = false }
        view.children("peers").forEach(::applyPeer)
        val viewEnd = LegEnd(view.child("end") ?: return)
        if (waitUntil != null) end = end?.copy(talkMs = viewEnd.talkMs) // both sides get the same time
        waitUntil = null
        settled = view.boolean("settled")
        endAfterInvitation(viewEnd)
    }

    /** The leg cannot be sent, because the connection is lost or its node does not know calls. */
    fun markAway(since: Long, sleptMs: Long) {
        if (graceMs == 0L) return
        if (awayAt == null) {
            awayAt = since
            lostAt = since + 2 * graceMs
        }
        lostAt -= sleptMs
    }

    /** The session has ended. The node tells the other side. */
    fun endSession() {
        settled = true
        waitUntil = null
        if (end == null) setEnd(ownEnd("LOGGED_OUT", awayAt ?: now))
    }

    /** Applies the time limits that have passed, and returns the next one. */
    fun advance(): Long {
        if (end == null) {
            if (!isAnswered) return NEVER
            if (now < lostAt) return lostAt
            setEnd(ownEnd("LOST", awayAt ?: now))
        }
        waitUntil = waitUntil?.takeIf { it > now }
        if (now >= endedAt + LINGER_MS) settled = true
        return waitUntil ?: if (settled) NEVER else endedAt + LINGER_MS
    }

    /** Returns the frame that is due, if any, for a node with this call grace. */
    fun takeFrame(nodeGraceMs: Long): Json? {
        if (!changed || id.isEmpty() || settled) return null
        changed = false
        graceMs = nodeGraceMs
        awayAt = null
        lostAt = NEVER
        return Json.of(
            "invitationId" to id,
            "legId" to legId,
            "side" to side,
            "peer" to record.peer,
            "peerDevice" to peerDevice,
            "peerSeen" to (peerStream != null),
            "answered" to isAnswered,
            "busy" to busy,
            "talkMs" to talkMs,
            "end" to end?.toJson(),
        )
    }

    private fun answer() {
        answeredAt = now
        changed = true
        if (record.isCaller) peerDevice = record.machine.confirmed
        streams.keys.retainAll(setOf(peerDevice))
        if (waitUntil != null) waitUntil = now + HANG_UP_WAIT_MS
        earlyEnd?.let(::setEnd)
    }

    private fun applyPeer(peer: Json) {
        val device = peer.string("device")
        if (!record.isCaller && peerDevice.isEmpty()) peerDevice = device
        if (peerDevice.isNotEmpty() && device != peerDevice) return
        // An app that is started again while it rings has a new leg, which needs all messages.
        val stream = streams[device]?.takeIf { it.legId == peer.uint32("legId") } ?: Stream(peer.uint32("legId"))
        if (device in streams || streams.size < MAX_STREAMS) streams[device] = stream
        stream.connected = peer.boolean("connected")
    }

    private fun talkMsUntil(time: Long) = end?.talkMs ?: answeredAt?.let { (time - it).coerceIn(0, MAX_UINT32) } ?: 0

    private fun ownEnd(reason: String, until: Long = now, text: String = "") =
        LegEnd(reason, side, text, talkMsUntil(until))

    /** Ends the leg, or keeps the end until the invitation has ended. The first end wins. */
    private fun endAfterInvitation(next: LegEnd) {
        if (!isAnswered) {
            earlyEnd = earlyEnd ?: next
        } else if (end == null) {
            setEnd(next)
        }
    }

    private fun setEnd(next: LegEnd) {
        end = next
        endedAt = now
        changed = true
        if (graceMs == 0L) settled = true // no node knows the leg
        if (settled) waitUntil = null
    }

    private companion object {
        /** How long a leg that has ended is reported at most. */
        const val LINGER_MS = 300_000

        /** Bounds the streams if ever new devices of the callee appear. */
        const val MAX_STREAMS = 64
    }
}
