package com.ringfleet.internal

/**
 * The invitations that a device remembers, and their reports after a reconnect (docs/clients/protocol.md,
 * "Reconnecting").
 */
internal class Records(private val session: Session) {
    private val timers = session.timers
    private val mutableLive = LinkedHashSet<Record>()

    /** Live and ended invitations by their ids. The ended ones are in the order in which they have ended. */
    private val known = LinkedHashMap<String, Record>()

    /** Invitations whose reports did not fit into the Login. */
    private var unreported = emptyList<Record>()
    private var reportAt = NEVER

    /** The live invitations, the oldest first. */
    val live: Set<Record> get() = mutableLive

    val all: Set<Record> get() = mutableLive + known.values

    val isFull: Boolean get() = live.size >= MAX_LIVE

    /** Whether an invitation is live, or has ended within the grace and the node may still lack its final report. */
    val isActive: Boolean
        get() = live.isNotEmpty() || known.values.any { !it.machine.settled && timers.now - it.endedAt < GRACE_MS }

    /** Whether this device has confirmed an accept and does not know the outcome yet. */
    val awaitsVerdict: Boolean get() = live.any { it.machine.confirmed.isNotEmpty() }

    /** Whether the node may lack the report that this device has accepted an invitation. */
    val hasUnsettledAccept: Boolean
        get() = known.values.any { !it.isCaller && it.machine.phase == Phase.ACCEPTED && !it.machine.settled }

    operator fun get(id: String): Record? = known[id]

    fun add(record: Record) {
        mutableLive += record
        index(record)
    }

    /** Makes a record known by its id, once it has one. */
    fun index(record: Record) {
        if (record.id.isNotEmpty()) known[record.id] = record
    }

    fun remove(record: Record) {
        known.remove(record.id)
    }

    /** Keeps an ended invitation, so that its report can be repeated and a late offer does not ring. */
    fun retire(record: Record) {
        mutableLive -= record
        record.endedAt = timers.now
        remove(record)
        index(record)
        if (known.size - live.size <= MAX_SETTLED) return
        known.values
            .filter { it.machine.hasEnded && (it.machine.settled || timers.now - it.endedAt > MAX_TIMER_MS) }
            .dropLast(MAX_SETTLED)
            .forEach(::remove)
    }

    /** Returns the fields of a Login with the reports that fit into [roomBytes]. The others follow the Welcome. */
    fun loginReports(lingerMs: Long, roomBytes: Long): Json {
        val words = mutableListOf<Json>()
        var room = roomBytes
        unreported = known.values
            .filter { !it.machine.settled && !(it.machine.hasEnded && timers.now - it.endedAt > lingerMs) }
            .sortedByDescending(::decidesOutcome)
            .filter { record ->
                val word = record.fullReport() ?: return@filter false
                val bytes = word.toString().sumOf(::utf8Bytes) + 1
                val fits = words.size < MAX_LOGIN_WORDS && bytes <= room
                if (fits) {
                    words += word
                    room -= bytes
                }
                !fits
            }
        return Json.of("words" to words, "moreWords" to unreported.isNotEmpty())
    }

    fun welcomed() = sendReports(FIRST_REPORTS)

    fun tick() {
        if (timers.isDue(reportAt)) sendReports(REPORTS_PER_SECOND)
    }

    private fun sendReports(count: Int) {
        // The report "sent" may be used only in a Login.
        unreported.take(count).mapNotNull(Record::fullReport).filter { "sent" !in it.fields }.forEach(session::report)
        unreported = unreported.drop(count)
        reportAt = if (unreported.isEmpty()) NEVER else timers.wakeAfter(SECOND_MS)
    }

    private fun decidesOutcome(record: Record) = with(record.machine) {
        if (isCaller) confirmed.isNotEmpty() else phase == Phase.ACCEPTING || phase == Phase.ACCEPTED
    }

    companion object {
        /** Protects against a faulty node. The node enforces the limits of a user. */
        const val MAX_LIVE = 10_000
        private const val MAX_SETTLED = 256
        private const val MAX_LOGIN_WORDS = 1_000
        private const val FIRST_REPORTS = 100
        private const val REPORTS_PER_SECOND = 50
        private const val GRACE_MS = 30_000
    }
}
