package com.ringfleet

import com.ringfleet.internal.Inputs
import com.ringfleet.internal.InternalRingfleetApi
import com.ringfleet.internal.LiveCall
import com.ringfleet.internal.MAX_TEXT_BYTES
import com.ringfleet.internal.checkText
import com.ringfleet.internal.titleOf
import java.util.UUID
import java.util.concurrent.CompletableFuture
import kotlinx.coroutines.flow.StateFlow
import kotlinx.coroutines.flow.asStateFlow

/** The first three are the states of the call's invitation. */
public enum class CallState {
    SENDING,
    RINGING,
    ACCEPTING,

    /** Both sides know that the call is answered. */
    ACTIVE,

    /** This side has hung up, and waits for the node. */
    ENDING,
    ENDED,
}

/** The other side of an active call. */
public enum class PeerState {
    CONNECTED,
    RECONNECTING,

    /** The other app or its node knows only invitations. No message arrives, and only this side can end the call. */
    UNSUPPORTED,
}

/** The media from the other side, according to [Call.reportMedia]. */
public enum class MediaState {
    CONNECTING,

    /** It has not connected within 15 s after the answer. It still may, and the call goes on. */
    FAILED,
    CONNECTED,

    /** It was connected, and is not now. */
    STOPPED,
}

/** An invitation and what follows it: messages, the state of the other side, and the hang-up (docs/apps/calls.md). */
@Suppress("TooManyFunctions") // Java needs its own methods
public class Call internal constructor(internal val live: LiveCall) {
    private val loop = live.session.loop

    /** The invitation with [peer]. */
    public val invitation: Invitation get() = loop.read { live.main.record.invitation }

    /** One invitation for each member of a team, and otherwise only [invitation]. */
    public val invitations: List<Invitation> get() = loop.read { live.legs.map { it.record.invitation } }

    /** Unique in this client from the start, and never changes. */
    public val key: String = invitation.key

    /** The id of [invitation]. */
    public val id: String get() = invitation.id
    public val callUuid: UUID? get() = invitation.callUuid

    /** The other user. Until somebody accepts, it is the [address] if there is one, or the first member of a team. */
    public val peer: String get() = loop.read { live.shownAddress ?: live.main.record.peer }

    /** What the user has dialed, once the node has said that it is an address such as "support". Otherwise empty. */
    public val address: String get() = loop.read { live.address.orEmpty() }

    /** Whether nothing rings yet, because each of the live [invitations] has [OutgoingInvitation.isCalleeOffline]. */
    public val isCalleeOffline: Boolean get() = loop.read { live.isCalleeOffline }

    /** The other user's name as plain text, or empty. A caller learns it when the call rings. */
    public val peerName: String get() = invitation.peerName

    /** Set if this call is a transfer of this user that has come back. [peer] waits in it. */
    public val returned: Returned? get() = loop.read { live.main.record.appearance.returned }

    /**
     * [peerName], or else [peer]. For a ringing or missed group it also counts the other users, as in "Alice +2". After
     * the push of a transfer it begins with the user who waits, as in "Bob (Alice)".
     */
    public val displayName: String
        get() = loop.read { titleOf(peer, peerName, others, live.main.record.appearance.waiting) }
    internal val others: Int get() = loop.read { live.main.record.others }

    /** The URL of the other user's picture, or empty. */
    public val peerPicture: String get() = invitation.peerPicture
    public val isVideo: Boolean get() = invitation.isVideo
    public val content: String get() = invitation.content
    public val channelId: String get() = invitation.channelId

    /**
     * An outgoing call becomes incoming if it crosses a call of the other user, and that call is the one that
     * continues.
     */
    public val direction: Direction get() = invitation.direction
    public val state: StateFlow<CallState> get() = live.shown.flow

    /** Null until the call is answered and the node has reported on the other side. */
    public val peerState: StateFlow<PeerState?> = live.peerStateFlow.asStateFlow()

    /** The current state, and then the state after each change of any property. The flow completes at the end. */
    public val changes: Events<CallState> get() = live.shown.changes

    /**
     * The texts of the other side, in order and once. Texts wait for the first subscriber. Until the answer they may
     * come from each device that rings. The flow completes when the call has ended.
     */
    public val messages: Events<Message> get() = live.messages.emitter.events

