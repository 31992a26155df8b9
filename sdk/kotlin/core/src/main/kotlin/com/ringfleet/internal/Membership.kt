package com.ringfleet.internal

import com.ringfleet.CallState
import com.ringfleet.Member
import com.ringfleet.MemberState
import com.ringfleet.MicrophoneState
import com.ringfleet.Outcome
import com.ringfleet.PeerState

internal const val MAX_MEMBERS = 16

/** The members of one call as the app sees them, and the invitations with which this device adds members. */
internal class Membership(private val live: LiveCall) {
    private val session = live.session
    private val loop = session.loop
    private val adds = LinkedHashMap<Record, Promise<Outcome>>()

    /** The current links of which [joined] has told. */
    private var announced = emptyList<Link>()

    val members = Observed(loop, emptyList<Member>())
    val joined = Emitter(loop, replay = { usersOf(announced) })

    /** The links over which media can be negotiated. */
    val links = Observed(loop, emptyList<Link>())

    fun add(user: String, content: String, expireMs: Long, noResponseMs: Long): Promise<Outcome> {
        checkUser("user", user)
        checkArgument(user != session.user) { "a user cannot invite itself" }
        val own = live.main.record
        val terms = Terms(own.appearance.isVideo, content, own.channelId, expireMs, noResponseMs, addTo = own.id)
        if (!session.allowsGroups) throw callError("GROUPS_UNSUPPORTED")
        if (live.state != CallState.ACTIVE) throw callError("NO_SUCH_CALL")
        val record = session.invitations.invite(user, terms, group = null, after = loop.whenAll(emptyList()))
        record.ended.then(::resolveAdds)
        return Promise<Outcome>(loop).also { adds[record] = it }
    }

    /** Cancels the invitation of one user, or all invitations. */
    fun cancelAdds(user: String? = null) = (adds.keys + live.legs.map { it.record }.filter { it.opensCall })
        .filter { user == null || it.peer == user }
        .forEach { session.invitations.cancel(it) }

    fun showMembers() {
        val newcomers = live.main.roster?.seated.orEmpty().filter { !it.known }
        if (newcomers.isNotEmpty()) loop.publish { loop.read { newcomers.forEach { it.known = it.member.isInCall } } }
        members.setIfChanged(currentMembers().map(::withDevices))
    }

    /** It follows [showMembers] and the call's state, so that the app knows of a member before any media. */
    fun showLinks() {
        links.setIfChanged(live.messages.links(live.main).filter { it.isPair || it.stream != null })
        val current = links.value.filter { it.hasNewLeg && live.state == CallState.ACTIVE }
        usersOf(current - announced.toSet()).forEach(joined::emit)
        announced = current
        resolveAdds()
    }

    fun finish() {
        joined.finish()
        loop.later { cancelAdds() }
    }

    fun devicesOf(user: String): Json {
        val roster = live.main.roster ?: return live.messages.pair.devices
        return roster.seats[user]?.link?.devices ?: Json.EMPTY
    }

    private fun withDevices(member: Member): Member {
        val devices = devicesOf(member.user).fields
        val mutedByUser = devices["microphone"] == false && member.microphone == MicrophoneState.OK
        return member.copy(
            isMuted = member.isMuted || mutedByUser,
            isCameraOff = member.isCameraOff || devices["camera"] == false,
        )
    }

    private fun usersOf(links: List<Link>) = links.mapNotNull { it.seat?.member?.user }

    private fun resolveAdds() = adds.keys.toList().forEach { record ->
        val outcome = record.outcome ?: return@forEach
        val rule = (outcome as? Outcome.Failed)?.rule?.takeIf { it in rejections }
        val rings = members.value.any { it.user == record.peer && it.state == MemberState.RINGING }
        when {
            rule != null -> adds.remove(record)?.reject(callError(rule))
            outcome is Outcome.Accepted && rings && live.state != CallState.ENDED -> Unit
            else -> adds.remove(record)?.resolve(outcome)
        }
    }

    private fun currentMembers(): List<Member> {
        val main = live.main
        val isUndecided = live.answered.value == null
        // The first leg of an open call gets no more rosters after its callee has refused.
        val roster = main.roster?.takeUnless { it.id.isEmpty() || (isUndecided && main.end != null) }
        val present = if (live.peerState == PeerState.RECONNECTING) MemberState.RECONNECTING else MemberState.CONNECTED
        return roster?.members ?: live.legs.map { it.record }.mapNotNull {
            when {
                !it.isCaller || it.outcome is Outcome.Accepted -> it.asMember(present, main.peerInputs)
                it.outcome == null && (it.opensCall || isUndecided) -> it.asMember(MemberState.RINGING)
                else -> null
            }
        }
    }

    private companion object {
        val rejections = setOf("NO_SUCH_CALL", "GROUPS_UNSUPPORTED", "ALREADY_MEMBER", "CALL_FULL", "MEMBER_REMOVED")
    }
}
