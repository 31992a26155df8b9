package com.ringfleet.internal

import com.ringfleet.Clock
import com.ringfleet.RingfleetException

/** A time for which calls are refused. It counts down, also while the device sleeps. */
internal class Countdown(private val clock: Clock, ms: Long, private val response: String) {
    private val totalMs = ms.coerceIn(0, MAX_UINT32)
    private val until = clock.elapsedMs() + totalMs

    init {
        checkText("response", response, MAX_TEXT_BYTES)
    }

    /** Returns the message Busy with the time that remains. */
    fun toJson(): Json {
        val remainingMs = (until - clock.elapsedMs()).coerceIn(0, totalMs)
        return Json.of("remainingMs" to remainingMs, "response" to response.takeIf { remainingMs > 0 })
    }
}

/** The busy state of one session. It is part of each Login, because nodes forget it when the login ends. */
internal class Busy(private val session: Session) : SessionPart {
    private var setting: Countdown? = null

    /**
     * Whether the setting must still be sent as a Busy frame. A Login is not enough, because only that frame clears the
     * busy state that an earlier program has set.
     */
    private var unsent = false

    override val isActive: Boolean get() = false
    override val needsConnection: Boolean get() = unsent

    fun remaining(): Json? = setting?.toJson()

    fun set(countdown: Countdown) {
        setting = countdown
        unsent = true
        session.welcome?.let(::welcomed)
    }

    override fun welcomed(welcome: Welcome) {
        if (unsent) remaining()?.let { session.send("busy", it) }
        unsent = false
    }

    override fun ended(error: RingfleetException) {
        setting = null
        unsent = false
    }
}
