package com.ringfleet.internal

/** The requests about invitations that have no answer yet. Each is repeated until it has one. */
internal class Requests(private val session: Session) {
    private val timers = session.timers

    /** By request id, the oldest first. */
    private val pending = LinkedHashMap<String, Request>()
    private var lastId = firstRequestId()
    private var fastRetryUntil = Long.MIN_VALUE

    /** The Sends that the app waits for. */
    val firstSends: List<Request> get() = pending.values.filter { it.isFirstSend }

    fun add(kind: RequestKind, record: Record, fields: Json, recovery: Boolean = false): Request =
        Request((++lastId).toString(), kind, record, fields, recovery).also { pending[it.id] = it }

    operator fun get(id: String): Request? = pending[id]

    fun of(record: Record): List<Request> = pending.values.filter { it.record === record }

    fun find(record: Record, kind: RequestKind): Request? =
        pending.values.find { it.record === record && it.kind == kind }

    fun removeAll(predicate: (Request) -> Boolean) {
        pending.values.removeAll(predicate)
    }

    fun welcomed() {
        fastRetryUntil = timers.now + FAST_RETRY_MS
        removeAll { it.recovery } // the new node asks again if it needs the invitation
        pending.values.forEach { it.repeat(soon = true) }
    }

    fun tick() = pending.values.forEach { if (timers.isDue(it.nextAt)) it.repeat() }

    inner class Request(
        val id: String,
        val kind: RequestKind,
        val record: Record,
        private var fields: Json,
        /** A Send that answers a Retell. The app does not wait for it. */
        val recovery: Boolean,
    ) {
        /** The number of transmissions that no node has answered with "try again". */
        private var unanswered = 0

        /** The client has canceled this Send, because its time was over. */
        var timedOut = false

        /** The interval after the next transmission. */
        private var waitMs = MIN_RETRY_MS

        /** Null until the first attempt to send it. */
        private var sentAt: Long? = null
        var nextAt = NEVER
            private set

        val isFirstSend: Boolean get() = kind == RequestKind.SEND && !recovery

        /** Whether a node may have this Send, although it has not answered OK. */
        val maybeReceived: Boolean get() = recovery || unanswered > 0

        fun transmit() {
            if (kind == RequestKind.SEND && record.isUnsupported) return
            val now = timers.now
            sentAt = now
            nextAt = timers.wakeAfter(waitMs)
            if (now >= fastRetryUntil) waitMs = minOf(2 * waitMs, MAX_RETRY_MS)
            if (session.send(kind.frameName, Json.of("requestId" to id) + fields)) unanswered++
        }

        /** Does nothing before the first [transmit], or if that was less than [minGapMs] ago. */
        fun repeat(soon: Boolean = false, minGapMs: Long = 0) {
            if (timers.now - (sentAt ?: return) < minGapMs) return
            if (soon) waitMs = MIN_RETRY_MS
            if (kind == RequestKind.SEND && maybeReceived) fields += Json.of("resumed" to record.resumed())
            transmit()
        }

        fun postpone(retryAfterMs: Long) {
            unanswered = maxOf(unanswered - 1, 0)
            val interval = if (kind == RequestKind.SEND) waitMs else waitMs / 2 // the transmission has doubled it
            nextAt = timers.wakeAfter(maxOf(retryAfterMs, interval / 2) + jitter(interval / 2))
        }
    }

    private companion object {
        const val MIN_RETRY_MS = 1_000L
        const val MAX_RETRY_MS = 8_000L

        /** For this long after a Welcome the interval between repetitions does not double. */
        const val FAST_RETRY_MS = 6_000L
    }
}
