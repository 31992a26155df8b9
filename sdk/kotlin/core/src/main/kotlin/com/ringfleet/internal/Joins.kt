package com.ringfleet.internal

import com.ringfleet.Call
import com.ringfleet.Direction
import com.ringfleet.OngoingCall
import com.ringfleet.RingfleetException

/**
 * The requests to take over a call (docs/clients/protocol-calls.md, "Joining a call"). A request becomes a call only
 * when the node admits it. This part gets each frame before the [Phone], which handles the rest of the admitting view.
 */
internal class Joins(private val phone: Phone, private val queries: Queries) : SessionPart {
    private inner class Join(val listed: Json) {
        val legId = randomId()
        val result = Promise<Call>(loop)
        var sent = false
        var giveUpAt = NEVER

        fun frame() = Json.of(
            "invitationId" to listed.string("invitationId"),
            "legId" to legId,
            "side" to listed.string("side"),
            "peer" to listed.string("peer"),
            "busy" to !phone.callWaiting,
            "keepsTicket" to true,
            "joinable" to true,
            "replaces" to listed.uint32("legId"),
            "inherits" to true,
            "group" to rosterOf(listed)?.toJson(),
        )
    }

    private val session = phone.session
    private val loop = session.loop
    private val pending = mutableMapOf<String, Join>()

    override val isActive: Boolean get() = pending.isNotEmpty()
    override val graceMs: Long? get() = session.lastWelcome.callGraceMs.takeIf { isActive }

    suspend fun list(): List<OngoingCall> {
        val calls = query().map(::ongoingCallOf)
        return loop.read { calls.filter { phone.activeCall(it.id) == null && phone.activeCall(it.groupId) == null } }
    }

    suspend fun join(id: String): Call {
        loop.call { existing(id) }?.let { return it.await() }
        val listed = query().find { it.string("invitationId") == id || rosterOf(it)?.id == id }
        val ownId = listed?.string("invitationId") ?: id
        val groupId = listed?.let(::rosterOf)?.id ?: id
        return loop.call { existing(ownId) ?: existing(groupId) ?: begin(ownId, listed) }.await()
    }

    private suspend fun query() =
        queries.ongoingCalls().filter { it.child("roster") == null || loop.read { session.allowsGroups } }

    override fun receive(frame: Json) {
        val view = frame.child("leg") ?: return
        val id = view.string("invitationId")
        val join = pending[id]?.takeIf { it.legId == view.uint32("legId") } ?: return
        if (view.string("joinError").isNotEmpty()) return fail(id, callError(view.string("joinError")))
        val seat = view.child("joined") ?: return
        val joined = ongoingCallOf(seat)
        pending -= id
        val machine = Machine(isCaller = joined.direction == Direction.OUTGOING, id = id, phase = Phase.ACCEPTED)
        // The call may have rung here under its id, so it needs a key of its own.
        val record = Record(session, machine, joined.peer, "", joined.channelId, Json.of("key" to randomKey()))
        record.describe(Appearance(joined.peerName, joined.peerPicture, joined.isVideo), separate = false)
        record.roster = listOf(join.listed, seat, view).firstNotNullOfOrNull { it.child("roster") }
        record.relayOnly = seat.boolean("relayOnly")
        record.show()
        join.result.resolve(phone.addJoined(record, join.legId, joined.talkMs, Inputs(seat)).call)
    }

    override fun welcomed(welcome: Welcome) = pending.values.forEach {
        it.sent = false
        it.giveUpAt = NEVER
    }

    override fun disconnected(since: Long, sleptMs: Long) = pending.values.forEach {
        it.giveUpAt = session.timers.wakeAt(minOf(it.giveUpAt, since + session.lastWelcome.callGraceMs) - sleptMs)
    }

    override fun tick() = pending.toList().forEach { (id, join) ->
        when {
            session.timers.isDue(join.giveUpAt) -> fail(id, callError("NO_SUCH_CALL"))
            !join.sent -> join.sent = session.send("leg", join.frame())
        }
    }

    override fun ended(error: RingfleetException) = pending.keys.toList().forEach { fail(it, error) }

    private fun existing(id: String): Promise<Call>? {
        if (!phone.joinable) throw callError("NOT_JOINABLE")
        return pending[id]?.result ?: phone.activeCall(id)?.let { Promise<Call>(loop).apply { resolve(it.call) } }
    }

    private fun begin(id: String, listed: Json?): Promise<Call> {
        session.checkOpen("a join")
        if (listed == null || !phone.releaseLeg(id)) throw callError("NO_SUCH_CALL")
        val join = Join(listed)
        pending[id] = join
        if (session.welcome == null) disconnected(session.timers.now, 0)
        tick()
        return join.result
    }

    private fun fail(id: String, error: RingfleetException) {
        pending.remove(id)?.result?.reject(error)
    }
}

private fun rosterOf(call: Json) = call.child("roster")?.let(Roster()::update)

private fun ongoingCallOf(json: Json) = OngoingCall(
    id = json.string("invitationId"),
    direction = if (json.string("side") == sideName(true)) Direction.OUTGOING else Direction.INCOMING,
    peer = json.string("peer"),
    peerName = json.string("peerName"),
    peerPicture = json.string("peerPicture"),
    isVideo = json.boolean("video"),
    channelId = json.string("channelId"),
    talkMs = json.uint32("talkMs"),
    device = json.string("device"),
    isConnected = json.boolean("connected"),
).run { rosterOf(json)?.let { copy(groupId = it.id, isOpen = it.isOpen, members = it.members) } ?: this }
