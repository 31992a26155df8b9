package com.ringfleet.internal

import com.ringfleet.FailureCode
import com.ringfleet.IncomingInvitation
import com.ringfleet.Invitation
import com.ringfleet.InvitationState
import com.ringfleet.Member
import com.ringfleet.MemberState
import com.ringfleet.Outcome
import com.ringfleet.OutgoingInvitation
import com.ringfleet.Reason

/** What a caller chooses for an invitation. A timer of 0 selects the deployment's default. */
internal class Terms(
    val video: Boolean,
    val content: String,
    val channelId: String,
    val expireMs: Long,
    val noResponseMs: Long,
    private val opensCall: Boolean = false,
    private val followsAddress: Boolean = false,
) {
    init {
        checkText("content", content, MAX_TEXT_BYTES)
        checkText("channelId", channelId, MAX_CHANNEL_BYTES)
        checkTimer("expireMs", expireMs)
        checkTimer("noResponseMs", noResponseMs)
    }

    /** Returns the fields that a Send and an Add share, with a new key unless one is given. */
    fun body(key: String? = null) = Json.of(
        "key" to (key ?: randomKey()),
        "content" to content,
        "timers" to Json.of("expireMs" to expireMs, "noResponseMs" to noResponseMs),
    )

    fun sendBody(callee: String, group: Group?) = body(group?.address?.keys?.get(callee)) + Json.of(
        "callee" to callee,
        "channelId" to channelId,
        "video" to video,
        "group" to group?.id,
        "conference" to (group?.isOpen == true && !opensCall),
        "open" to opensCall,
        "followsAddress" to (followsAddress && group == null),
        "grant" to group?.address?.grant,
    )
}

