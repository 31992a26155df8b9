package com.ringfleet.internal

import com.ringfleet.CallRoom
import com.ringfleet.InvitationState
import com.ringfleet.MediaState
import com.ringfleet.MediaStats
import com.ringfleet.MemberState
import com.ringfleet.PeerState

/** How long the device waits for the node's view after it has hung up. */
internal const val HANG_UP_WAIT_MS = 1_000L

/** The message CallEnd. [by] is the name of a side, or empty for the back end. */
internal data class LegEnd(
    val reason: String,
    val by: String,
    val text: String,
    val talkMs: Long,
    val moved: Boolean = false,
    val timeLimit: Boolean = false,
    val nobodyCame: Boolean = false,
    val noMedia: Boolean = false,
) {
    constructor(json: Json) : this(
        json.enumName("reason"),
        json.string("by"),
        json.string("text"),
        json.uint32("talkMs"),
        json.boolean("moved"),
        json.boolean("timeLimit"),
        json.boolean("nobodyCame"),
        json.boolean("noMedia"),
    )

    fun toJson() = Json.of(
        "reason" to "CALL_END_REASON_$reason".takeIf { reason.isNotEmpty() },
        "by" to by,
        "text" to text,
        "talkMs" to talkMs,
        "moved" to moved,
        "timeLimit" to timeLimit,
    )
}

/**
 * This device's part in the call of one invitation: what it reports to its node, and when the call has ended
 * (docs/clients/protocol-calls.md, "Legs").
 */
