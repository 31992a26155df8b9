package com.ringfleet

/**
 * The error of a client's methods. The message says what to do.
 *
 * @property code a name of docs/codes.md or one of the constants here. Newer nodes may add names.
 * @property retryAfterMs the time to wait before another attempt, or 0 if the node names none.
 * @property rule the rule that was applied, such as `TOKEN_EXPIRED`. The protocol calls it `cause`.
 */
public class RingfleetException @JvmOverloads constructor(
    public val code: String,
    override val message: String,
    public val retryAfterMs: Long = 0,
    public val rule: String? = null,
    cause: Throwable? = null,
) : RuntimeException(message, cause) {
    internal val isTemporary: Boolean get() = code == LIMIT_EXCEEDED || code == UNAVAILABLE

    override fun toString(): String = "RingfleetException: $code: $message"

    public companion object {
        public const val INVALID_ARGUMENT: String = "INVALID_ARGUMENT"
        public const val LIMIT_EXCEEDED: String = "LIMIT_EXCEEDED"
        public const val LOGGED_OUT: String = "LOGGED_OUT"
        public const val NOT_LOGGED_IN: String = "NOT_LOGGED_IN"

        /** The user has logged in on another device. */
        public const val REMOTE_LOGIN: String = "REMOTE_LOGIN"

        /** The node did not answer in time. */
        public const val TIMEOUT: String = "TIMEOUT"

        /** The [TokenProvider] has thrown. */
        public const val TOKEN: String = "TOKEN"

        /** The node has refused the token. */
        public const val UNAUTHORIZED: String = "UNAUTHORIZED"
        public const val UNAVAILABLE: String = "UNAVAILABLE"

        /** No connection could be opened, or it was lost. */
        public const val UNREACHABLE: String = "UNREACHABLE"
    }
}
