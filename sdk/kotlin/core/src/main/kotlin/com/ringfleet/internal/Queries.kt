package com.ringfleet.internal

import com.ringfleet.Direction
import com.ringfleet.DoNotDisturb
import com.ringfleet.Member
import com.ringfleet.MemberState
import com.ringfleet.MissedCall
import com.ringfleet.PastCall
import com.ringfleet.PresenceDetails
import com.ringfleet.PushRegistration
import com.ringfleet.Reason
import com.ringfleet.RecentCalls
import com.ringfleet.RingfleetException

/** The requests that concern no invitation. Each is repeated until it is answered, or until its time is over. */
internal class Queries(private val session: Session) : SessionPart {
    /** Requests of one lane go out one after the other, so that a repeated request cannot undo a newer one. */
    private enum class Lane { DO_NOT_DISTURB, PUSH }

    private class Kind(
        val feature: String,
        val isSupported: (Welcome) -> Boolean = { true },
        val lane: Lane? = null,
        val timeoutMs: Long = 30_000,
        /** Whether to ask again after an error. By default: if the node is busy, or is asked too often. */
        val outlasts: (RingfleetException) -> Boolean = { it.isTemporary },
        /** Whether the answer is empty, and not an error, if the node lacks the feature. */
        val optional: Boolean = false,
    )

    private inner class Query(val frameName: String, val kind: Kind, val fields: () -> Json) {
        val answer = Promise<Json>(session.loop)
        var timeoutMs = kind.timeoutMs
        var until = NEVER
        var nextAt = timers.now

        /** The node's last answer, if it was "try again". */
        var error: RingfleetException? = null
    }

    private val timers = session.timers
    private val pending = LinkedHashMap<String, Query>()
    private var lastId = firstRequestId()

    override val isActive: Boolean get() = pending.isNotEmpty()

    suspend fun online(users: List<String>): Map<String, Boolean?> {
        val details = presence(users, withActivity = false)
        return users.associateWith { details[it]?.isOnline }
    }

    suspend fun presence(users: List<String>, withActivity: Boolean): Map<String, PresenceDetails> {
        users.forEach { checkUser("user", it) }
        val answer = ask("queryPresence", presence) { Json.of("users" to users, "withActivity" to withActivity) }
        val activities = answer.children("activities").associateBy { it.string("user") }
        fun listed(list: String, isOnline: Boolean?) = answer.strings(list).associateWith {
            PresenceDetails(isOnline, activities[it]?.boolean("inCall"), activities[it]?.boolean("doNotDisturb"))
        }
        return listed("online", true) + listed("offline", false) + listed("unknown", null)
    }

    suspend fun missedCalls(): List<MissedCall> = ask("queryMissed", missed) { Json.of("byUser" to true) }
        .children("calls")
        .map {
            val reason = reasonOf(it.enumName("reason")) ?: Reason.UNKNOWN
            MissedCall(
                it.string("invitationId"),
                it.string("caller"),
                it.string("channelId"),
                reason,
                it.long("endedTimeMs"),
                it.string("callerName"),
                it.string("callerPicture"),
                it.boolean("video"),
                it.boolean("seen"),
                pastMembersOf(it),
            )
        }

    suspend fun markSeen(calls: Collection<MissedCall>) {
        val newest = calls.maxOfOrNull { it.endedAtMs } ?: return
        checkArgument(newest >= 0) { "endedAtMs must not be negative" }
        ask("queryMissed", seen) { Json.of("byUser" to true, "markSeenMs" to newest.toString()) }
    }

    suspend fun delete(ids: List<String> = emptyList(), untilMs: Long? = null) {
        ask("queryMissed", deletion) { Json.of("deleteIds" to ids, "clearUntilMs" to untilMs?.toString()) }
    }

    suspend fun ongoingCalls(): List<Json> = ask("queryCalls", ongoing) { Json.EMPTY }.children("calls")

    suspend fun recentCalls(next: String?): RecentCalls {
        val answer = ask("queryHistory", history) { Json.of("pageToken" to next) }
        return RecentCalls(answer.children("calls").map(::pastCallOf), answer.string("nextPageToken").ifEmpty { null })
    }

    /** Returns the user's do-not-disturb. If a [setting] is given, it is applied first. */
    suspend fun doNotDisturb(setting: Countdown?): DoNotDisturb? {
        val answer = ask("doNotDisturb", doNotDisturb) { Json.of("set" to setting?.toJson()) }
        return DoNotDisturb(answer.uint32("remainingMs"), answer.string("response")).takeIf { it.remainingMs > 0 }
    }

    suspend fun registerPush(registration: PushRegistration) = with(registration) {
        val fields = Json.of("app" to app, "token" to token, "fid" to isFid, "sandbox" to isSandbox)
        changePushRegistration("registerPush", fields)
    }

    suspend fun changePushRegistration(frameName: String, fields: Json) {
        ask(frameName, push) { fields }
    }

    /** It needs no session, because the call of a push exists before the login. It never throws. */
    fun ice(): Promise<Json> = addOrReject(Query("queryIce", ice) { Json.EMPTY })

    /** Returns the AddState. It never throws, because a timer may call it. */
    fun askForAdd(frame: Json, timeoutMs: Long?): Promise<Json> {
        val query = Query("add", adds) { frame }
        if (timeoutMs != null) query.timeoutMs = timeoutMs
        return addOrReject(query)
    }