internal class Leg(
    val record: Record,
    private val media: Media,
    private val callWaiting: Boolean,
    private val joinable: Boolean,
    /** Returns the link of the call of two. */
    private val pair: () -> Link,
) {
    private var legId = randomId()
    private val now: Long get() = record.session.timers.now

    /** The other side's device. For a caller it is not set until the call is answered. */
    private var peerDevice = ""
    private var peerUnsupported = false
    private var busy = false
    private var answeredAt: Long? = null

    /**
     * An end that arrived while the invitation was still live. It is the app's hang-up, or the end that a view has
     * reported.
     */
    private var earlyEnd: LegEnd? = null

    /** After this device hangs up, it waits for the node's view until this time. */
    private var waitUntil: Long? = null

    /** The call grace of the last node to which the leg was sent, or 0 if it was never sent. */
    private var graceMs = 0L

    /** How long that node keeps a call with media. */
    private var maxAbsenceMs = 0L
    private var ticket = ""
    private var maxTalkMs = 0L

    /** The time since which the leg cannot be sent to a node, and how long the device has slept since then. */
    private var awayAt: Long? = null
    private var sleptMs = 0L

    /** The leg has taken over the call from another leg of its user. */
    var joined = false
        private set
    var bothJoinable = false
        private set
    var peerInputs = Inputs()
        private set
    var quality: QualityMeter? = null
        private set
    var canAdd = false
        private set
    var room: CallRoom? = null
        private set

    /** Null in a call of two. */
    var roster: Roster? = if (record.opensCall) Roster(record.group?.id) else null
        private set

    /** The leg must be sent again, because the node lacks its current state. */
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

    /** Whether the leg is answered, has no end, and was sent to a node before. */
    val goesOn: Boolean get() = isAnswered && end == null && graceMs > 0
    val peerStream: Stream? get() = streams[peerDevice]

    /** Whether this caller has confirmed an accept in a call of two. */
    val hasConfirmed: Boolean get() = roster == null && record.machine.confirmed.isNotEmpty()

    /** The stream of the device that this caller has confirmed, or of a leg that has since taken over from it. */
    val confirmedStream: Stream?
        get() = if (isAnswered) peerStream else streams[record.machine.confirmed].takeIf { hasConfirmed }
    val takesEarlyOffer: Boolean get() = !record.isCaller && !record.machine.hasEnded
    val peerHeld: Boolean get() = roster?.allHold ?: peerInputs.held
    val talkMs: Long get() = talkMsUntil(now)

    /** When the call reaches its time limit. */
    val endsAt: Long? get() = answeredAt?.takeIf { maxTalkMs > 0 }?.plus(maxTalkMs)

    /** How long the nodes keep the call after the loss of the connection, if the other side has no media. */
    val allowedAbsenceMs: Long get() = record.session.lastWelcome.callGraceMs

    /** The users whose media the app has reported as connected. */
    private val heard: Set<String>
        get() = roster?.heardUsers?.toSet() ?: setOfNotNull(record.peer.takeIf { media.state == MediaState.CONNECTED })

    /** The end, once it may be shown to the app. */
    val finalEnd: LegEnd? get() = end.takeIf { waitUntil == null }

    /** Whether the node has yet to acknowledge a message or a hang-up. */
    val awaitsNode: Boolean
        get() = if (end == null) {
            (roster?.links?.mapNotNull { it.stream } ?: listOfNotNull(peerStream)).any { it.repeatAt != NEVER }
        } else {
            isAnswered && !settled && now - endedAt < graceMs
        }

    /** Returns null while the state is not known. */
    fun peerState(): PeerState? {
        if (roster != null) return roster?.peerState
        val stream = peerStream ?: return PeerState.UNSUPPORTED.takeIf { peerUnsupported }
        return if (stream.connected) PeerState.CONNECTED else PeerState.RECONNECTING
    }

    /** Continues the leg with which [Joins] has asked for the call. The node needs no new frame. */
    fun takeSeat(admittedId: Long, talkMs: Long) {
        takeFirstRoster()
        legId = admittedId
        id = record.id
        joined = true
        busy = !callWaiting
        answeredAt = now - talkMs
        noteSent()
    }

    fun followInvitation() {
        if (isAnswered || end != null) return
        takeFirstRoster()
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
            endUnanswered()
        }
    }

    fun endUnanswered() {
        waitUntil = null
        setEnd(ownEnd("NOT_ACCEPTED"))
    }

    fun reportMedia(user: String, connected: Boolean) {
        val group = roster
        if (group == null || group.seats.isEmpty()) {
            if (user == record.peer) media.report(connected, now)
            return
        }
        val seat = group.seats[user]?.takeIf { it.member.isInCall } ?: return
        if (seat.heard != connected && isAnswered) changed = true
        seat.heard = connected
        media.report(group.hearsAnybody, now)
    }

    fun reportStats(user: String, stats: MediaStats) {
        val member = roster?.seats?.get(user)?.member
        val senderPauses = member?.run { isHeld || isMuted } ?: peerInputs.run { held || muted }
        if (user in heard) quality?.add(user, stats, paused = media.inputs.held || senderPauses)
    }

    /** If the invitation has not ended, the caller of this method also cancels or refuses it. */
    fun hangUp(text: String) {
        if (end != null || earlyEnd != null) return
        waitUntil = now + HANG_UP_WAIT_MS
        endAfterInvitation(ownEnd("HUNG_UP", text = text))
    }

    fun applyView(view: Json, onPeerReplaced: () -> Unit) {
        if (view.uint32("legId") != legId || settled) return
        peerUnsupported = view.boolean("unsupported")
        if (end == null && view.child("end") == null) {
            view.child("roster")?.let { applyRoster(it, view.boolean("samePaths")) }
        }
        if (roster == null) applyPeers(view, onPeerReplaced)
        val viewEnd = LegEnd(view.child("end") ?: return applyTerms(view))
        if (waitUntil != null) end = end?.copy(talkMs = viewEnd.talkMs) // both sides get the same time
        waitUntil = null
        settled = view.boolean("settled")
        endAfterInvitation(viewEnd)
    }

    /** The leg cannot be sent, because the connection is lost. */
    fun markAway(since: Long, sleptMs: Long) {
        if (graceMs == 0L) return
        awayAt = awayAt ?: since
        this.sleptMs += sleptMs
        if (isAnswered) media.sleptMs += sleptMs
    }

    /** The session has ended. The node tells the other side. */
    fun endSession() {
        settled = true
        waitUntil = null
        if (end == null) setEnd(ownEnd("LOGGED_OUT", lastContact()))
    }

    /** Applies the time limits that have passed, and returns the next deadline. */
    fun advance(): Long {
        if (end == null) {
            val mediaDue = media.advance(answeredAt ?: return NEVER, now)
            followQuality()
            val timeIsUpAt = endsAt?.plus(HANG_UP_WAIT_MS) ?: NEVER // usually the node ends the call first
            val dueAt = minOf(timeIsUpAt, lostAt())
            if (now < dueAt) return minOf(dueAt, mediaDue)
            val atLimit = LegEnd("HUNG_UP", by = "", text = "", maxTalkMs, timeLimit = true)
            setEnd(if (dueAt == timeIsUpAt) atLimit else ownEnd("LOST", lastContact()))
        }
        waitUntil = waitUntil?.takeIf { it > now }
        // The record of a call with a ticket needs this end even after a long outage.
        val forgetAt = endedAt + if (ticket.isEmpty()) LINGER_MS else maxOf(LINGER_MS, maxAbsenceMs)
        if (now >= forgetAt) settled = true
        return waitUntil ?: if (settled) NEVER else forgetAt
    }

    /** Returns the frame that must be sent now, if any. */
    fun takeFrame(): Json? {
        if (!changed || id.isEmpty() || settled) return null
        changed = false
        noteSent()
        return frame(end)
    }

    /**
     * Returns the frame that precedes a Logout. It leaves a joinable call, whose seat would otherwise wait for a new
     * leg. In another call it brings the summary of the media.
     */
    fun logoutFrame(): Json? = when {
        !isAnswered || end != null -> null
        joinable -> frame(ownEnd("LOGGED_OUT"))
        else -> frame(end = null).takeIf { media.hasConnected }
    }

    /** The node learns each change of the quality's reason. */
    private fun followQuality() {
        val meter = quality ?: QualityMeter(now).also { quality = it }
        val before = meter.reason
        meter.update(heard, media.inputs.microphone, media.silence, now)
        if (meter.reason != before) changed = true
    }

    /** Notes that the node of the last Welcome has the leg. */
    fun noteSent() {
        graceMs = record.session.lastWelcome.callGraceMs
        maxAbsenceMs = record.session.lastWelcome.maxAbsenceMs
        awayAt = null
        sleptMs = 0
    }

    /** When the device gives the call up, if it gets no connection. */
    private fun lostAt(): Long {
        val since = (awayAt ?: return NEVER) - sleptMs
        return when {
            !media.hasConnected -> since + 2 * graceMs
            media.state == MediaState.CONNECTED -> since + maxAbsenceMs
            else -> minOf(maxOf(since, media.since - media.sleptMs) + graceMs, since + maxAbsenceMs)
        }
    }

    /** Until when the device has had a node or media. */
    private fun lastContact(): Long {
        val since = awayAt ?: return now
        return when {
            !media.hasConnected -> since
            media.state == MediaState.CONNECTED -> minOf(now, since + maxAbsenceMs)
            else -> maxOf(since, media.since)
        }
    }

    fun frame(end: LegEnd?): Json {
        val fields = Json.of(
            "invitationId" to id,
            "legId" to legId,
            "side" to side,
            "peer" to record.peer,
            "peerDevice" to peerDevice,
            "peerSeen" to (peerStream != null),
            "answered" to isAnswered,
            "busy" to busy,
            "takesEarlyOffer" to takesEarlyOffer,
            "group" to roster?.toJson(),
            "talkMs" to talkMs,
            "end" to end?.toJson(),
        )
        val began = answeredAt ?: return fields
        val reportedMs = (media.since - began).coerceIn(0, MAX_UINT32)
        return fields + media.sentInputs.toJson() + Json.of(
            "keepsTicket" to true,
            "ticket" to ticket,
            "media" to media.wireName,
            "mediaUntilMs" to reportedMs.takeIf { media.state == MediaState.STOPPED },
            "quality" to quality?.toJson(minOf(endedAt, now)),
            "joinable" to joinable,
            "video" to (joinable && record.appearance.isVideo),
            "channelId" to record.channelId.takeIf { joinable },
        )
    }

    private fun answer() {
        answeredAt = now
        changed = true
        if (record.isCaller) peerDevice = record.machine.confirmed
        streams.keys.retainAll(setOf(peerDevice))
        roster?.takeIf { it.id.isEmpty() }?.let { seatPeer(it, Link()) }
        if (waitUntil != null) waitUntil = now + HANG_UP_WAIT_MS
        earlyEnd?.let(::setEnd)
    }

    private fun applyTerms(view: Json) {
        if (end != null) return
        ticket = view.string("ticket").ifEmpty { ticket }
        maxTalkMs = view.uint32("maxTalkMs")
        bothJoinable = view.boolean("joinable")
        canAdd = view.boolean("canAdd")
        view.child("room")?.let { room = CallRoom(it.string("url"), it.string("token")) }
    }

    private fun takeFirstRoster() {
        if (roster == null) record.roster?.let { applyRoster(it, samePaths = false) }
    }

    private fun applyRoster(json: Json, samePaths: Boolean) {
        val group = roster ?: Roster().also { if (isAnswered) seatPeer(it, pair()) else pair().close() }
        roster = group.update(json, samePaths)
        if (media.state == MediaState.CONNECTED && !group.hearsAnybody) {
            media.report(connected = false, now)
            if (isAnswered) changed = true
        }
    }

    /** Makes the other user of the invitation the first member. */
    private fun seatPeer(group: Roster, link: Link) {
        link.stream = peerStream
        group.seats[record.peer] = Seat(record.asMember(MemberState.CONNECTED, peerInputs)).also {
            it.link = link
            it.leads = !record.isCaller
            it.heard = media.state == MediaState.CONNECTED
            it.known = true
        }
    }

    private fun applyPeers(view: Json, onPeerReplaced: () -> Unit) {
        val listed = view.children("peers").mapNotNull {
            if (it.boolean("joined") && view.child("end") == null) followPeer(it, onPeerReplaced)
            applyPeer(it, view.boolean("samePaths"))
        }
        streams.values.filter { it !in listed }.forEach { it.followView(connected = false, samePaths = false) }
    }

    /** Notes a leg that has taken over the other side. */
    private fun followPeer(peer: Json, onReplaced: () -> Unit) {
        if (!isAnswered || end != null || peerStream?.legId == peer.uint32("legId")) return
        peerDevice = peer.string("device")
        if (streams.isNotEmpty()) onReplaced()
        streams.clear()
    }

    /** Returns null for a device that is not in the call. */
    private fun applyPeer(peer: Json, samePaths: Boolean): Stream? {
        val device = peer.string("device")
        if ((!record.isCaller || joined) && peerDevice.isEmpty()) peerDevice = device
        if (peerDevice.isNotEmpty() && device != peerDevice) return null
        // If the other app is restarted while the call rings, it has a new leg, which needs all messages again.
        val stream = streams[device]?.takeIf { it.legId == peer.uint32("legId") } ?: Stream(peer.uint32("legId"))
        if (device in streams || streams.size < MAX_STREAMS) streams[device] = stream
        stream.followView(peer.boolean("connected"), samePaths)
        if (device == peerDevice) peerInputs = Inputs(peer)
        return stream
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
        /** The maximum time for which an ended leg without a ticket is reported. */
        const val LINGER_MS = 300_000L

        /** Limits the number of streams, in case new devices of the callee keep appearing. */
        const val MAX_STREAMS = 64
    }
}
