package com.ringfleet

import com.ringfleet.internal.Stream

/** A client reconnects by itself until its session ends. Then it is [DISCONNECTED]. */
public enum class ConnectionState {
    DISCONNECTED,
    CONNECTING,
    CONNECTED,
    RECONNECTING,

    /** The client has closed its connection after [Client.suspend]. The session goes on. */
    SUSPENDED,
}

/** A new state of the connection. [error] is why the connection was lost, or why the session has ended. */
public data class ConnectionChange(val state: ConnectionState, val error: RingfleetException?)

/** Gets the token that your server has signed for the user. */
public fun interface TokenProvider {
    /** Returns null if there is no token. The client cancels the call if it no longer needs the token. */
    public suspend fun token(request: TokenRequest): String?
}

/** Why a client asks for a token. A provider that caches tokens may return the cached one only for [LOGIN]. */
public enum class TokenRequest {
    /** The client is about to connect, for the first time or again. */
    LOGIN,

    /** The token of the connection expires soon. */
    EXPIRING,

    /** The client is about to connect again, and the last token has expired. */
    EXPIRED,

    /** A node has refused the last token, perhaps in an earlier session. */
    REFUSED,
}

/** Whether this device is the caller or the callee. */
public enum class Direction { OUTGOING, INCOMING }

/** A text of another user. */
public data class Message(val text: String, val from: String) {
    /** The stream in which a message of a call has come. It tells `connect` which device has sent a signal. */
    @get:JvmSynthetic
    @set:JvmSynthetic
    internal var stream: Stream? = null
}

/** A call that was refused without ringing, because the user is busy or does not want to be disturbed. */
public data class TurnedAway @JvmOverloads constructor(
    val id: String,
    val peer: String,
    val content: String,
    val channelId: String,
    val peerName: String = "",
    val peerPicture: String = "",
    val isVideo: Boolean = false,
) {
    /** The count in the title of the missed call. */
    @get:JvmSynthetic
    @set:JvmSynthetic
    internal var others = 0
}

/**
 * A call of the user that [Client.join] can take over. Most properties are the same as in [Call].
 *
 * @property device the device that has the call.
 * @property isConnected is false if the app on that device is disconnected, was closed or was restarted.
 * @property members is empty for a call of two.
 */
public data class OngoingCall @JvmOverloads constructor(
    val id: String,
    val direction: Direction,
    val peer: String,
    val peerName: String,
    val peerPicture: String,
    val isVideo: Boolean,
    val channelId: String,
    val talkMs: Long,
    val device: String,
    val isConnected: Boolean,
    val groupId: String = "",
    val isOpen: Boolean = false,
    val members: List<Member> = emptyList(),
)

/** Two invitations have crossed. The client has canceled [own], and [incoming] is accepted. */
public data class Joined(val incoming: IncomingInvitation, val own: OutgoingInvitation)

/**
 * What the node tells about a user. A property is null if the node could not find out. [isInCall] and [hasDoNotDisturb]
 * are always null unless the nodes run with `--presence-activity`.
 *
 * @property isInCall says that a device of the user is in an answered call, also on hold or with call waiting.
 * @property hasDoNotDisturb says that the user has do-not-disturb, or that a device has called [Client.setBusy].
 */
public data class PresenceDetails(val isOnline: Boolean?, val isInCall: Boolean?, val hasDoNotDisturb: Boolean?)

/** The user's do-not-disturb, while it is on. Callers get the [response]. */
public data class DoNotDisturb(val remainingMs: Long, val response: String)

/**
 * A call to the user that has ended without an answer.
 *
 * @property endedAtMs is in milliseconds since 1970.
 * @property isSeen is set after a device of the user has passed this call or a newer call to
 * [Client.markMissedCallsSeen].
 * @property members are as in [PastCall].
 */
public data class MissedCall @JvmOverloads constructor(
    val id: String,
    val peer: String,
    val channelId: String,
    val reason: Reason,
    val endedAtMs: Long,
    val peerName: String = "",
    val peerPicture: String = "",
    val isVideo: Boolean = false,
    val isSeen: Boolean = false,
    val members: List<Member> = emptyList(),
)

/**
 * A call from or to the user that no longer rings.
 *
 * @property group is the same for all callees of one call to a team, and otherwise empty.
 * @property reason is null if the call was accepted or declined.
 * @property endedAtMs is when it stopped ringing, in milliseconds since 1970.
 * @property talkMs is 0 until the call has ended, and if neither app uses calls.
 * @property members are the other users of a group call, each with only a user id, a name and a picture. The list is
 * empty for a call of two.
 */
public data class PastCall @JvmOverloads constructor(
    val id: String,
    val direction: Direction,
    val peer: String,
    val channelId: String,
    val group: String,
    val isAccepted: Boolean,
    val isMissed: Boolean,
    val reason: Reason?,
    val endedAtMs: Long,
    val talkMs: Long,
    val peerName: String = "",
    val peerPicture: String = "",
    val isVideo: Boolean = false,
    val members: List<Member> = emptyList(),
)

/** A page of the user's history, the newest call first. Pass [next] to [Client.recentCalls] for the older calls. */
public data class RecentCalls(val calls: List<PastCall>, val next: String?)

/** An app of the nodes' push settings. For Android the [provider] is `fcm`. */
public data class PushApp(val name: String, val provider: String)

/**
 * How the nodes can wake this device.
 *
 * @property app the name of a [PushApp].
 * @property isFid whether the token is a Firebase installation id.
 * @property isSandbox whether the token belongs to the sandbox of APNs.
 */
public class PushRegistration @JvmOverloads constructor(
    public val app: String,
    public val token: String,
    public val isFid: Boolean = false,
    public val isSandbox: Boolean = false,
)

/**
 * Why a transfer has come back to the user who made it.
 *
 * @property from the user who has not taken the call.
 * @property reason `declined`, `busy`, `unanswered`, `unreachable` or `taken_back`. A newer node may name other
 * reasons.
 */
public data class Returned(val from: String, val reason: String)
