package com.ringfleet.internal

import com.ringfleet.Call
import com.ringfleet.IncomingInvitation
import com.ringfleet.Invitation

/** Decides when to announce an incoming invitation, and keeps the list of invitations that the app sees. */
internal class Reception(private val session: Session, private val phone: Phone, private val crossing: Crossing) :
    Invitations.Listener {
    private val loop = session.loop

    /** These ring but are not shown yet, because they cross an outgoing invitation or the user is in a call. */
    private val withheld = mutableSetOf<Record>()

    /** These ring and are shown. A new subscriber gets them first. */
    private val announced = LinkedHashSet<Record>()

    val invitations = Observed<List<Invitation>>(loop, emptyList())
    val incomingCalls = Emitter<Call>(loop, replay = { replay().map { phone.callOf(it).call } })
    val incomingInvitations = Emitter(loop, replay = { replay().map { it.invitation as IncomingInvitation } })

    override val isListening: Boolean get() = incomingCalls.hasSubscribers || incomingInvitations.hasSubscribers

    override fun changed(record: Record) {
        if (!record.isRinging) {
            withheld -= record
            announced -= record
        } else if (record !in announced && withheld.add(record)) {
            val wait = phone.holdDuringCall(record) ?: crossing.arrived(record)
            if (wait == null) loop.later { announce(record) } else wait.then { announce(record) }
        }
        record.group?.changed(record)
        updateList()
    }

    override fun offered(record: Record) {
        crossing.arrived(record)
    }

    override fun turnedAway(view: View) =
        with(view) { phone.turnedAway.emit(appearance.turnedAway(id, caller, content, channelId)) }

    private fun announce(record: Record) {
        if (!withheld.remove(record)) return
        announced += record
        updateList()
        incomingInvitations.emit(record.invitation as IncomingInvitation)
        if (incomingCalls.hasSubscribers) incomingCalls.emit(phone.callOf(record).call)
    }

    private fun replay(): List<Record> {
        loop.later(session.invitations::showWaitingOffers)
        return announced.toList()
    }

    private fun updateList() =
        invitations.setIfChanged(session.invitations.records.live.filter { it !in withheld }.map { it.invitation })
}
