package com.ringfleet.internal

import com.ringfleet.Member
import com.ringfleet.MemberState
import com.ringfleet.PeerState

/** What the device keeps about one user of a roster. */
internal class Seat(var member: Member) {
    /** Null unless the member is in the call. */
    var link: Link? = null
        set(value) {
            field?.close()
            field = value
            value?.seat = this
        }

    /** The member has the caller's part toward this device. */
    var leads = false

    /** The app has reported the member's media as connected. */
    var heard = false

    /** The app has been told that the member is in the call. */
    var known = false

    fun update(json: Json, samePaths: Boolean) {
        member = member.copy(
            state = enumOf(json.enumName("state"), unknown = MemberState.LEFT),
            name = json.string("name").ifEmpty { member.name },
            picture = json.string("picture").ifEmpty { member.picture },
            isCancelable = json.boolean("cancelable"),
        )
        if (member.isInCall) return followLeg(json, samePaths)
        member = Inputs().applyTo(member)
        link = null
        heard = false
        known = false
    }

    private fun followLeg(json: Json, samePaths: Boolean) {
        val legId = json.uint32("legId")
        val current = link?.takeIf { legId == 0L || legId == (it.stream?.legId ?: legId) } ?: Link().also { link = it }
        if (legId != 0L) {
            member = Inputs(json).applyTo(member)
            leads = json.boolean("leads")
            if (current.stream == null) {
                current.stream = Stream(legId)
                current.hasNewLeg = true
            }
        }
        current.stream?.followView(legId != 0L && member.state == MemberState.CONNECTED, samePaths)
    }
}

/**
 * The other users of a group call (docs/clients/protocol-groups.md).
 *
 * @param name the `group` of the Sends, if this device begins an open call.
 */
internal class Roster(private val name: String? = null) {
    /** Empty until the node has sent a roster. */
    var id = ""
        private set
    var isOpen = name != null
        private set
    val seats = LinkedHashMap<String, Seat>()

    val members: List<Member> get() = seats.values.map { it.member }
    val seated: List<Seat> get() = seats.values.filter { it.member.isInCall }
    val links: List<Link> get() = seats.values.mapNotNull { it.link }
    val heardUsers: List<String> get() = seated.filter { it.heard }.map { it.member.user }
    val hearsAnybody: Boolean get() = seated.any { it.heard }
    val allHold: Boolean get() = seated.isNotEmpty() && seated.all { it.member.isHeld }

    /** Null while nobody else is in the call. */
    val peerState: PeerState?
        get() = when {
            seated.any { it.member.state == MemberState.CONNECTED } -> PeerState.CONNECTED
            else -> PeerState.RECONNECTING.takeIf { seated.isNotEmpty() }
        }

    fun update(json: Json, samePaths: Boolean = false): Roster = apply {
        id = json.string("callId")
        isOpen = json.boolean("open")
        val earlier = seats.toMutableMap()
        seats.clear()
        for (member in json.children("members")) {
            val user = member.string("user")
            val seat = seats.getOrPut(user) { earlier.remove(user) ?: Seat(Member(user, MemberState.LEFT)) }
            seat.update(member, samePaths)
        }
        earlier.values.forEach { it.link = null }
    }

    /** Returns the field `group` of a Leg. */
    fun toJson() = Json.of(
        "callId" to id,
        if (id.isEmpty()) "name" to name else "users" to seated.map { it.member.user },
        "hears" to heardUsers,
    )
}
