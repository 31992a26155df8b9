package com.ringfleet.internal

import com.ringfleet.RingfleetException

internal const val MAX_BACKLOG_MESSAGES = 512
private const val MAX_BACKLOG_BYTES = 262_144

/**
 * A text with its size as nodes count it: UTF-8 bytes, with 6 bytes for each control character that JSON must escape
 * with a number.
 */
internal class Payload(val text: String) {
    val bytes = text.sumOf { if (it < ' ' && it !in "\t\n\r") ESCAPED_BYTES else utf8Bytes(it) }

    fun fitsBehind(queue: List<Payload>) =
        queue.size < MAX_BACKLOG_MESSAGES && queue.sumOf { it.bytes } + bytes <= MAX_BACKLOG_BYTES

    private companion object {
        const val ESCAPED_BYTES = 6
    }
}

/**
 * The limits of the messages that a client sends, in calls and without one (docs/clients/protocol-calls.md, "Limits").
 */
internal class MessageLimits(private val session: Session) {
    private inner class Bucket(framesPerSecond: Int, private val burst: Int) {
        private val frameMicros = 1_000_000L / framesPerSecond
        private var fullAt = Long.MIN_VALUE

        /** Counts a message and returns 0, or returns the milliseconds to wait. */
        fun take(payload: Payload, copies: Int = 1): Long {
            val now = session.timers.now * 1_000
            val next = maxOf(fullAt, now) + (1 + payload.bytes / BYTES_PER_FRAME) * copies * frameMicros
            val waitMicros = next - now - burst * frameMicros
            if (waitMicros > 0) return (waitMicros + 999) / 1_000
            fullAt = next
            return 0
        }
    }

    private val admitted = Bucket(framesPerSecond = 50, burst = 1_000)
    private val transmitted = Bucket(framesPerSecond = 80, burst = 2_000)

    /** Throws unless nodes accept this text. */
    fun check(text: String): Payload {
        val max = session.lastWelcome.maxMessageBytes
        val payload = Payload(text)
        val problem = textProblem(text, max)
            ?: "has more than $max bytes, where a control character counts as 6".takeIf { payload.bytes > max }
            ?: return payload
        throw RingfleetException(RingfleetException.INVALID_ARGUMENT, "a message $problem", rule = "MESSAGE_TEXT")
    }

    /** Counts a message of the app, or throws. [waiting] has the earlier messages for the same receiver. */
    fun admit(payload: Payload, waiting: List<Payload>, copies: Int = 1) {
        if (!payload.fitsBehind(waiting)) {
            val message = "512 messages or 256 KB wait for the other side: wait for them before you send more"
            throw RingfleetException(RingfleetException.LIMIT_EXCEEDED, message, rule = "MESSAGE_BACKLOG")
        }
        val waitMs = admitted.take(payload, copies)
        if (waitMs == 0L) return
        val message = "this client sends more than 50 messages or 100 KB a second: send again after retryAfterMs"
        throw RingfleetException(RingfleetException.LIMIT_EXCEEDED, message, waitMs, "MESSAGE_RATE")
    }

    /**
     * Counts one transmission and returns 0, or returns the milliseconds to wait. A message is transmitted to each
     * device that rings and may be repeated, so [admit] alone does not keep a client below the node's frame rate.
     */
    fun pace(payload: Payload): Long = transmitted.take(payload)

    private companion object {
        const val BYTES_PER_FRAME = 2_048
    }
}
