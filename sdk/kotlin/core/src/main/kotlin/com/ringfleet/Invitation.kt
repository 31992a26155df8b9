package com.ringfleet

import com.ringfleet.internal.Group
import com.ringfleet.internal.MAX_TEXT_BYTES
import com.ringfleet.internal.NEVER
import com.ringfleet.internal.Record
import com.ringfleet.internal.callUuidOf
import com.ringfleet.internal.checkText
import com.ringfleet.internal.repairText
import java.util.UUID
import java.util.concurrent.CompletableFuture
import kotlinx.coroutines.flow.StateFlow

/** The state of an invitation, in the same words for both sides. The last four are its outcomes. */
public enum class InvitationState {
    SENDING,
    RINGING,

    /** The callee has accepted, and the other side is about to confirm. */
    ACCEPTING,

    /** This side has canceled or refused, and the node is about to confirm. */
    ENDING,
    ACCEPTED,
    REFUSED,
    CANCELED,
    FAILED,
}

/**
 * One attempt to start a call, from the send to its outcome. Nothing follows the accept. For messages and a hang-up,
 * use a [Call].
 */
public sealed class Invitation(internal val record: Record) {
    internal val loop = record.session.loop

    /** Empty until the node has accepted the Send of an outgoing invitation. */
    public val id: String get() = loop.read { record.id }

    /** The id as a UUID, which pushes and the API have as `call_uuid`. Null while [id] is empty. */
    public val callUuid: UUID? get() = callUuidOf(id)

    /** Unique in this client from the start, and never changes. */
    public val key: String = record.sendBody.string("key").ifEmpty { record.id }

    public val direction: Direction = if (record.isCaller) Direction.OUTGOING else Direction.INCOMING

    /** The other user. */
    public val peer: String get() = record.peer

    /** The other user's name as plain text, or empty. A caller learns it when the call rings. */
    public val peerName: String get() = loop.read { record.appearance.name }

    /** The URL of the other user's picture, or empty. */
    public val peerPicture: String get() = loop.read { record.appearance.picture }
    public val isVideo: Boolean get() = loop.read { record.appearance.isVideo }
    public val content: String get() = loop.read { record.content }
    public val channelId: String get() = record.channelId
    public val state: StateFlow<InvitationState> get() = record.shown.flow

    /** The current state, and then the state after each change of any property. The flow completes at the end. */
    public val changes: Events<InvitationState> get() = record.shown.changes

    /** Null until the invitation has ended. */
    public val outcome: Outcome? get() = loop.read { record.outcome }

    /** The time until the current state ends by itself, or 0 if it is unknown. */
    public val remainingMs: Long
        get() = loop.read {
            val known = record.outcome == null && record.deadline != NEVER
            if (known) (record.deadline - record.session.timers.now).coerceAtLeast(0) else 0
        }

    /** Waits for the outcome. It never fails, and canceling the coroutine does not cancel the invitation. */
    @JvmSynthetic
    public suspend fun ended(): Outcome = record.ended.await()

    /** [ended] for Java. */
    public fun endedAsync(): CompletableFuture<Outcome> = loop.future { ended() }

    override fun toString(): String = "Invitation($direction, $peer, ${state.value})"
}

/** An invitation that this client has sent. */
public class OutgoingInvitation internal constructor(record: Record) : Invitation(record) {
    /** No device of the callee is connected, so nothing rings yet. A device that connects in time will ring. */
    public val isCalleeOffline: Boolean
        get() = loop.read { record.calleeOffline && record.state == InvitationState.SENDING }

    /** Withdraws the invitation, or returns false if it is too late. The callee may still have been faster. */
    public fun cancel(): Boolean = loop.call { record.session.invitations.cancel(record) }
}

/** An invitation that has rung here. */
public class IncomingInvitation internal constructor(record: Record) : Invitation(record) {
    /**
     * Asks to accept, or returns false if the invitation is already answered or over. Begin the call when [ended]
     * returns [Outcome.Accepted], because then the caller has the same outcome.
     *
     * @throws RingfleetException if the response is not a text of at most 8,192 bytes of UTF-8.
     */
    @JvmOverloads
    public fun accept(response: String = ""): Boolean {
        checkText("response", response, MAX_TEXT_BYTES)
        return loop.call { record.session.invitations.reply(record, accept = true, response) }
    }

    /**
     * Asks to refuse, or returns false if the invitation is already answered or over. A response that is too long is
     * cut, and broken characters are replaced.
     */
    @JvmOverloads
    public fun refuse(response: String = ""): Boolean =
        loop.call { record.session.invitations.reply(record, accept = false, repairText(response, MAX_TEXT_BYTES)) }
}

/** One invitation for each of several users. */
public class GroupInvitation internal constructor(private val group: Group) {
    private val loop = group.session.loop

    /** In the order in which the users were added. */
    public val invitations: List<OutgoingInvitation> get() = loop.read { group.members.map(::outgoing) }

    /**
     * The state of the group. It is accepting or accepted once a user has accepted. Before that it is ringing if any
     * device rings. If nobody accepts, the final state is the state of the last invitation that has ended.
     */
    public val state: StateFlow<InvitationState> get() = group.shown.flow

    /** The current state, and then each new one. */
    public val changes: Events<InvitationState> get() = group.shown.changes

    /** The invitation of the user who has taken the call, or was the first to join. */
    public val accepted: OutgoingInvitation? get() = loop.read { group.accepted?.let(::outgoing) }

    /** Waits until all invitations have ended for the first time, and returns the outcome that matches [state]. */
    @JvmSynthetic
    public suspend fun ended(): Outcome = group.ended.await()

    /** [ended] for Java. */
    public fun endedAsync(): CompletableFuture<Outcome> = loop.future { ended() }

    /**
     * Invites one more user, or invites a user again. Returns null if the call is taken, or has ended without an
     * accept. An open group that somebody has joined always takes more users.
     */
    public fun add(callee: String): OutgoingInvitation? = loop.call { group.add(callee)?.let(::outgoing) }

    /** Withdraws the invitation of one user. */
    public fun remove(callee: String): Unit = cancelIf { it.peer == callee }

    /** Withdraws the invitations of all users who have not answered. */
    public fun cancel(): Unit = cancelIf { true }

    private fun cancelIf(predicate: (Record) -> Boolean) =
        loop.call { group.members.filter(predicate).forEach { group.session.invitations.cancel(it) } }

    private fun outgoing(record: Record) = record.invitation as OutgoingInvitation
}
