package com.ringfleet.internal

import com.ringfleet.Subscription

/** A time that never comes. */
internal const val NEVER = Long.MAX_VALUE

internal const val SECOND_MS = 1_000L

/**
 * The time of a session. The parts of a client keep their deadlines as numbers, and one timer calls [tick] for the
 * earliest. So a part can move all its deadlines when the device has slept.
 */
internal class Timers(private val loop: Loop, private val tick: () -> Unit) {
    private val clock = loop.platform.clock
    private var timer: Subscription? = null
    private var timerAt = NEVER
    private var sleepOffset = clock.elapsedMs() - now

    /** Milliseconds on a clock that stops while the device sleeps. */
    val now: Long get() = clock.uptimeMs()

    /** Asks for a tick at that time or earlier, and returns the time. */
    fun wakeAt(time: Long): Long {
        if (time >= timerAt) return time
        stop()
        timerAt = time
        timer = loop.after((time - now).coerceAtLeast(0)) {
            if (timerAt == time) timerAt = NEVER
            tick()
        }
        return time
    }

    fun wakeAfter(ms: Long): Long = wakeAt(now + ms)

    /** Returns whether a time has come. If not, it asks for a tick at that time. */
    fun isDue(time: Long): Boolean = (time <= now).also { if (!it) wakeAt(time) }

    /**
     * Returns how long the device has slept since the last call. The result may instead come from a change of the
     * clock.
     */
    fun takeSleep(): Long {
        val before = sleepOffset
        sleepOffset = clock.elapsedMs() - now
        return (sleepOffset - before).takeIf { it > MAX_DRIFT_MS } ?: 0
    }

    fun stop() {
        timer?.close()
        timerAt = NEVER
    }

    private companion object {
        const val MAX_DRIFT_MS = 2_000
    }
}