    /** The result of [answered], or null until then. */
    public val outcome: Outcome? get() = loop.read { live.answered.value }

    /** The result of [ended], or null until then. */
    public val end: CallEnd? get() = loop.read { live.ended.value }

    /** The time since the answer. It is 0 before the answer, and stops at the end. */
    public val talkMs: Long get() = loop.read { live.main.talkMs }

    /** Null until the app calls [reportMedia]. */
    public val media: MediaState? get() = loop.read { live.media.state }
    public val isHeld: Boolean get() = loop.read { live.media.inputs.held }
    public val isPeerHeld: Boolean get() = loop.read { live.main.peerHeld }

    /** Whether this user has turned the microphone off. A join keeps it, like [isHeld] and [isCameraOff]. */
    public val isMuted: Boolean get() = loop.read { live.media.inputs.muted }
    public val isCameraOff: Boolean get() = loop.read { live.media.inputs.cameraOff }

    /** The last state that [reportMicrophone] has got. */
    public val microphone: MicrophoneState get() = loop.read { live.media.inputs.microphone }

    /**
     * The last value that [reportMicrophoneSilence] has got. It is null during this user's mute or hold, and while
     * [microphone] is not OK.
     */
    public val microphoneSilence: MicrophoneSilence? get() = loop.read { live.media.silence }

    /** It is poor while an answered call has a [qualityReason]. [media] says whether there is any media. */
    public val quality: Quality get() = if (qualityReason == null) Quality.GOOD else Quality.POOR
    public val qualityReason: QualityReason? get() = loop.read { live.main.quality?.reason }

    /** When the call reaches its time limit, in milliseconds since 1970. Null without a limit, and until the answer. */
    public val endsAtMs: Long?
        get() = loop.read { live.main.endsAt?.let { loop.platform.clock.wallTimeMs() + it - live.session.timers.now } }

    /** Whether the apps of both sides have set [Client.isJoinable]. */
    public val isJoinable: Boolean get() = loop.read { live.main.bothJoinable }

    /**
     * The other side has restarted or has moved to another device, so the media must be connected again. A listener of
     * [Events.subscribe] gets this before the listeners of [messages] get the texts of the new device.
     */
    public val peerJoined: Events<Unit> get() = live.peerJoined.events

    /** The other users. A call of two has one. [changes] also reports each change. */
    public val members: StateFlow<List<Member>> get() = live.membership.members.flow

    /**
     * Each member whose media must be connected: a newcomer, or a member who has restarted, moved or come back. A new
     * subscriber first gets the members who have joined before it. In a group it replaces [peerJoined].
     */
    public val memberJoined: Events<String> get() = live.membership.joined.events

    /** Whether the call is active, and all its apps have set [Client.allowsGroups]. */
    @get:JvmName("canAdd")
    public val canAdd: Boolean get() = loop.read { live.state == CallState.ACTIVE && live.main.canAdd }

    /** The id that all members and the back end have for a group. It is empty in a call of two. */
    public val groupId: String get() = loop.read { live.main.roster?.id.orEmpty() }

    /** Whether everybody who was invited may join, leave and return while the call lasts. */
    public val isOpen: Boolean get() = loop.read { live.main.roster?.isOpen == true }

    /** The call's room, if the nodes use LiveKit. The token is renewed during the call. */
    public val room: CallRoom? get() = loop.read { live.main.room }

    /** Whether the call comes from [Client.join]. */
    public val isJoined: Boolean get() = loop.read { live.main.joined }

    /**
     * Says whether the media from the other side is connected, which it also is during mute and hold. Report false when
     * you begin to connect, and then each change. Connected media keeps the call during an outage
     * (docs/apps/long-calls.md).
     */
    public fun reportMedia(connected: Boolean): Unit = loop.call { reportMedia(connected, peer) }

    /** Reports the media from one member of a group. */
    public fun reportMedia(connected: Boolean, user: String): Unit =
        loop.call { live.changeMedia { live.main.reportMedia(user, connected) } }

    /** Tells the other side whether the user has put the call on hold. [connect] then pauses the media. */
    public fun hold(held: Boolean): Unit = changeInputs { it.copy(held = held) }

