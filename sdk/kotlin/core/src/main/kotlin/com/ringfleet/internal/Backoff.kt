package com.ringfleet.internal

/** Decides when a client connects again, from what has happened to its earlier connections. */
internal class Backoff(private val timers: Timers) {
    private var maxWaitMs = FIRST_WAIT_MS
    private var retryAt = NEVER
    private var connectedAt = 0L
    private var lostAt = 0L
    private var lateLoginUntil = Long.MIN_VALUE

    /** Whether a Login that the client has given up may have arrived late, and replaced its newer connection. */
    val mayHaveReplacedItself: Boolean get() = timers.now < lateLoginUntil

    fun gaveUpLogin() {
        lateLoginUntil = timers.now + LATE_LOGIN_MS
    }

    fun connected() {
        connectedAt = timers.now
    }

    /**
     * Schedules the next attempt after a failure. If [spread] is set, the client waits for a random part of
     * [retryAfterMs], because the node wants its clients to move one by one. The wait shrinks while one of the
     * [gracesMs] runs out, so that several attempts fit into the rest of it.
     */
    fun failed(wasConnected: Boolean, retryAfterMs: Long, spread: Boolean, gracesMs: List<Long>) {
        if (wasConnected) lostAt = timers.now
        if (wasConnected && timers.now >= connectedAt + STABLE_MS) maxWaitMs = FIRST_WAIT_MS
        val leftMs = gracesMs.map { lostAt + it - timers.now }.filter { it > 0 }.minOrNull() ?: NEVER
        val limitMs = minOf(maxWaitMs, maxOf(leftMs / 4, URGENT_WAIT_MS))
        retryAt = timers.wakeAfter(if (spread) jitter(retryAfterMs) else retryAfterMs + jitter(limitMs))
        maxWaitMs = minOf(2 * maxWaitMs, MAX_WAIT_MS)
    }

    /** Returns true once, when it is time for the next attempt. */
    fun takeDue(): Boolean = timers.isDue(retryAt).also { if (it) retryAt = NEVER }

    fun skipWait() {
        if (retryAt != NEVER) retryAt = timers.wakeAfter(0)
    }

    fun reset() {
        retryAt = NEVER
        maxWaitMs = FIRST_WAIT_MS
    }

    private companion object {
        const val FIRST_WAIT_MS = 250L
        const val MAX_WAIT_MS = 10_000L
        const val URGENT_WAIT_MS = 500L

        /** A connection that has lasted this long resets the wait. */
        const val STABLE_MS = 10_000
        const val LATE_LOGIN_MS = 60_000
    }
}
