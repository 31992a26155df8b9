package com.ringfleet.internal

import com.ringfleet.Outcome
import com.ringfleet.RingfleetException

/** Takes a transfer back while it rings (docs/clients/protocol-groups.md, "Adding a user"). */
internal class TakeBack(private val session: Session, private val queries: Queries, private val frame: Json) {
    fun start(): Promise<Unit> {
        session.checkOpen("taking a transfer back")
        val result = Promise<Unit>(session.loop)
        val answer = queries.askForAdd(frame, TRANSFER_MS)
        answer.then {
            val error = errorOf(answer)
            if (error == null) result.resolve(Unit) else result.reject(error)
        }
        return result
    }

    private fun errorOf(answer: Promise<Json>): RingfleetException? = when {
        answer.value?.let(::hasStopped) == true -> null
        answer.error != null && session.lastWelcome.hasAdds -> answer.error
        else -> callError("GROUPS_UNSUPPORTED")
    }

    /** An older node ignores the field, and answers with the state of the ring. */
    private fun hasStopped(answer: Json): Boolean {
        val view = View.find(answer)?.takeIf { it.phase.isFinal } ?: return false
        return outcomeOf(view.phase, view.code, view.reason, view.response) !is Outcome.Accepted
    }
}
