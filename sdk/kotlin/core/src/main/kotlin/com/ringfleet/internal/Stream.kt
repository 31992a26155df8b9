package com.ringfleet.internal

/** The messages that the app has sent in one call. All streams of the call share their numbers, which start at 1. */
internal class Outbox(isCaller: Boolean) {
    private val payloads = ArrayDeque<Payload>()
    private var dropped = 0L

    /**
     * Messages are dropped only when a higher number than this is acknowledged, because until then a new leg may need
     * them all. A caller keeps everything while its invitation rings.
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

/** The exchange of messages with one leg of the other side (docs/protocol-calls.md, "Messages in a call"). */
internal class Stream(val legId: Long) {
    /** The last number that was sent. It goes back to [acked] for a repetition. */
    private var sent = 0L
    private var waitMs = FIRST_WAIT_MS

    /** Whether the last view lists the other leg as connected. Setting it makes unacknowledged messages due again. */
    var connected = false
        set(value) {
            field = value
            rewind(FIRST_WAIT_MS)
        }

    /** The last number that was kept for the app. */
    var received = 0L

    /** The last number that the other leg has acknowledged. */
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