    /** Tells the others whether the user is muted. Without `CallMedia`, the app silences its track itself. */
    public fun mute(muted: Boolean): Unit = changeInputs { it.copy(muted = muted) }

    /** Tells the others whether the user has turned the camera off. Without `CallMedia`, the app stops it itself. */
    public fun setCameraOff(off: Boolean): Unit = changeInputs { it.copy(cameraOff = off) }

    /**
     * Says whether the system has refused or stopped the camera. The others then see the camera as off, but
     * [isCameraOff] remains the user's choice.
     */
    public fun reportCameraStopped(stopped: Boolean): Unit =
        loop.call { live.changeMedia { it.cameraStopped = stopped } }

    /** Tells the others and the call's record whether the app can use a microphone. */
    public fun reportMicrophone(state: MicrophoneState): Unit = changeInputs { it.copy(microphone = state) }

    /**
     * Tells the others and the call's record that the open microphone gives no sound, or with null that it works again.
     * [connect] reports [MicrophoneSilence.NO_SIGNAL] by itself.
     */
    public fun reportMicrophoneSilence(silence: MicrophoneSilence?): Unit =
        loop.call { live.changeMedia { it.reportedSilence = silence } }

    /**
     * Reports the connection to a user, which decides [quality]. Call it about every 2 s while that user's media is
     * reported as connected. [connect] reports by itself.
     */
    @JvmOverloads
    public fun reportStats(stats: MediaStats, user: String = peer): Unit =
        loop.call { live.changeMedia { live.main.reportStats(user, stats) } }

    /** Returns the id of the stream in which a member's web element shares its screen, or an empty text. */
    @InternalRingfleetApi
    public fun screenStreamOf(user: String): String = loop.read { live.membership.screenStreamOf(user) }

    /**
     * Returns the node's STUN and TURN servers with fresh credentials, or no servers if the node has none. [connect]
     * calls it by itself. Without a connection it waits, and fails after 30 s.
     *
     * The back end can demand the relay for one call, so this also waits until the node has described the call.
     */
    @JvmSynthetic
    public suspend fun iceConfiguration(): IceConfiguration {
        val configuration = live.ice.get()
        live.described.await()
        return if (loop.read { live.mustUseRelay }) configuration.copy(relayOnly = true) else configuration
    }

    /** [iceConfiguration] for Java. */
    public fun iceConfigurationAsync(): CompletableFuture<IceConfiguration> = loop.future { iceConfiguration() }

    /** Waits for the outcome of the invitation. It never fails, and canceling the coroutine does not end the call. */
    @JvmSynthetic
    public suspend fun answered(): Outcome = live.answered.await()

    /** [answered] for Java. */
    public fun answeredAsync(): CompletableFuture<Outcome> = loop.future { answered() }

    /** Waits for the end of the call, which comes after [answered], also if nobody has accepted. */
    @JvmSynthetic
    public suspend fun ended(): CallEnd = live.ended.await()

    /** [ended] for Java. */
    public fun endedAsync(): CompletableFuture<CallEnd> = loop.future { ended() }

    /**
     * Asks to accept, or returns false if the call does not ring here. Join the media when [answered] returns
     * [Outcome.Accepted].
     *
     * @throws RingfleetException if the response is not a text of at most 8,192 bytes of UTF-8.
     */
    @JvmOverloads
    public fun accept(response: String = ""): Boolean {
        checkText("response", response, MAX_TEXT_BYTES)
        return loop.call { live.accept(response) }
    }

    /**
     * Cancels, refuses or hangs up, depending on the state. The other side gets the first 256 bytes of the text, unless
     * the call is canceled.
     */
    @JvmOverloads
    public fun hangUp(text: String = ""): Unit = loop.call { live.hangUp(text) }

    /**
     * Sends a text of at most 32,768 bytes, also while it rings. Returns true when a device of the other side has it,
     * and false if the end or [peerJoined] comes first or the other side is [PeerState.UNSUPPORTED]. In a group it goes
     * to all [members] who are in the call, and returns true when all of them have it.
     *
     * @throws RingfleetException with the rule `MESSAGE_TEXT`, `MESSAGE_RATE` or `MESSAGE_BACKLOG`. Then the text was
     * not sent.
     */
    @JvmSynthetic
    public suspend fun send(text: String): Boolean = loop.call { live.send(text) }.await()

