package com.ringfleet.adapter

import com.ringfleet.Call
import com.ringfleet.CallState
import com.ringfleet.Clock
import com.ringfleet.GroupInvitation
import com.ringfleet.Invitation
import com.ringfleet.InvitationState
import com.ringfleet.Member
import com.ringfleet.Outcome
import com.ringfleet.PeerState
import com.ringfleet.internal.Json
import kotlinx.coroutines.CoroutineScope
import kotlinx.coroutines.launch

/** The invitations, groups and calls of one client by their refs, and the events about them. */
class Refs(private val output: Output, private val scope: CoroutineScope, private val clock: Clock) {
    private val targets = mutableMapOf<String, Any>()
    private val byTarget = mutableMapOf<Any, String>()

    /** The last state of each ref, and the refs that have an outcome. A call may share its ref with its invitation. */
    private val states = mutableMapOf<String, String>()
    private val decided = mutableSetOf<String>()

    operator fun get(ref: String): Any = targets.getValue(ref)

    fun refOf(target: Any): String? = byTarget[target]

    fun add(ref: String, invitation: Invitation) {
        if (!register(ref, invitation)) return
        invitation.changes.subscribe { state ->
            emitState(ref, invitation, state)
            if (state >= InvitationState.ACCEPTED) emitOutcome(ref, invitation, invitation.outcome)
        }
    }

    fun add(ref: String, group: GroupInvitation) {
        register(ref, group)
        group.invitations.forEach { add("$ref/${it.peer}", it) }
        scope.launch {
            val outcome = group.ended()
            val decisive = group.accepted ?: group.invitations.last { it.outcome == outcome }
            // Listeners run in order, so this listener runs after the events of the members.
            decisive.changes.subscribe { emitOutcome(ref, decisive, outcome) }
        }
    }

    fun add(ref: String, call: Call) {
        if (!register(ref, call)) return
        byTarget[call.invitation] = ref
        var peerState: PeerState? = null
        call.messages.subscribe { output.emit("message", "ref" to ref, "from" to it.from, "text" to it.text) }
        call.peerJoined.subscribe { output.emit("peerJoined", "ref" to ref) }
        call.changes.subscribe { state ->
            emitState(ref, call.invitation, state)
            if (state < CallState.ACTIVE) return@subscribe emitMembers(ref, call)
            emitOutcome(ref, call.invitation, call.outcome)
            if (state == CallState.ACTIVE) {
                emitMembers(ref, call)
                emitChanged(ref, call)
            }
            if (peerState != call.peerState.value && ref in decided) {
                peerState = call.peerState.value
                output.emit("peer", "ref" to ref, "state" to peerState?.word)
            }
            call.end?.takeIf { state == CallState.ENDED }?.run {
                output.emit(
                    "ended",
                    "ref" to ref,
                    "reason" to reason.name,
                    "by" to by.word,
                    "text" to text,
                    "talkMs" to talkMs,
                    "moved" to isMoved,
                    "timeLimit" to isTimeLimit,
                    "nobodyCame" to nobodyCame,
                    "noMedia" to noMedia,
                )
            }
        }
        call.memberJoined.subscribe {
            emitMembers(ref, call)
            output.emit("memberJoined", "ref" to ref, "user" to it)
        }
    }

    private fun emitMembers(ref: String, call: Call) {
        if (call.groupId.isEmpty()) return
        val members = membersOf(call)
        output.emit("members", "ref" to ref, "groupId" to call.groupId, "open" to call.isOpen, "members" to members)
    }

    private fun emitChanged(ref: String, call: Call) = output.emit(
        "changed",
        "ref" to ref,
        "media" to call.media?.word,
        "held" to call.isHeld,
        "peerHeld" to call.isPeerHeld,
        "muted" to call.isMuted,
        "cameraOff" to call.isCameraOff,
        "microphone" to call.microphone.word,
        "microphoneSilence" to call.microphoneSilence?.word?.replace('_', '-'),
        "quality" to call.quality.word,
        "qualityReason" to call.qualityReason?.word?.replace('_', '-'),
        "joinable" to call.isJoinable,
        "canAdd" to call.canAdd,
        "roomUrl" to call.room?.url,
        "roomToken" to call.room?.token,
        "remainingMs" to call.endsAtMs?.minus(clock.wallTimeMs()),
    )

    private fun register(ref: String, target: Any): Boolean =
        (byTarget.putIfAbsent(target, ref) == null).also { if (it) targets[ref] = target }

    private fun emitState(ref: String, invitation: Invitation, state: Enum<*>) {
        if (states.put(ref, state.word) == state.word) return
        output.emit("state", "ref" to ref, "id" to invitation.id, "state" to state.word)
    }

    private fun emitOutcome(ref: String, invitation: Invitation, outcome: Outcome?) {
        if (outcome == null || !decided.add(ref)) return
        val fields = fieldsOf(outcome) + Json.of("peer" to ((targets[ref] as? Call)?.peer ?: invitation.peer))
        val about = with(invitation) { Json.of("ref" to ref, "id" to id, "direction" to direction.word) }
        output.emit("outcome", about + fields + with(invitation) { looks(peerName, peerPicture, isVideo) })
    }
}

fun membersOf(call: Call) = call.members.value.map(::fieldsOf)

fun fieldsOf(member: Member) = with(member) {
    Json.of("user" to user, "name" to name, "state" to state.word, "held" to isHeld, "cancelable" to isCancelable) +
        Json.of("muted" to isMuted, "cameraOff" to isCameraOff, "microphone" to microphone.word) +
        Json.of("microphoneSilence" to microphoneSilence?.word?.replace('_', '-'))
}

fun fieldsOf(outcome: Outcome) = when (outcome) {
    is Outcome.Accepted -> Json.of("outcome" to "accepted", "response" to outcome.response)

    is Outcome.Refused -> Json.of(
        "outcome" to "refused",
        "response" to outcome.response,
        "reason" to outcome.reason?.name,
    )

    is Outcome.Canceled -> Json.of("outcome" to "canceled", "reason" to outcome.reason.name)

    is Outcome.Failed -> Json.of(
        "outcome" to "failed",
        "code" to outcome.code.name,
        "reason" to outcome.reason?.name,
    )
}

fun looks(name: String, picture: String, video: Boolean) =
    Json.of("peerName" to name, "peerPicture" to picture, "video" to video)
