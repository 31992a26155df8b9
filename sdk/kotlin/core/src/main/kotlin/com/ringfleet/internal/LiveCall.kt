package com.ringfleet.internal

import com.ringfleet.Call
import com.ringfleet.CallEnd
import com.ringfleet.CallState
import com.ringfleet.InvitationState
import com.ringfleet.Outcome
import com.ringfleet.PeerState
import kotlinx.coroutines.flow.MutableStateFlow

/** One call on this device. It derives what the app sees from the call's invitations and their legs. */
internal class LiveCall(private val phone: Phone, records: List<Record>) {
    val session = phone.session
    val media = Media()
    val peerJoined = Emitter<Unit>(session.loop)
    val membership = Membership(this, phone.queries)
    val earlyOffer = EarlyOffer(this, phone.limits)

    /** The legs that decide the outcome: one for each member of a team. */
    var legs = records.map(::newLeg)
        private set

    /**
     * The legs that are still reported. After this call has joined a crossing call, that includes the legs of its
     * canceled invitations.
     */
    private val openLegs = legs.toMutableList()

    /** The leg of the user who has accepted. Until a user accepts, it is the first leg. */
    var main = legs.first()
        private set

    /** What the user has dialed, once the node has said that it is an address. */
    var address: String? = null
        private set

    /** The [address], while the app sees it instead of the users who ring for it. */
    val shownAddress: String? get() = address.takeIf { main.record.isCaller && !main.isAnswered }

    /** Resolves when [mustUseRelay] is known. The back end decides that for each member of a team. */
    val described = Promise<Unit>(session.loop)
    val mustUseRelay: Boolean get() = legs.any { it.record.relayOnly }
    val ice = IceCache(session, phone.queries, described)

    val isCalleeOffline: Boolean
        get() = state == CallState.SENDING && legs.filter { it.record.outcome == null }.all { it.record.calleeOffline }

    /**
     * The number of crossing calls that this call may still join. While it is positive, the call does not end with its
     * invitations.
     */
    private var holds = 0
    var hungUp = false
        private set
    private var shownProperties: List<Any?>? = null

    val messages: CallMessages = CallMessages(session, phone.limits, main.record.isCaller)
    val answered = Promise<Outcome>(session.loop)
    val ended = Promise<CallEnd>(session.loop)
    val shown = Observed(session.loop, if (main.record.isCaller) CallState.SENDING else CallState.RINGING)
    val peerStateFlow = MutableStateFlow<PeerState?>(null)
    var peerState: PeerState? = null
        private set
    val call = Call(this)

    val state: CallState get() = shown.value
    val isEngaged: Boolean get() = state in engagedStates

    private val isDecided: Boolean get() = answered.value != null
    private val hasEnded: Boolean get() = ended.value != null

    private val isOnline: Boolean get() = session.welcome != null

    fun legOf(id: String): Leg? = openLegs.find { it.id == id }

    fun changeLegs(change: (Leg) -> Unit) {
        openLegs.forEach(change)
        update()
    }

    /** Does what is due. */
    fun update() {
        openLegs.forEach(::updateLeg)
        openLegs.removeAll { it.end != null && it.settled }
        if (!isDecided) decideOutcome()
        if (isDecided || legs.all { it.record.isDescribed }) described.resolve(Unit)
        if (isOnline) transmit()
        if (!hasEnded) show()
        membership.showLinks()
        membership.updateAdds()
        earlyOffer.show()
        if (hasEnded && openLegs.isEmpty()) phone.forget(this)
    }

    fun receiveView(leg: Leg, view: Json) {
        leg.applyView(view) {
            messages.restart()
            peerJoined.emit(Unit)
        }
        update()
    }

    fun changeMedia(change: (Media) -> Unit) {
        if (hungUp || hasEnded) return
        val before = media.state to media.sentInputs
        change(media)
        if (before != (media.state to media.sentInputs) && main.isAnswered) {
            main.changed = true
        }
        update()
    }

    fun receiveMessage(leg: Leg, frame: Json) {
        if (carriesMessages(leg)) messages.receive(leg, frame)
        update()
    }

    fun send(text: String, to: String? = null): Promise<Boolean> = sendOver(text) { link ->
        val seat = link.seat
        when {
            to == null -> seat == null || seat.known

            seat != null -> to == seat.member.user

            // While a team rings, its link leads to all its members.
            else -> to == main.record.peer && (isDecided || legs.size == 1)
        }
    }

    fun sendOver(text: String, receives: (Link) -> Boolean): Promise<Boolean> {
        val receivers = if (hungUp || hasEnded) emptyList() else messages.links(main).filter(receives)
        return messages.send(text, main, receivers).also { update() }
    }

    fun accept(response: String = ""): Boolean =
        !main.record.isCaller && session.invitations.reply(main.record, accept = true, response)

    fun hangUp(given: String) {
        if (hungUp || hasEnded) return
        hungUp = true
        val text = repairText(given, MAX_END_TEXT_BYTES)
        legs.forEach { it.hangUp(text) }
        membership.leave()
        (if (membership.ringsOn) listOf(main) else legs).map { it.record }.forEach {
            if (it.isCaller) session.invitations.cancel(it) else session.invitations.reply(it, accept = false, text)
        }
        update()
    }

    fun holdUntil(decided: Promise<Unit>) {
        holds++
        decided.then {
            holds--
            update()
        }
    }