/** All that a client knows about one invitation: its [Machine], its times, and what the app has seen of it. */
internal class Record(
    val session: Session,
    val machine: Machine,
    val peer: String,
    /** A push may lack the content. In that case the first view supplies it. */
    var content: String,
    val channelId: String,
    /** The body of the Send. A callee has none. */
    val sendBody: Json = Json.EMPTY,
) {
    val id: String get() = machine.id
    val isCaller: Boolean get() = machine.isCaller
    val beganAt = session.timers.now
    var endedAt = NEVER

    /** When the current phase ends by itself. */
    var deadline = NEVER

    /** Until when a caller repeats its Send. */
    var sendUntil = NEVER

    /** The device has slept past [sendUntil]. */
    var overdue = false

    /**
     * The length of a suspected sleep of the device. It is kept until a probe shows whether the device has really
     * slept.
     */
    var sleptMs = 0L

    /** NOT_FOUND is not final before this time, because the node has asked for the invitation and is restoring it. */
    var recoveringUntil = Long.MIN_VALUE
    var calleeOffline = false
    var appearance = Appearance()
        private set
    private var allowsVideo = true

    /** The count in the title of a ringing or missed group call. After the answer it would be out of date. */
    val others: Int get() = appearance.others?.takeUnless { outcome is Outcome.Accepted } ?: 0

    /** The invitation never merges with a crossing call, because it is for several users or from the back end. */
    var separate = false
        private set

    /** Resolves when the client learns that the invitation rings even during a call. */
    val interrupting = Promise<Unit>(session.loop)
    val interrupts: Boolean get() = interrupting.value != null

    /** The client has refused the invitation by itself, because the user is in a call. */
    var refusedAsBusy = false

    /** The Cancel says that the call was answered elsewhere, so it does not count as missed. */
    var superseded = false

    /** Set while only a push has announced the invitation. Meanwhile nothing about it is sent on the connection. */
    var expected: ExpectedInvitation? = null

    /** Set while a decline by the push's link is retried, which outlasts the invitation. */
    var declining: Promise<Unit>? = null
    var group: Group? = null
    var call: LiveCall? = null

    /** Called before the invitation fails because its callee is an address. */
    var onAddress: ((Address) -> Unit)? = null

    /** The media of the call must go through TURN. */
    var relayOnly = false

    /** Whether [relayOnly] is final, because the node has described the invitation or because it has ended. */
    val isDescribed: Boolean get() = machine.hasEnded || hasView
    private val hasView: Boolean get() = id.isNotEmpty() && expected == null

    /** The members of the group call into which the invitation leads. */
    var roster: Json? = null
    val opensCall = sendBody.boolean("open")

    /** The Send must not go out, because the Login of this connection has not announced groups. */
    val isUnsupported: Boolean get() = opensCall && session.welcome?.hasGroups == false

    val ended = Promise<Outcome>(session.loop)
    val outcome: Outcome? get() = ended.value

    val state: InvitationState
        get() = when (machine.phase) {
            Phase.ACCEPTED -> InvitationState.ACCEPTED
            Phase.REFUSED -> InvitationState.REFUSED
            Phase.CANCELED -> InvitationState.CANCELED
            Phase.FAILED -> InvitationState.FAILED
            else -> liveState()
        }

    val shown = Observed(session.loop, state)
    private var shownProperties: List<Any>? = null

    val invitation: Invitation by lazy { if (isCaller) OutgoingInvitation(this) else IncomingInvitation(this) }

    /** Whether it is an incoming invitation that the user has not answered. */
    val isRinging: Boolean get() = !isCaller && state == InvitationState.RINGING

    /** The time until the deadline, in the protocol's form: 0 if it is unknown, and 1 if it is over. */
    private val remainingMs: Long
        get() = if (deadline == NEVER) 0 else (deadline - session.timers.now).coerceIn(1, MAX_TIMER_MS)

    fun fullReport(): Json? = if (expected == null) machine.fullReport(remainingMs) else null

    /**
     * If a repeated Send has no state, the node restarts its timer. To prevent that, an overdue Send states that its
     * time has run out.
     */
    fun resumed(): Json = when {
        overdue && machine.phase == Phase.IDLE -> machine.copy(phase = Phase.SENT).resumed(1)
        else -> machine.resumed(remainingMs)
    }

    fun asMember(state: MemberState, inputs: Inputs = Inputs()) =
        inputs.applyTo(Member(peer, state, appearance.name, appearance.picture))

    fun describe(view: View) {
        roster = roster ?: view.roster
        if (view.relayOnly) relayOnly = true
        describe(view.appearance, view.separate || roster != null, view.interrupts)
    }

    /** Adds to the description of the call. An empty or false argument clears nothing. */
    fun describe(newer: Appearance, separate: Boolean, interrupts: Boolean = false) {
        if (outcome != null) return
        appearance += newer.copy(isVideo = newer.isVideo && allowsVideo)
        if (separate) this.separate = true
        if (interrupts) interrupting.resolve(Unit)
    }

    /** The user has accepted by dialling the caller, so the call has video only if both users have asked for it. */
    fun limitVideo(wanted: Boolean) {
        allowsVideo = wanted
        if (!wanted) appearance = appearance.copy(isVideo = false)
    }

    fun noteRemaining(view: View) {
        val now = session.timers.now
        when {
            view.phase != machine.phase -> Unit
            view.remainingMs == 0L -> if (deadline > now) deadline = NEVER
            isCaller -> deadline = now + view.remainingMs
            else -> deadline = minOf(deadline, now + view.remainingMs) // a repeated offer does not prolong the ringing
        }
    }

    /** Moves all deadlines earlier by the length of the suspected sleep, and returns that length. */
    fun countSleep(): Long = sleptMs.also {
        sleptMs = 0
        if (deadline != NEVER) deadline -= it
        if (sendUntil != NEVER) sendUntil -= it
        if (endedAt != NEVER) endedAt -= it
    }

    /** Tells the app what has changed, and returns whether anything has. [answer] is the Answer that caused it. */
    fun show(answer: Json = Json.EMPTY): Boolean {
        val properties = listOf(state, id, content, appearance, calleeOffline && state == InvitationState.SENDING)
        if (properties == shownProperties) return false
        shownProperties = properties
        shown.set(state, last = machine.hasEnded)
        if (machine.hasEnded) ended.resolve(with(machine) { outcomeOf(phase, code, reason, response, answer) })
        return true
    }

    private fun liveState() = when {
        machine.ending -> InvitationState.ENDING
        machine.confirmed.isNotEmpty() || machine.phase == Phase.ACCEPTING -> InvitationState.ACCEPTING
        isCaller && machine.phase < Phase.RINGING -> InvitationState.SENDING
        else -> InvitationState.RINGING
    }
}

/** Returns the outcome of an invitation that has ended. [answer] is the Answer that has rejected it, if any. */
internal fun outcomeOf(phase: Phase, code: String, reason: String, response: String, answer: Json = Json.EMPTY) =
    when (phase) {
        Phase.ACCEPTED -> Outcome.Accepted(response)

        Phase.REFUSED -> Outcome.Refused(response, reasonOf(reason))

        Phase.CANCELED -> Outcome.Canceled(reasonOf(reason) ?: Reason.UNKNOWN)

        else -> Outcome.Failed(
            code = enumOf(code, FailureCode.UNKNOWN),
            reason = reasonOf(reason),
            retryAfterMs = answer.uint32("retryAfterMs"),
            rule = answer.string("cause").ifEmpty { null },
            message = answer.string("message").ifEmpty { null },
        )
    }
