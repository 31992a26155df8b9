package com.ringfleet.internal

import com.ringfleet.CallState
import com.ringfleet.Member
import com.ringfleet.MemberState
import com.ringfleet.Outcome
import com.ringfleet.PeerState
import kotlinx.coroutines.CancellationException

internal const val MAX_MEMBERS = 16

/** The result of a transfer. Canceling the wait stops its ringing. */
internal class Transfer(private val loop: Loop, private val result: Promise<Outcome>, private val add: Add) {
    suspend fun await(): Outcome = try {
        result.await()
    } catch (e: CancellationException) {
        loop.call(add::cancel)
        throw e
    }
}

/** The members of one call as the app sees them, and the invitations with which this device adds members. */
internal class Membership(private val live: LiveCall, private val queries: Queries) {
    private class Wait(val user: String, val ended: Promise<Outcome>, val result: Promise<Outcome>)

    private val session = live.session
    private val loop = session.loop
    private val adds = mutableListOf<Add>()

    /** The adds whose results the app has not got. */
    private val waits = mutableListOf<Wait>()

    /** Set when this device has left the call with a transfer. */
    private var takeBack: TakeBack? = null

    /** The current links of which [joined] has told. */
    private var announced = emptyList<Link>()

    val members = Observed(loop, emptyList<Member>())
    val joined = Emitter(loop, replay = { usersOf(announced) })

    /** The links over which media can be negotiated. */
    val links = Observed(loop, emptyList<Link>())

    /** The host has left an open call that goes on, so its first invitations keep ringing. */
    var ringsOn = false
        private set

    /** The invitations of this device that lead into the group and have not ended. */
    private val cancelable: List<Record>
        get() = live.legs.map { it.record }.filter { it.opensCall && !ringsOn && it.outcome == null }

    operator fun get(user: String): Member? = members.value.find { it.user == user }

    fun add(user: String, content: String, expireMs: Long, noResponseMs: Long, consulted: Boolean): Promise<Outcome> {
        val terms = checkAdd(user, content, expireMs, noResponseMs)
        return resultOf(user, begin(user, terms, Json.of("consulted" to consulted)).ended)
    }

    fun transfer(user: String, content: String, expireMs: Long, noResponseMs: Long): Transfer {
        val terms = checkAdd(user, content, expireMs, noResponseMs)
        // A node of the previous release returns a transfer only on request.
        val add = begin(user, terms, Json.of("transfer" to true, "returns" to true))
        val result = Promise<Outcome>(loop)
        add.ended.then {
            add.takeBackFrame?.let { takeBack = TakeBack(session, queries, it) }
            val rule = if (live.state == CallState.ACTIVE) "NOT_RINGING" else "NO_SUCH_CALL"
            if (add.ended.value is Outcome.Canceled) result.reject(callError(rule)) else result.follow(add.ended)
        }
        return Transfer(loop, result, add)
    }

    fun takeBack(): Promise<Unit> = takeBack?.start() ?: throw callError("NO_SUCH_CALL")

    fun cancelAdd(user: String) {
        if (live.state == CallState.ENDING || live.state == CallState.ENDED) return
        val invitations = cancelable.filter { it.peer == user }
        val own = adds.filter { it.user == user && !it.isOver }
        invitations.forEach { session.invitations.cancel(it) }
        own.forEach(Add::cancel)
        if (invitations.isNotEmpty() || own.isNotEmpty()) return
        if (this[user]?.isCancelable == true) adds += Add(live, queries, user, Json.EMPTY).apply { cancel() }
    }

    /** The user hangs up. The node cancels the adds for which it rings. */
    fun leave() {
        val remaining = live.main.roster?.takeIf { it.isOpen }?.seated.orEmpty()
        ringsOn = live.state == CallState.ACTIVE && remaining.size >= 2
        cancelInvitations()
    }

    fun updateAdds() {
        adds.forEach(Add::update)
        adds.removeAll { it.isOver }
        resolveAdds()
    }

