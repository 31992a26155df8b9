package com.ringfleet.internal

/**
 * The messages that the app has sent over one [Link]. A message has the same sequence number in all its streams.
 * The numbers start at 1.
 */
internal class Outbox(isCaller: Boolean) {
    private val payloads = ArrayDeque<Payload>()
    private var dropped = 0L

    /**
     * No message is dropped until a number higher than this one is acknowledged, because until then a new leg may need
     * all messages. A caller keeps everything while its invitation rings.
     */
    var keepThrough = if (isCaller) Long.MAX_VALUE else 0

    val lastSeq: Long get() = dropped + payloads.size

    fun add(payload: Payload) = payloads.addLast(payload)

    operator fun get(seq: Long): Payload? = payloads.getOrNull((seq - dropped - 1).toInt())

    fun after(seq: Long): List<Payload> = payloads.drop((seq - dropped).coerceAtLeast(0).toInt())

    fun acknowledged(seq: Long) {
        if (seq > keepThrough) dropThrough(seq)
    }

    fun dropThrough(seq: Long) {
        while (dropped < seq && payloads.removeFirstOrNull() != null) dropped++
    }
}

/** The exchange of messages with one leg of the other side (docs/clients/protocol-calls.md, "Messages in a call"). */
internal class Stream(val legId: Long) {
    /** The sequence number of the last message that was sent. It goes back to [acked] for a repetition. */
    private var sent = 0L
    private var waitMs = FIRST_WAIT_MS

    /** Whether the last view lists the other leg as connected. Setting it makes unacknowledged messages due again. */
    var connected = false
        set(value) {
            field = value
            rewind(FIRST_WAIT_MS)
        }

    /** The sequence number of the last message that was accepted for the app. */
    var received = 0L

    /** The highest sequence number that the other leg has acknowledged. */
    var acked = 0L
        private set
    var repeatAt = NEVER
        private set

    /** Returns the message that may be sent now, if any. */
    fun next(outbox: Outbox, now: Long): Payload? {
        if (now >= repeatAt) rewind(minOf(2 * waitMs, MAX_WAIT_MS))
        if (!connected || sent - acked >= MAX_UNACKED_MESSAGES) return null
        val bytesBeyondFirst = (acked + 2..sent + 1).sumOf { outbox[it]?.bytes ?: 0 }
        return outbox[sent + 1].takeIf { bytesBeyondFirst <= MAX_UNACKED_BYTES }
    }

    /** Notes that the result of [next] is sent, and returns its number. */
    fun markSent(now: Long): Long {
        if (repeatAt == NEVER) repeatAt = now + waitMs
        return ++sent
    }

    fun acknowledge(ack: Long, outbox: Outbox, now: Long) {
        if (ack <= acked || ack > outbox.lastSeq) return
        acked = ack
        sent = maxOf(sent, ack)
        waitMs = FIRST_WAIT_MS
        repeatAt = if (sent > ack) now + waitMs else NEVER
        outbox.acknowledged(ack)
    }

    private fun rewind(nextWaitMs: Long) {
        sent = acked
        repeatAt = NEVER
        waitMs = nextWaitMs
    }

    private companion object {
        const val FIRST_WAIT_MS = 1_000L
        const val MAX_WAIT_MS = 8_000L
        const val MAX_UNACKED_MESSAGES = 32
        const val MAX_UNACKED_BYTES = 65_536
    }
}
