package com.ringfleet

import com.ringfleet.internal.titleOf

/**
 * The phone's call screen, as a [CallCoordinator] sees it. On Android it is Telecom, the notifications and a foreground
 * service, which the module ringfleet-telecom implements. An implementation passes the user's actions to
 * [CallCoordinator.answer] and [CallCoordinator.end] with the [Call.key].
 *
 * The methods are called one at a time, on the thread that has called the coordinator or on
 * [Platform.listenerExecutor]. They must not block.
 */
public interface SystemCalls {
    /**
     * Starts or stops the foreground service. It is started before the first call is reported. After an exception an
     * outgoing call ends. An incoming call is still reported, and the start is repeated when the user acts.
     */
    public fun keepAwake(awake: Boolean)

    /** Adds the call to the system and shows that it rings. After an exception the call is silent on this device. */
    public fun reportIncoming(call: Call)

    /**
     * Adds the call to the system and shows it. An exception ends the call. It also comes for an incoming call that is
     * active and not on the screen, because that call must not ring. Then [reportConnected] follows at once.
     */
    public fun reportOutgoing(call: Call)

    /** The user, the display name, the picture or the video of a call on the screen has changed. */
    public fun reportUpdated(call: Call): Unit = Unit

    /** Both sides know that the call is answered. */
    public fun reportConnected(call: Call)

    /** This side has put a connected call on hold, or has resumed it. */
    public fun reportHeld(call: Call, held: Boolean): Unit = Unit

    /** Removes the call. It comes once for each [reportIncoming] and [reportOutgoing]. */
    public fun reportEnded(call: Call, cause: EndCause)

    /** Shows a missed call. It comes once for each invitation while the process lives. */
    public fun showMissed(invitationId: String, caller: String)

    /** Shows a missed call with its caller's name. By default it calls the method with two arguments. */
    public fun showMissed(call: Missed): Unit = showMissed(call.invitationId, call.peer)

    /** What the notice of a missed call shows. The properties are the same as in [Call]. */
    public class Missed internal constructor(
        public val invitationId: String,
        public val peer: String,
        public val peerName: String,
        public val peerPicture: String,
        public val isVideo: Boolean,
        others: Int,
    ) {
        @JvmOverloads
        public constructor(
            invitationId: String,
            peer: String,
            peerName: String = "",
            peerPicture: String = "",
            isVideo: Boolean = false,
        ) : this(invitationId, peer, peerName, peerPicture, isVideo, others = 0)

        public val displayName: String = titleOf(peer, peerName, others)
    }

    /** Why a call leaves the screen. These match Telecom's `DisconnectCause`. */
    public enum class EndCause {
        /** This user has hung up or canceled. */
        LOCAL,

        /** The other side has hung up, has declined or has not answered. */
        REMOTE,

        /** This user has declined. */
        REJECTED,
        MISSED,
        BUSY,
        ANSWERED_ELSEWHERE,

        /** The accept has failed, or the call has ended without a hang-up. */
        ERROR,
    }
}
