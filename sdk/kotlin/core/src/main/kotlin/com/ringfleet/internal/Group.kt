package com.ringfleet.internal

import com.ringfleet.InvitationState
import com.ringfleet.Outcome

/** Invitations to several users, which count as one (docs/clients/protocol.md, "A call to several users"). */
internal class Group(
    val session: Session,
    val isOpen: Boolean,
    val address: Address?,
    private val invite: (String, Group) -> Record,
) {
    val id = address?.group ?: randomKey()

    /** The newest invitation of each user, in the order in which the users were added. */
    var members = emptyList<Record>()
        private set
    var accepted: Record? = null
        private set
    private var lastEnded: Record? = null

    val shown = Observed(session.loop, InvitationState.SENDING)
    val ended = Promise<Outcome>(session.loop)

    private val isOver: Boolean get() = members.isNotEmpty() && members.all { it.machine.hasEnded }

    /** Returns null if the group takes no more users. */
    fun add(callee: String): Record? {
        members.find { it.peer == callee && !it.machine.hasEnded }?.let { return it }
        val takesMore = when {
            isOpen -> !isOver || accepted != null
            else -> !isOver && accepted == null && find(InvitationState.ACCEPTING) == null
        }
        if (!takesMore) return null
        val record = invite(callee, this)
        members = members.filter { it.peer != callee } + record
        changed(record)
        return record
    }

    /**
     * Called when this device has confirmed an accept. It cancels the other invitations. A canceled invitation cannot
     * be accepted, so at most one member takes the call.
     */
    fun confirmed(record: Record) {
        if (isOpen) return
        members.filter {
            it !== record && !it.machine.ending
        }.forEach { session.invitations.cancel(it, superseded = true) }
    }

    fun changed(record: Record) {
        if (record.machine.hasEnded) lastEnded = record
        if (record.state == InvitationState.ACCEPTED && accepted == null) accepted = record
        val leading = accepted
            ?: find(InvitationState.ACCEPTING)
            ?: find(InvitationState.RINGING)
            ?: members.find { !it.machine.hasEnded }
            ?: lastEnded
            ?: record
        shown.setIfChanged(leading.state)
        if (isOver) leading.outcome?.let(ended::resolve)
    }

    private fun find(state: InvitationState) = members.find { it.state == state }
}