    /** Continues the call with the other user's invitation instead of its own, and accepts that invitation. */
    fun join(incoming: Record) {
        if (hungUp || isDecided) return
        if (!main.record.isCaller || !incoming.isRinging) return
        main = newLeg(incoming)
        legs = listOf(main)
        openLegs += main
        messages.joined()
        accept()
    }

    /** Continues the call with the team that rings for its callee, which is an address. */
    fun redirect(team: List<Record>) {
        address = main.record.peer
        legs = team.map(::newLeg)
        main = legs.first()
        openLegs += legs
    }

    private fun newLeg(record: Record): Leg =
        Leg(record, media, phone.callWaiting, phone.joinable) { messages.pair }.also { record.call = this }

    /** After the answer, other members of a team may still ring for a moment. */
    private fun carriesMessages(leg: Leg) = if (isDecided) leg === main else leg.end == null

    private fun transmit() {
        val carriers = legs.filter(::carriesMessages).filter { it.end == null }
        // A confirm cancels the other invitations of a team, but their legs end only when the node has answered.
        val confirmed = legs.find { it.hasConfirmed }
        carriers.filter { confirmed == null || it === confirmed }.forEach(messages::transmit)
        carriers.forEach(messages::sendAcks)
        earlyOffer.transmit()
    }

    private fun updateLeg(leg: Leg) {
        leg.followInvitation()
        session.timers.wakeAt(leg.advance())
        if (!isOnline) return
        val frame = leg.takeFrame() ?: return
        if (leg.end != null) messages.sendAcks(leg, all = true)
        session.send("leg", frame)
    }

    private fun decideOutcome() {
        val taken = legs.find { it.isAnswered }
        main = taken ?: legs.find { it.record.state == InvitationState.ACCEPTING } ?: legs.first()
        if (taken == null && (holds > 0 || legs.any { it.end == null })) return
        val outcome = (taken ?: legs.maxBy { it.endedAt }).record.outcome ?: return
        if (taken?.roster == null) taken?.let(messages::answered) else endOtherLegs()
        answered.resolve(outcome)
    }

    /** The other invitations of an open call continue as adds. */
    private fun endOtherLegs() = legs.filter { it !== main && it.end == null }.forEach {
        it.endUnanswered()
        updateLeg(it)
    }

    private fun show() {
        updatePeerState()
        membership.showMembers()
        val outcome = answered.value
        val end = main.finalEnd?.let { legEnd -> outcome?.let { callEnd(legEnd, it) } }
        val next = if (end != null) CallState.ENDED else liveState()
        val properties =
            listOf(next, peerState, main, main.record.id, main.record.content, main.record.appearance, outcome) +
                listOf(media.state, media.inputs, main.quality?.reason, main.peerHeld, main.bothJoinable, main.endsAt) +
                listOf(membership.members.value, main.roster?.id, main.canAdd, main.room, media.silence) +
                listOf(isCalleeOffline)
        if (properties == shownProperties) return
        shownProperties = properties
        val wasEngaged = isEngaged
        if (next in engagedStates && !wasEngaged) phone.aboutToEngage(this)
        shown.set(next, last = end != null)
        if (end != null) {
            messages.finish(main)
            membership.finish()
            peerJoined.finish()
            ended.resolve(end)
        }
        phone.changed(this, wasEngaged)
    }

    private fun updatePeerState() {
        if (main.isAnswered && main.end == null && isOnline) {
            val next = main.peerState() ?: peerState
            if (next != peerState) session.loop.publish { peerStateFlow.value = next }
            peerState = next
        }
        if (peerState == PeerState.UNSUPPORTED) messages.pair.failReceipts()
    }

    private fun liveState(): CallState {
        val states = legs.map { it.record.state }
        return when {
            hungUp -> CallState.ENDING
            isDecided -> CallState.ACTIVE
            InvitationState.ACCEPTING in states -> CallState.ACCEPTING
            InvitationState.RINGING in states -> CallState.RINGING
            InvitationState.SENDING in states -> CallState.SENDING
            holds > 0 -> state
            else -> CallState.ENDING
        }
    }

    private fun callEnd(end: LegEnd, outcome: Outcome): CallEnd {
        val reason = enumOf(end.reason, CallEnd.Reason.UNKNOWN)
        val isCaller = main.record.isCaller
        return when (outcome) {
            is Outcome.Accepted -> {
                val by = when (end.by) {
                    main.side -> CallEnd.By.SELF
                    sideName(!isCaller) -> CallEnd.By.PEER
                    else -> CallEnd.By.SERVER
                }
                CallEnd(reason, by, end.text, end.talkMs, end.moved, end.timeLimit, end.nobodyCame, end.noMedia)
            }

            is Outcome.Refused -> CallEnd(reason, if (isCaller) CallEnd.By.PEER else CallEnd.By.SELF, outcome.response)

            is Outcome.Canceled -> when {
                isCaller -> CallEnd(reason, CallEnd.By.SELF)
                else -> CallEnd(reason, if (outcome.reason.isElsewhere) CallEnd.By.SERVER else CallEnd.By.PEER)
            }

            is Outcome.Failed -> CallEnd(reason, CallEnd.By.SERVER)
        }
    }

    private companion object {
        const val MAX_END_TEXT_BYTES = 256
        val engagedStates = setOf(CallState.ACCEPTING, CallState.ACTIVE)
    }
}
