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

    /** Whether the last view lists the other leg as connected. */
    var connected = false
        private set

    /** The sequence number of the last message that was accepted for the app. */
    var received = 0L

    /** When [received] must be acknowledged, unless a message carries it earlier. */
    var ackAt = NEVER
        private set

    /** The highest sequence number that the other leg has acknowledged. */
    var acked = 0L
        private set
    var repeatAt = NEVER
        private set

    /**
     * Whether the acknowledgement of the last sent message may wait. An app may wait for each message, so the first
     * message is acknowledged at once. So is each message in the second half of the window, because the next message
     * may not fit.
     */
    fun ackMayWait(outbox: Outbox): Boolean =
        sent - acked in 2 until MAX_UNACKED_MESSAGES / 2 && bytesBeyondFirst(outbox, sent) < MAX_UNACKED_BYTES / 2

    /** Applies a view. Unacknowledged messages become due again if they may have been lost on an earlier path. */
    fun followView(connected: Boolean, samePaths: Boolean) {
        val unbroken = samePaths && this.connected && connected
        this.connected = connected
        if (!unbroken) rewind(FIRST_WAIT_MS)
    }

    fun delayAck(now: Long) {
        ackAt = minOf(ackAt, now + ACK_DELAY_MS)
    }

    /** Returns the `ack` for a frame that is sent now. No acknowledgement waits after that. */
    fun takeAck(): Long {
        ackAt = NEVER
        return received
    }

    /** Returns the message that may be sent now, if any. */
    fun next(outbox: Outbox, now: Long): Payload? {
        if (now >= repeatAt) rewind(minOf(2 * waitMs, MAX_WAIT_MS))
        if (!connected || sent - acked >= MAX_UNACKED_MESSAGES) return null
        return outbox[sent + 1].takeIf { bytesBeyondFirst(outbox, sent + 1) <= MAX_UNACKED_BYTES }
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

    private fun bytesBeyondFirst(outbox: Outbox, lastSeq: Long) = (acked + 2..lastSeq).sumOf { outbox[it]?.bytes ?: 0 }

    private fun rewind(nextWaitMs: Long) {
        sent = acked
        repeatAt = NEVER
        waitMs = nextWaitMs
    }

    private companion object {
        const val ACK_DELAY_MS = 200L
        const val FIRST_WAIT_MS = 1_000L
        const val MAX_WAIT_MS = 8_000L
        const val MAX_UNACKED_MESSAGES = 32
        const val MAX_UNACKED_BYTES = 65_536
    }
}
