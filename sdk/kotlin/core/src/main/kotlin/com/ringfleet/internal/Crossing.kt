package com.ringfleet.internal

import com.ringfleet.IncomingInvitation
import com.ringfleet.InvitationState
import com.ringfleet.Joined
import com.ringfleet.OutgoingInvitation

/**
 * Merges two calls into one when two users call each other (docs/clients/protocol.md, "Calls that cross"). Calls are
 * always joined, and plain invitations only while the app subscribes to [joined].
 */
internal class Crossing(private val session: Session) {
    private val loop = session.loop
    private val invitations = session.invitations

    /** The incoming invitations for which this side is canceling its own crossing invitation. */
    private val joins = mutableMapOf<Record, Promise<Unit>>()

    val joined: Emitter<Joined> = Emitter(loop, replay = { emptyList<Joined>().also { loop.later(::invited) } })

    /** An invitation has come. Returns a promise if it must not be shown before that has resolved. */
    fun arrived(incoming: Record): Promise<Unit>? {
        val own = ownInvitation(incoming) ?: return null
        // A push may be late, so only its offer is a reason to give up a call.
        if (own.call != null && incoming.expected != null) return null
        if (session.user < incoming.peer) return loop.whenAll(listOf(incoming.ended), WAIT_MS)
        return joinIfDue(incoming, own)
    }

    /** The user has sent invitations, perhaps to somebody whose invitation rings. */
    fun invited() = invitations.records.live.filter { it.isRinging }.forEach { incoming ->
        ownInvitation(incoming)?.takeIf { it.call == null }?.let { joinIfDue(incoming, it) }
    }

    /** Returns the unanswered outgoing invitation that an incoming one crosses. */
    private fun ownInvitation(incoming: Record) = invitations.records.live.find {
        val unanswered = it.state == InvitationState.SENDING || it.state == InvitationState.RINGING
        val mayMerge = !it.separate && !incoming.separate && (it.call != null || joined.hasSubscribers)
        it.isCaller && it.peer == incoming.peer && unanswered && mayMerge
    }

    /** The side whose user sorts last gives up its invitation. */
    private fun joinIfDue(incoming: Record, own: Record): Promise<Unit>? {
        if (session.user <= incoming.peer) return null
        return joins.getOrPut(incoming) {
            val decided = Promise<Unit>(loop)
            own.call?.holdUntil(decided)
            loop.later { giveUp(incoming, own, decided) }
            decided
        }
    }

    /** A team's call is given up as a whole, because any other member could still accept it. */
    private fun giveUp(incoming: Record, own: Record, decided: Promise<Unit>) {
        val team = own.group?.members ?: listOf(own)
        team.forEach { invitations.cancel(it, superseded = true) }
        loop.whenAll(team.map { it.ended }).then {
            val accepted = team.any { it.state == InvitationState.ACCEPTED }
            if (own.state == InvitationState.CANCELED && !accepted) join(incoming, own)
            joins -= incoming
            decided.resolve(Unit)
        }
    }

    private fun join(incoming: Record, own: Record) {
        val call = own.call
        if (call?.hungUp == true || !incoming.isRinging) return
        incoming.limitVideo(own.appearance.isVideo)
        if (call != null && incoming.call == null) return call.join(incoming)
        invitations.reply(incoming, accept = true)
        if (call != null) return // a push has made it a call of its own
        incoming.ended.then {
            if (incoming.state == InvitationState.ACCEPTED) {
                joined.emit(Joined(incoming.invitation as IncomingInvitation, own.invitation as OutgoingInvitation))
            }
        }
    }

    private companion object {
        /**
         * How long an incoming invitation stays hidden if it crosses an outgoing one, because the other side may be
         * about to cancel it.
         */
        const val WAIT_MS = 2_000L
    }
}
