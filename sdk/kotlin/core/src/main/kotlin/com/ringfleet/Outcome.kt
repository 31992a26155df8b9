package com.ringfleet

/** How an invitation has ended. Each invitation ends once, and it is accepted on both sides or on neither. */
public sealed interface Outcome {
    /** The call may begin. */
    public data class Accepted(val response: String) : Outcome

    /** [reason] is [Reason.CALLEE_BUSY] if nothing has rung because the callee is busy. */
    public data class Refused(val response: String, val reason: Reason? = null) : Outcome

    /** The caller has canceled, or another device of the callee has answered. */
    public data class Canceled(val reason: Reason) : Outcome

    /** If the node has rejected the invitation, the last three fields are as in a [RingfleetException]. */
    public data class Failed(
        val code: FailureCode,
        val reason: Reason? = null,
        val retryAfterMs: Long = 0,
        val rule: String? = null,
        val message: String? = null,
    ) : Outcome
}

/** The detailed cause of an outcome, where the callee's answer is not the cause (docs/codes.md). */
public enum class Reason {
    CALLER_CANCELED,
    CALLER_LOGGED_OUT,
    CALLER_GONE,
    CALLEE_OFFLINE,
    NO_RESPONSE,
    EXPIRED,
    CALLER_OFFLINE,
    ACCEPT_NOT_CONFIRMED,
    CALLEE_LOST,
    ANSWERED_ELSEWHERE,
    REJECTED_ELSEWHERE,
    OUTCOME_FORGOTTEN,
    CALLEE_BUSY,

    /** A reason of a newer node. */
    UNKNOWN,
    ;

    /** Whether another device or another member of a team has answered, so that the call does not count as missed. */
    public val isElsewhere: Boolean get() = this == ANSWERED_ELSEWHERE || this == REJECTED_ELSEWHERE
}

/** Why an invitation has failed. From [NOT_LOGGED_IN] to [UNAVAILABLE] it was not sent, so nothing has rung. */
public enum class FailureCode {
    REMOTE_OFFLINE,
    REMOTE_NO_RESPONSE,
    EXPIRE,
    LOCAL_OFFLINE,
    ACCEPT_FAILURE,
    NOT_LOGGED_IN,
    INVALID_ARGUMENT,
    ALREADY_SENT,
    LIMIT_EXCEEDED,
    FORBIDDEN,
    UNAVAILABLE,

    /** A code of a newer node. */
    UNKNOWN,
}

/**
 * How a call has ended.
 *
 * @property text what was passed to [Call.hangUp].
 * @property talkMs the time from the answer to the end, not counting a final period in which a device was disconnected.
 * @property isMoved the call continues on another device of this user.
 * @property isTimeLimit the call has reached [Call.endsAtMs].
 * @property nobodyCame the user has waited alone for somebody who rang, for example after a transfer, and nobody came.
 * @property noMedia the server has ended the call, because no member had media for too long.
 */
public data class CallEnd @JvmOverloads constructor(
    val reason: Reason,
    val by: By,
    val text: String = "",
    val talkMs: Long = 0,
    val isMoved: Boolean = false,
    val isTimeLimit: Boolean = false,
    val nobodyCame: Boolean = false,
    val noMedia: Boolean = false,
) {
    /** With [NOT_ACCEPTED], [Call.outcome] has the details. [UNKNOWN] is a reason of a newer node. */
    public enum class Reason { HUNG_UP, LOGGED_OUT, LOST, NOT_ACCEPTED, LIMIT_EXCEEDED, UNKNOWN }

    /** Who has hung up, has logged out or was lost. [SERVER] is your back end, or a time limit of the invitation. */
    public enum class By { SELF, PEER, SERVER }
}