    /** Stops repeating a query, which then gets no answer. */
    fun withdraw(answer: Promise<Json>) {
        pending.values.removeAll { it.answer === answer }
    }

    override fun receive(frame: Json) {
        val answer = answerNames.firstNotNullOfOrNull(frame::child) ?: return
        val id = answer.string("requestId")
        val query = pending[id] ?: return
        val code = answer.enumName("error")
        val error = if (code.isEmpty()) null else errorOf(code, answer, "the node has rejected the request: $code")
        if (error != null && query.kind.outlasts(error)) {
            query.error = error
            query.nextAt = timers.now + error.retryAfterMs.ifZero(SECOND_MS)
        } else {
            pending.remove(id)
            if (error == null) query.answer.resolve(answer) else query.answer.reject(error)
        }
        tick()
    }

    override fun welcomed(welcome: Welcome) = pending.values.forEach { it.nextAt = timers.now }

    override fun tick() {
        val busyLanes = mutableSetOf<Lane?>()
        for ((id, query) in pending.toList()) {
            if (query.kind.lane != null && query.kind.lane in busyLanes) continue
            val error = advance(id, query)
            if (error == null) {
                busyLanes += query.kind.lane
            } else {
                pending.remove(id)
                val isEmpty = query.kind.optional && session.welcome?.let(query.kind.isSupported) == false
                if (isEmpty) query.answer.resolve(Json.EMPTY) else query.answer.reject(error)
            }
        }
    }

    override fun ended(error: RingfleetException) {
        pending.values.forEach { it.answer.reject(error) }
        pending.clear()
    }

    private suspend fun ask(frameName: String, kind: Kind, fields: () -> Json): Json = session.loop.call {
        // A push token may arrive while the login is in progress.
        if (kind !== push || !session.isLoggingIn) session.checkOpen(kind.feature)
        add(Query(frameName, kind, fields))
    }.await()

    private fun addOrReject(query: Query): Promise<Json> = try {
        add(query)
    } catch (error: RingfleetException) {
        query.answer.apply { reject(error) }
    }

    private fun add(query: Query): Promise<Json> {
        if (pending.size >= MAX_PENDING) {
            throw RingfleetException(RingfleetException.LIMIT_EXCEEDED, "$MAX_PENDING requests wait for the node")
        }
        pending[(++lastId).toString()] = query
        tick()
        return query.answer
    }

    /** Sends a query if that is due. Returns an error if it cannot succeed any more. */
    private fun advance(id: String, query: Query): RingfleetException? {
        if (query.until == NEVER) query.until = timers.now + query.timeoutMs
        if (timers.isDue(query.until)) return query.error ?: timeoutError()
        val welcome = session.welcome ?: return null
        if (!query.kind.isSupported(welcome)) {
            return RingfleetException(RingfleetException.UNAVAILABLE, "this node does not offer ${query.kind.feature}")
        }
        if (timers.isDue(query.nextAt)) {
            session.send(query.frameName, Json.of("requestId" to id) + query.fields())
            query.nextAt = timers.wakeAfter(ASK_AGAIN_MS)
        }
        return null
    }

    private companion object {
        const val ASK_AGAIN_MS = 3_000L
        const val MAX_PENDING = 1_024
        val answerNames =
            listOf("presence", "missed", "history", "doNotDisturb", "pushAnswer", "ongoingCalls", "ice", "addState")
        val presence = Kind("the online status", Welcome::hasPresence, timeoutMs = 10_000, outlasts = { false })
        val missed = Kind("the list of missed calls", Welcome::hasMissedCalls)
        val seen = Kind("marking missed calls as seen", Welcome::hasMissedSeen)
        val deletion = Kind("deleting calls", Welcome::deletesCalls)
        val ongoing = Kind("the list of ongoing calls")
        val ice = Kind("ICE servers", Welcome::hasIce, optional = true)
        val adds = Kind("adding users", outlasts = { it.code == RingfleetException.UNAVAILABLE })
        val history = Kind("the history of calls", Welcome::hasHistory)
        val doNotDisturb = Kind("do not disturb", lane = Lane.DO_NOT_DISTURB)
        val push = Kind("the registration for pushes", { it.pushApps.isNotEmpty() }, Lane.PUSH)
    }
}

private fun pastCallOf(json: Json) = PastCall(
    id = json.string("invitationId"),
    direction = if (json.string("side") == sideName(true)) Direction.OUTGOING else Direction.INCOMING,
    peer = json.string("peer"),
    channelId = json.string("channelId"),
    group = json.string("group"),
    isAccepted = json.boolean("accepted"),
    isMissed = json.boolean("missed"),
    reason = reasonOf(json.enumName("reason")),
    endedAtMs = json.long("endedTimeMs"),
    talkMs = json.uint32("talkMs"),
    peerName = json.string("peerName"),
    peerPicture = json.string("peerPicture"),
    isVideo = json.boolean("video"),
    members = pastMembersOf(json),
)

private fun pastMembersOf(call: Json) = call.children("members").map {
    Member(it.string("user"), MemberState.LEFT, it.string("name"), it.string("picture"))
}