    /** [send] for Java. Texts are sent in the order of the calls. */
    public fun sendAsync(text: String): CompletableFuture<Boolean> = loop.future { send(text) }

    /** Sends a text to one member. Returns false if that user is not in the call. */
    @JvmSynthetic
    public suspend fun send(text: String, to: String): Boolean = loop.call { live.send(text, to) }.await()

    public fun sendAsync(text: String, to: String): CompletableFuture<Boolean> = loop.future { send(text, to) }

    /**
     * Rings another user for this call, and returns the outcome of that invitation. After an accept it also waits until
     * [members] no longer lists the user as ringing, or until the call has ended. The arguments are the same as for
     * [Client.call]. Canceling the coroutine ends only the wait.
     *
     * @throws RingfleetException for an invalid argument, or with the rule `NO_SUCH_CALL`, `GROUPS_UNSUPPORTED`,
     * `ALREADY_MEMBER`, `CALL_FULL` or `MEMBER_REMOVED`.
     */
    @JvmSynthetic
    public suspend fun add(user: String, content: String = "", expireMs: Long = 0, noResponseMs: Long = 0): Outcome =
        add(user, content, expireMs, noResponseMs, consulted = false)

    /**
     * With [consulted] it also rings a user who is busy only with another call of this user. The accept ends that call.
     */
    @JvmSynthetic
    public suspend fun add(
        user: String,
        content: String = "",
        expireMs: Long = 0,
        noResponseMs: Long = 0,
        consulted: Boolean,
    ): Outcome = loop.call { live.membership.add(user, content, expireMs, noResponseMs, consulted) }.await()

    /** [add] for Java. */
    @JvmOverloads
    public fun addAsync(
        user: String,
        content: String = "",
        expireMs: Long = 0,
        noResponseMs: Long = 0,
    ): CompletableFuture<Outcome> = loop.future { add(user, content, expireMs, noResponseMs) }

    public fun addAsync(
        user: String,
        content: String,
        expireMs: Long,
        noResponseMs: Long,
        consulted: Boolean,
    ): CompletableFuture<Outcome> = loop.future { add(user, content, expireMs, noResponseMs, consulted) }

    /**
     * Rings another user like a consulted [add], and hangs up as soon as that user rings. If it fails, or the coroutine
     * is canceled before that, this user stays in the call. If nobody takes the call, it rings at this user again as a
     * call with [returned].
     *
     * @throws RingfleetException like [add], with the rule `MEMBER_BUSY`, `NOT_RINGING` or `NOBODY_TO_TRANSFER`, or
     * with the code `TIMEOUT` after 15 s.
     */
    @JvmSynthetic
    public suspend fun transfer(user: String, content: String = "", expireMs: Long = 0, noResponseMs: Long = 0) {
        loop.call { live.membership.transfer(user, content, expireMs, noResponseMs) }.await()
    }

    /** [transfer] for Java. */
    @JvmOverloads
    public fun transferAsync(
        user: String,
        content: String = "",
        expireMs: Long = 0,
        noResponseMs: Long = 0,
    ): CompletableFuture<Unit> = loop.future { transfer(user, content, expireMs, noResponseMs) }

    /**
     * Stops the ring of this call's [transfer]. The call then rings here as a new call with [returned]. Canceling the
     * coroutine ends only the wait.
     *
     * @throws RingfleetException with the code `ALREADY_ACCEPT` if the other user has taken the call, `ALREADY_END` if
     * nobody waits, and `TIMEOUT` after 15 s. The rule is `NO_SUCH_CALL` if no transfer has succeeded.
     */
    @JvmSynthetic
    public suspend fun takeBack() {
        loop.call { live.membership.takeBack() }.await()
    }

    /** [takeBack] for Java. */
    public fun takeBackAsync(): CompletableFuture<Unit> = loop.future { takeBack() }

    /** Stops ringing a user whom this user has added, or has invited to an open call. It does nothing after the end. */
    public fun cancelAdd(user: String): Unit = loop.call { live.membership.cancelAdd(user) }

    override fun toString(): String = "Call($direction, $peer, ${state.value})"

    private fun changeInputs(change: (Inputs) -> Inputs) =
        loop.call { live.changeMedia { it.inputs = change(it.inputs) } }
}
