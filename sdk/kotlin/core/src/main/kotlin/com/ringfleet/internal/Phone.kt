package com.ringfleet.internal

import com.ringfleet.Call
import com.ringfleet.CallState
import com.ringfleet.RingfleetException
import com.ringfleet.TurnedAway

/**
 * All calls of one client, and the rules between them (docs/clients/protocol-calls.md, "Several calls on one device").
 */
internal class Phone(val session: Session, val limits: MessageLimits, val queries: Queries, val callWaiting: Boolean) :
    SessionPart {
    private val loop = session.loop
    private val invitations = session.invitations

    /** The calls that have not ended, or whose legs are still reported. */
    private val all = LinkedHashSet<LiveCall>()

    /** The hang-ups that a new invitation waits for, because its callee may still be busy with this device. */
    private val hangUps = mutableSetOf<Promise<Unit>>()
    private val loginLegs = LoginLegs()

    val calls = Observed<List<Call>>(loop, emptyList())
    val turnedAway = Emitter<TurnedAway>(loop)
    val joinedCalls = Emitter<Call>(loop)
    val joinable: Boolean get() = session.isJoinable

    override val isActive: Boolean get() = all.any { it.main.awaitsNode }
    override val needsConnection: Boolean get() = all.any { it.state != CallState.ENDED } || isActive
    override val graceMs: Long? get() = all.filter { it.isEngaged }.minOfOrNull { it.main.allowedAbsenceMs }
    override val hasMedia: Boolean get() = all.any { it.state == CallState.ACTIVE && it.media.hasConnected }
    override val isLoginOutdated: Boolean get() = loginLegs.isOutdated

    /** Finds a call by the id of its invitation or of its group. */
    fun activeCall(id: String): LiveCall? =
        all.find { it.state == CallState.ACTIVE && id.isNotEmpty() && (it.main.id == id || it.main.roster?.id == id) }

    /** Forgets the ended leg of an invitation, so that a new leg can follow. Returns false if it has not ended. */
    fun releaseLeg(id: String): Boolean {
        if (all.mapNotNull { it.legOf(id) }.any { it.finalEnd == null }) return false
        changeLegs { if (it.id == id) it.endSession() }
        return true
    }

    /** Adds a call that the node has handed over. */
    fun addJoined(record: Record, legId: Long, talkMs: Long, inherited: Inputs): LiveCall {
        val live = LiveCall(this, listOf(record))
        live.media.inputs = inherited
        live.main.takeSeat(legId, talkMs)
        aboutToEngage(live)
        all += live
        live.update()
        joinedCalls.emit(live.call)
        return live
    }

    fun afterHangUps(): Promise<Unit> = loop.whenAll(hangUps)

    /** Returns the call of an incoming invitation, and makes it if there is none. */
    fun callOf(incoming: Record): LiveCall = incoming.call ?: add(listOf(incoming))

    /** Returns the call with these users. [invite] sends its invitations, unless there is such a call already. */
    fun call(users: Set<String>, video: Boolean, open: Boolean = false, invite: () -> List<Record>): LiveCall {
        fun isFromUsers(offer: Record) = offer.peer in users && !offer.separate && !open
        val unanswered = all.find { call ->
            val peers = call.address?.let(::setOf) ?: call.legs.map { it.record.peer }.toSet()
            val same = if (call.main.record.isCaller) peers == users else isFromUsers(call.main.record)
            val isUnanswered = call.answered.value == null && call.state != CallState.ENDING
            same && isUnanswered && call.main.record.opensCall == open
        }
        val call = unanswered
            ?: invitations.records.live.find { it.isRinging && isFromUsers(it) }?.let(::callOf)
            ?: add(invite())
        if (call.main.record.isRinging) {
            call.main.record.limitVideo(video)
            call.accept()
        }
        return call
    }

    /**
     * Continues a call to an address with the invitations that [invite] sends to its users. If one of them is calling
     * this device, that call is accepted instead.
     */
    fun redirect(dialed: LiveCall, users: Set<String>, video: Boolean, invite: () -> List<Record>) {
        val offer = invitations.records.live.find { it.isRinging && it.peer in users && !it.separate }
        if (offer == null) return dialed.redirect(invite())
        dialed.hangUp("")
        offer.limitVideo(video)
        callOf(offer).accept()
    }

    /**
     * Holds back an invitation that arrives during a call, and declines it if the call goes on. The node refuses
     * invitations to a busy user without offering them, so an offer suggests that the call is already over. The device
     * may not know that yet, because after a reconnect it gets offers before it learns that the call has ended. Returns
     * null if the user is not in a call, or if the invitation may interrupt the call.
     */
    fun holdDuringCall(incoming: Record): Promise<Unit>? {
        val engaged = all.filter { it.isEngaged }
        if (callWaiting || engaged.isEmpty() || incoming.interrupts) return null
        return loop.whenAll(engaged.map { it.ended }, DECLINE_AFTER_MS).apply {
            incoming.interrupting.then { resolve(Unit) }
            then { if (all.any { it.isEngaged }) decline(incoming) }
        }
    }

    fun changed(call: LiveCall, wasEngaged: Boolean) {
        calls.setIfChanged(all.filter { it.state != CallState.ENDED }.map { it.call })
        if (wasEngaged && call.state == CallState.ENDING) {
            val wait = loop.whenAll(listOf(call.ended), HANG_UP_WAIT_MS)
            hangUps += wait
            wait.then { hangUps -= wait }
        }
    }

    /** Ends the other calls before [kept] changes its state, so that the app never sees two engaged calls. */
    fun aboutToEngage(kept: LiveCall) {
        if (callWaiting) return
        all.filter { it !== kept && (it.isEngaged || it.main.record.isCaller) }.forEach {
            // An accept that still waits for its offer becomes a refusal, which the user has not chosen.
            if (it.main.record.expected != null) it.main.record.refusedAsBusy = true
            it.hangUp("")
        }
        invitations.records.live.toList().forEach(::decline)
    }

    fun forget(call: LiveCall) {
        all -= call
    }

    override fun receive(frame: Json) {
        withLeg(frame.child("leg"), LiveCall::receiveView)
        withLeg(frame.child("callMessage"), LiveCall::receiveMessage)
        // The stream's timer repeats a message that was rejected. But NOT_FOUND may also mean that the node lacks the
        // leg.
        withLeg(frame.child("messageError")?.takeIf { it.enumName("error") == "NOT_FOUND" }) { call, _, _ ->
            call.changeLegs { it.changed = true }
        }
    }

    override fun resumeFields(room: Long) = loginLegs.take(all.map { it.main }, room)

    override fun welcomed(welcome: Welcome) {
        changeLegs { loginLegs.welcome(it, welcome) }
        loginLegs.clear()
    }

    override fun disconnected(since: Long, sleptMs: Long) = changeLegs { it.markAway(since, sleptMs) }

    override fun loggingOut() = all.forEach { call ->
        call.messages.sendAcks(call.main, all = true)
        call.main.logoutFrame()?.let { session.send("leg", it) }
    }

    override fun tick() = all.toList().forEach(LiveCall::update)

    override fun ended(error: RingfleetException) {
        loginLegs.clear()
        changeLegs { if (it.record.expected == null) it.endSession() }
    }

    private fun changeLegs(change: (Leg) -> Unit) = all.toList().forEach { it.changeLegs(change) }

    private fun withLeg(body: Json?, block: (LiveCall, Leg, Json) -> Unit) {
        val id = body?.string("invitationId")?.ifEmpty { null } ?: return
        val call = all.findLast { it.legOf(id) != null } ?: return
        call.legOf(id)?.let { block(call, it, body) }
    }

    private fun add(records: List<Record>) = LiveCall(this, records).also {
        all += it
        it.update()
    }

    private fun decline(record: Record) {
        if (!record.isRinging || record.interrupts) return
        record.refusedAsBusy = true
        invitations.reply(record, accept = false)
        if (record.call != null) return
        with(record) { turnedAway.emit(appearance.turnedAway(id, peer, content, channelId)) }
    }

    private companion object {
        const val DECLINE_AFTER_MS = 2_000L
    }
}
