package com.ringfleet.internal

/**
 * Finds out whether one connection still works, by pinging a node that is silent (docs/clients/protocol.md,
 * "Keep-alive").
 */
internal class Liveness(private val timers: Timers, private val sendPing: (number: Long) -> Unit) {
    private class Ping(val number: Long, val sentAt: Long, var until: Long) {
        val isProbe: Boolean get() = number != ORDINARY_PING

        /** The wait was extended once, because the timer was late. */
        var extended = false
    }

    /** The longest recent round trip. It rises at once, and falls by an eighth with each ping. */
    private var roundTripMs = 0L

    /** How many connections in a row were given up because they were silent. Each doubles the wait for an answer. */
    private var silences = 0
    private var idleMs = IDLE_SILENCE_MS
    private var welcomedAt = 0L
    private var activeSince: Long? = null
    private var ping: Ping? = null
    private var lastProbe = ORDINARY_PING

    /** When the last frame came. */
    var heardAt = timers.now
        private set

    /** The latest time by which the client has noticed the loss of the connection, if the program was not paused. */
    val lossNoticedBy: Long get() = heardAt + idleMs + MAX_WAIT_MS

    val isProbing: Boolean get() = ping?.isProbe == true

    private val waitMs: Long
        get() = if (activeSince ==
            null
        ) {
            MAX_WAIT_MS
        } else {
            minOf((ACTIVE_WAIT_MS + 4 * roundTripMs) shl silences, MAX_WAIT_MS)
        }

    /** Opening a WebSocket takes one round trip for TCP and one for the upgrade. */
    fun opened(afterMs: Long) {
        roundTripMs = afterMs / 2
    }

    fun welcomed(welcome: Welcome) {
        welcomedAt = timers.now
        idleMs = welcome.heartbeatMs?.plus(HEARTBEAT_SLACK_MS) ?: IDLE_SILENCE_MS
    }

    fun closed() {
        ping = null
        activeSince = null
    }

    /**
     * Notes a frame, and returns whether it answers a probe. Any frame answers an ordinary ping. A probe needs its own
     * Pong, because other frames may have waited in a buffer.
     */
    fun heard(frame: Json): Boolean {
        heardAt = timers.now
        val answered = ping?.takeIf { !it.isProbe || frame.child("pong")?.long("number") == it.number } ?: return false
        roundTripMs = maxOf(heardAt - answered.sentAt, roundTripMs * 7 / 8)
        ping = null
        return answered.isProbe
    }

    /** Checks the connection now and with a short wait, because there is a reason to doubt it. */
    fun probe() = send(++lastProbe, PROBE_WAIT_MS + 2 * roundTripMs)

    /**
     * Pings if that is due, and returns false if the node has not answered in time. An [active] client waits for the
     * node, so it has to notice a silent connection within the accept window.
     */
    fun check(active: Boolean): Boolean {
        val now = timers.now
        if (now >= welcomedAt + SILENCE_MEMORY_MS) silences = 0
        val becameActive = active && activeSince == null
        activeSince = if (active) activeSince ?: now else null
        val ping = ping
        if (ping == null) {
            val pingAt = activeSince?.let { maxOf(heardAt, it) + ACTIVE_SILENCE_MS } ?: (heardAt + idleMs)
            if (timers.isDue(pingAt)) send(ORDINARY_PING, waitMs)
            return true
        }
        if (becameActive) ping.until = minOf(ping.until, now + waitMs)
        if (!timers.isDue(ping.until)) return true
        if (now > ping.until + LATE_TIMER_MS && !ping.extended) {
            ping.extended = true
            ping.until = timers.wakeAfter(SECOND_MS)
            return true
        }
        if (!ping.isProbe) silences = minOf(silences + 1, MAX_DOUBLINGS)
        return false
    }

    private fun send(number: Long, waitMs: Long) {
        ping = Ping(number, timers.now, timers.wakeAfter(waitMs))
        sendPing(number)
    }

    private companion object {
        const val ORDINARY_PING = 1L
        const val IDLE_SILENCE_MS = 30_000L
        const val HEARTBEAT_SLACK_MS = 5_000
        const val ACTIVE_SILENCE_MS = 2_000
        const val ACTIVE_WAIT_MS = 3_000
        const val PROBE_WAIT_MS = 500
        const val MAX_WAIT_MS = 10_000L
        const val MAX_DOUBLINGS = 2
        const val SILENCE_MEMORY_MS = 60_000

        /** A timer that is this late means that the program was paused, and the answer may be waiting to be read. */
        const val LATE_TIMER_MS = 250
    }
}