    fun showMembers() {
        val newcomers = live.main.roster?.seated.orEmpty().filter { !it.known }
        if (newcomers.isNotEmpty()) loop.publish { loop.read { newcomers.forEach { it.known = it.member.isInCall } } }
        members.setIfChanged(currentMembers().map(::markCancelable))
    }

    /** It follows [showMembers] and the call's state, so that the app knows of a member before any media. */
    fun showLinks() {
        links.setIfChanged(live.messages.links(live.main).filter { it.isPair || it.stream != null })
        val current = links.value.filter { it.hasNewLeg && live.state == CallState.ACTIVE }
        usersOf(current - announced.toSet()).forEach(joined::emit)
        announced = current
    }

    fun finish() {
        joined.finish()
        loop.later(::cancelInvitations)
    }

    fun screenStreamOf(user: String): String {
        val roster = live.main.roster ?: return live.messages.pair.screenStream
        return roster.seats[user]?.link?.screenStream.orEmpty()
    }

    private fun checkAdd(user: String, content: String, expireMs: Long, noResponseMs: Long): Terms {
        checkUser("user", user)
        checkArgument(user != session.user) { "a user cannot invite itself" }
        val own = live.main.record
        val terms = Terms(own.appearance.isVideo, content, own.channelId, expireMs, noResponseMs)
        if (!session.allowsGroups) throw callError("GROUPS_UNSUPPORTED")
        if (live.state != CallState.ACTIVE) throw callError("NO_SUCH_CALL")
        return terms
    }

    private fun begin(user: String, terms: Terms, options: Json) =
        Add(live, queries, user, terms.body() + options).also {
            adds += it
            it.start(terms.noResponseMs)
        }

    private fun resultOf(user: String, ended: Promise<Outcome>) = Promise<Outcome>(loop).also {
        waits += Wait(user, ended, it)
        ended.then(::resolveAdds)
    }

    private fun cancelInvitations() = cancelable.forEach { session.invitations.cancel(it) }

    /** An open call has no roster at first, so only this device knows which rings it can cancel. */
    private fun markCancelable(member: Member): Member {
        val isOwn = member.state == MemberState.RINGING && cancelable.any { it.peer == member.user }
        return if (isOwn) member.copy(isCancelable = true) else member
    }

    private fun usersOf(links: List<Link>) = links.mapNotNull { it.seat?.member?.user }

    private fun resolveAdds() {
        for (wait in waits.toList()) {
            val outcome = wait.ended.value ?: continue
            val rings = this[wait.user]?.state == MemberState.RINGING && live.state != CallState.ENDED
            if (outcome !is Outcome.Accepted || !rings) {
                waits -= wait
                val rule = (outcome as? Outcome.Failed)?.rule?.takeIf { it in rejections }
                if (rule == null) wait.result.resolve(outcome) else wait.result.reject(callError(rule))
            }
        }
    }

    private fun currentMembers(): List<Member> {
        val main = live.main
        val isUndecided = live.answered.value == null
        // The first leg of an open call gets no more rosters after its callee has refused.
        val roster = main.roster?.takeUnless { it.id.isEmpty() || (isUndecided && main.end != null) }
        val present = if (live.peerState == PeerState.RECONNECTING) MemberState.RECONNECTING else MemberState.CONNECTED
        val members = roster?.members ?: live.legs.map { it.record }.mapNotNull {
            when {
                !it.isCaller || it.outcome is Outcome.Accepted -> it.asMember(present, main.peerInputs)
                it.outcome == null && (it.opensCall || isUndecided) -> it.asMember(MemberState.RINGING)
                else -> null
            }
        }
        val address = live.shownAddress ?: return members
        return members.take(1).map { it.copy(user = address) }
    }

    private companion object {
        val rejections = setOf("NO_SUCH_CALL", "GROUPS_UNSUPPORTED", "ALREADY_MEMBER", "CALL_FULL", "MEMBER_REMOVED")
    }
}
