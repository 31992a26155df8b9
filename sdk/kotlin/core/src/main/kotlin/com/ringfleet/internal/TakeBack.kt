package com.ringfleet.internal

/** Takes a transfer back while it rings (docs/clients/protocol-groups.md, "Adding a user"). */
internal class TakeBack(private val session: Session, private val queries: Queries, private val frame: Json) {
    fun start(): Promise<Unit> {
        session.checkOpen("taking a transfer back")
        val result = Promise<Unit>(session.loop)
        val answer = queries.askForAdd(frame, TRANSFER_MS)
        answer.then {
            val error = answer.error
            if (error == null) result.resolve(Unit) else result.reject(error)
        }
        return result
    }
}
