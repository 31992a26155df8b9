package com.ringfleet.internal

import com.ringfleet.Push

/**
 * All invitations of one device. It passes the app's actions and the node's frames to the [Machine] of an invitation,
 * and does what the machine asks for.
 */
internal class Invitations(private val session: Session) {
    interface Listener {
        /** Whether the app listens for offers. If not, offers wait for [showWaitingOffers]. */
        val isListening: Boolean

        /** The app's view of an invitation has changed, or the invitation is new. */
        fun changed(record: Record)

        /** The node has offered an invitation that a push had announced, and that still rings. */
        fun offered(record: Record)

        fun turnedAway(view: View)
    }

    private class WaitingOffer(val view: View, val arrivedAt: Long)

    private val timers = session.timers
    private val requests = Requests(session)

    /** The offers that wait for a listener. They are not reported, because nothing rings yet. */
    private val waitingOffers = LinkedHashMap<String, WaitingOffer>()
    val records = Records(session)
    lateinit var listener: Listener

    private val mayShowOffers: Boolean get() = session.mayShowOffers && listener.isListening

    /** The Send goes out at the end of the step, or when [after] resolves. Until then a cancel leaves no trace. */
    fun invite(callee: String, terms: Terms, group: Group?, after: Promise<Unit>): Record {
        session.checkSleep() // a sleep before the invitation must not count for it
        val body = terms.sendBody(callee, group)
        val record = Record(session, Machine(isCaller = true), callee, terms.content, terms.channelId, body)
        val error = when {
            !session.isOpen -> "NOT_LOGGED_IN"
            records.isFull -> "LIMIT_EXCEEDED"
            else -> null
        }
        record.group = group
        record.describe(Appearance(isVideo = terms.video), separate = group?.isOpen == true || record.opensCall)
        record.machine.send()
        record.sendUntil = timers.wakeAfter(terms.noResponseMs.ifZero(session.lastWelcome.noResponseMs))
        records.add(record)
        val request = requests.add(RequestKind.SEND, record, body)
        after.then {
            if (record.machine.hasEnded) return@then
            if (record.isUnsupported) return@then failUnsupported(record)
            if (error == null) request.transmit() else apply(record, record.machine.endHere(Phase.FAILED, error))
        }
        apply(record)
        return record
    }

    /** Returns the record for a push, which rings until [ExpectedInvitation] or the first view ends it. */
    fun expect(push: Push): Record {
        session.checkSleep() // a sleep before the push must not count for it
        val machine = Machine(isCaller = false, id = push.invitationId, phase = Phase.RINGING)
        val record = Record(session, machine, push.caller, push.content, push.channelId)
        record.describe(push.appearance, push.isSeparate, push.interrupts)
        record.expected = ExpectedInvitation(record, push)
        records.add(record)
        apply(record)
        return record
    }

    fun endExpected(record: Record, end: Phase, reason: String = "", code: String = "EXPIRE") {
        if (record.expected == null) return
        record.expected = null
        apply(record, record.machine.endHere(end, if (end == Phase.FAILED) code else "", reason))
    }

    /** Returns false if it is too late. */
    fun cancel(record: Record, superseded: Boolean = false): Boolean {
        val output = record.machine.cancel()
        if (output.error != null) return false
        if (superseded) record.superseded = true
        val unsent = requests.find(record, RequestKind.SEND)?.let { it.isFirstSend && !it.maybeReceived } == true
        apply(record, if (unsent) record.machine.endHere(Phase.CANCELED, reason = "CALLER_CANCELED") else output)
        return true
    }

    /** Returns false if the invitation is already answered or has ended. */
    fun reply(record: Record, accept: Boolean, response: String = ""): Boolean {
        val expected = record.expected
        if (expected != null && !accept) record.machine.phase = Phase.RINGING // withdraws an accept that still waits
        val output = record.machine.reply(accept)
        if (output.error != null) return false
        record.machine.response = response
        if (accept && expected == null) record.deadline = NEVER // the node's answer has the deadline of the accept
        apply(record, if (expected == null) output else Output())
        if (accept) expected?.accepted() else expected?.decline()
        return true
    }

    /** Shows the offers that have waited and not expired. With [wantedId] it shows that offer, even to no listener. */
    fun showWaitingOffers(wantedId: String? = null) {
        if (waitingOffers.isNotEmpty()) session.checkSleep()
        if (wantedId == null && !mayShowOffers) return
        for (offer in waitingOffers.values.filter { wantedId == null || it.view.id == wantedId }) {
            waitingOffers.remove(offer.view.id)
            val remainingMs = offer.view.remainingMs - (timers.now - offer.arrivedAt)
            when {
                offer.view.remainingMs == 0L -> receiveUnknownRemote(offer.view, mayShow = true)
                remainingMs > 0 -> receiveUnknownRemote(offer.view.copy(remainingMs = remainingMs), mayShow = true)
            }
        }
    }

    fun receive(frame: Json) {
        frame.child("answer")?.let(::receiveAnswer)
        frame.child("retell")?.let { receiveRetell(it.string("invitationId"), it.string("side") == sideName(true)) }
        View.find(frame)?.let { view ->
            val busy = !view.forCaller && view.settled && view.reason == "CALLEE_BUSY"
            if (busy && records[view.id]?.refusedAsBusy != true) listener.turnedAway(view)
            receiveView(view)
        }
    }

    fun welcomed() {
        records.welcomed()
        requests.welcomed()
    }

    fun tick() {
        for (send in requests.firstSends) {
            val record = send.record
            when {
                record.isUnsupported -> failUnsupported(record)

                record.machine.ending || !timers.isDue(record.sendUntil) -> Unit

                send.maybeReceived -> {
                    send.timedOut = true
                    cancel(record)
                }

                else -> apply(record, record.machine.endHere(Phase.FAILED, "UNAVAILABLE"))
            }
        }
        if (session.welcome == null) return
        requests.tick()
        records.tick()
    }

    /**
     * There is no connection, and the last frame came at [heardAt]. Applies the suspected sleep, and ends the
     * invitations that expired during it, so that they neither ring here nor are resent to ring elsewhere.
     */
    fun disconnected(heardAt: Long) {
        waitingOffers.clear() // the node offers again what still rings
        for (record in records.all) {
            val sleptMs = record.countSleep()
            val awayMs = timers.now - maxOf(heardAt, record.beganAt) + sleptMs
            val wasPaused = sleptMs > 0 || awayMs > PAUSED_MS
            if (record.machine.hasEnded || record.expected != null || !wasPaused) continue
            record.overdue = record.sendUntil <= timers.now
            if (!record.isCaller && record.machine.phase == Phase.RINGING && record.deadline <= timers.now) {
                apply(record, record.machine.endHere(Phase.FAILED, "EXPIRE", "EXPIRED"))
            } else if (awayMs > session.lastWelcome.lingerMs) {
                apply(record, record.machine.forget())
            }
        }
    }

    /**
     * Ends all live invitations on this side, because the node no longer can. Outgoing ones are canceled with [reason].
     * If no reason is given, the session continues, and the outcomes are unknown. An invitation that only a push has
     * announced ends only with a logout, because it may ring before there is a session.
     */
    fun endAll(reason: String? = null) {
        for (record in records.live.filter { it.expected == null || reason == "CALLER_LOGGED_OUT" }) {
            val machine = record.machine
            if (machine.hasEnded) continue
            record.expected = null
            val mayRingAgain = reason != null && !record.isCaller && machine.phase == Phase.RINGING
            val canceled = reason?.takeIf { record.isCaller && machine.confirmed.isEmpty() }
            apply(
                record,
                if (canceled !=
                    null
                ) {
                    machine.endHere(Phase.CANCELED, reason = canceled)
                } else {
                    machine.forget()
                },
            )
            if (mayRingAgain) records.remove(record) // after another login
        }
        waitingOffers.clear()
    }

    private fun apply(record: Record, output: Output = Output(), answer: Json = Json.EMPTY) {
        val machine = record.machine
        records.index(record)
        if (output.report != null && !machine.settled) {
            // A node that repeats an offer may have lost the time at which it began to ring, or the accept.
            val repeatedOffer = !record.isCaller && !output.event && requests.find(record, RequestKind.ACCEPT) == null
            session.report(if (repeatedOffer) record.fullReport() else output.report)
        }
        if (output.request != null && requests.find(record, output.request) == null) {
            val fields =
                Json.of(
                    "invitationId" to record.id,
                    "response" to machine.response,
                    "answeredElsewhere" to record.superseded,
                    "busy" to record.refusedAsBusy,
                )
            requests.add(output.request, record, fields).transmit()
        }
        if (machine.confirmed.isNotEmpty()) record.group?.confirmed(record)
        if (machine.hasEnded && record in records.live) {
            requests.removeAll { it.record === record }
            records.retire(record)
        }
        if (record.show(answer)) listener.changed(record)
        record.call?.update()
    }

    private fun failUnsupported(record: Record) = with(callError("GROUPS_UNSUPPORTED")) {
        apply(record, record.machine.endHere(Phase.FAILED, code), Json.of("cause" to rule, "message" to message))
    }

    private fun applyView(record: Record, view: View) {
        record.describe(view)
        val output = record.machine.update(view)
        record.calleeOffline = view.calleeOffline
        record.noteRemaining(view)
        apply(record, output)
    }

    private fun receiveView(view: View) {
        val record = records[view.id]
        when {
            record == null -> if (view.forCaller) receiveUnknownLocal(view) else receiveUnknownRemote(view)
            record.isCaller != view.forCaller -> Unit
            record.expected != null -> receiveExpected(record, view)
            !record.machine.settled -> applyView(record, view)
            !view.settled -> session.report(record.machine.report())
        }
    }

    /**
     * An unanswered Send may have created this invitation. If there is no such Send, an earlier run of the app sent it.
     */
    private fun receiveUnknownLocal(view: View) {
        val sends = requests.firstSends
        sends.forEach { it.repeat(minGapMs = MIN_RESEND_MS) }
        if (sends.isEmpty() && view.phase.isFinal && !view.settled) {
            session.report(Machine(isCaller = true, id = view.id, phase = view.phase).report())
        }
    }

    private fun receiveUnknownRemote(view: View, mayShow: Boolean = mayShowOffers) {
        val waited = waitingOffers.remove(view.id) != null
        if (view.settled) return
        if (view.isOffer && !mayShow) {
            if (waited || waitingOffers.size < Records.MAX_LIVE) waitingOffers[view.id] = WaitingOffer(view, timers.now)
            return
        }
        val record = Record(session, Machine(isCaller = false), view.caller, view.content, view.channelId)
        if (!view.isOffer) {
            // The invitation was never shown here, and must not be shown after this report.
            session.report(record.machine.update(view).report)
            endUnshown(view) { end, reason, code -> record.machine.endHere(end, code, reason) }
            record.describe(view)
            record.show()
            records.retire(record)
        } else if (!records.isFull) {
            records.add(record)
            applyView(record, view)
        }
    }

    /** The node has sent the first view of an invitation that a push has announced. */
    private fun receiveExpected(record: Record, view: View) {
        if (record.machine.ending) return // the link is refusing it, and the node repeats the view
        record.describe(view)
        if (!view.isOffer) {
            session.report(Machine(isCaller = false).update(view).report)
            endUnshown(view) { end, reason, code -> endExpected(record, end, reason, code) }
            return
        }
        record.expected = null
        record.deadline = NEVER
        record.content = view.content
        val accepting = record.machine.phase == Phase.ACCEPTING
        if (accepting) apply(record, Output(request = RequestKind.ACCEPT)) else applyView(record, view)
        if (record.isRinging) listener.offered(record)
    }

    private inline fun endUnshown(view: View, end: (Phase, reason: String, code: String) -> Unit) {
        val phase = endOfUnshown(view)
        if (phase == view.phase) end(phase, view.reason, view.code) else end(phase, "OUTCOME_FORGOTTEN", "EXPIRE")
    }

    private fun receiveAnswer(answer: Json) {
        val request = requests[answer.string("requestId")] ?: return
        val record = request.record
        val error = answer.enumName("error")
        val tryAgain = when (error) {
            "UNAVAILABLE" -> true
            "LIMIT_EXCEEDED" -> !request.isFirstSend
            "NOT_FOUND" -> request.kind != RequestKind.SEND && timers.now < record.recoveringUntil
            else -> false
        }
        if (tryAgain) {
            request.postpone(answer.uint32("retryAfterMs"))
            if (request.isFirstSend && record.machine.ending) abandon(request)
            return
        }
        requests.removeAll { it === request }
        val view = View.find(answer)?.takeIf { it.forCaller == record.isCaller }
        if (request.isFirstSend) return receiveSendAnswer(record, answer, view)
        if (view?.id == record.id) applyView(record, view)
        if (error.isNotEmpty() && !request.recovery) apply(record, record.machine.rejected(error))
    }

    /** Ends a canceled invitation whose Send was just answered with "try again", unless it may still ring. */
    private fun abandon(send: Requests.Request) {
        val record = send.record
        val output = when {
            send.maybeReceived && timers.now - ABANDON_MS < record.sendUntil -> return
            send.maybeReceived -> record.machine.forget()
            send.timedOut -> record.machine.endHere(Phase.FAILED, "UNAVAILABLE")
            else -> record.machine.endHere(Phase.CANCELED, reason = "CALLER_CANCELED")
        }
        apply(record, output)
    }

    private fun receiveSendAnswer(record: Record, answer: Json, view: View?) {
        val id = answer.string("invitationId")
        val error = answer.enumName("error").ifEmpty { if (id.isEmpty()) "ALREADY_END" else "" }
        when {
            view != null && view.phase.isFinal -> applyView(record, view)

            error.isEmpty() -> applyView(record, view?.takeIf { it.phase != Phase.IDLE } ?: View(true, id, Phase.SENT))

            else -> {
                val address = answer.child("address")?.let(::Address)
                if (address != null && !record.machine.ending) record.onAddress?.invoke(address)
                // The node has allowed a call to an address, so its rejection does not override a hang-up.
                if (address != null && record.machine.ending) {
                    record.machine.endHere(Phase.CANCELED, reason = "CALLER_CANCELED")
                } else {
                    record.machine.rejected(error)
                }
                if (!record.machine.hasEnded) record.machine.endHere(Phase.FAILED, error)
                apply(record, answer = answer)
            }
        }
    }

    /** The node asks for an invitation that it has lost. */
    private fun receiveRetell(id: String, forCaller: Boolean) {
        val record = records[id]
        if (record == null && forCaller) requests.firstSends.forEach { it.repeat() }
        if (record == null || record.isCaller != forCaller) return
        if (record.isCaller && !record.machine.hasEnded) {
            val send = requests.find(record, RequestKind.SEND)
            if (send != null) {
                send.repeat(soon = true)
            } else {
                val body = record.sendBody + Json.of("resumed" to record.resumed())
                requests.add(RequestKind.SEND, record, body, recovery = true).transmit()
            }
            session.report(record.machine.report())
        } else {
            session.report(record.fullReport())
        }
        requests.of(record).filter { it.kind != RequestKind.SEND }.forEach { it.repeat(soon = true) }
        record.recoveringUntil = timers.now + RECOVERY_MS
    }

    private companion object {
        const val MIN_RESEND_MS = 250L
        const val RECOVERY_MS = 5_000

        /** For this long after its time is over, a Send that may ring is repeated although the node rejects it. */
        const val ABANDON_MS = 30_000

        /**
         * If the client received nothing for this long before it gave up its connection, it assumes that the system had
         * paused the app.
         */
        const val PAUSED_MS = 60_000
    }
}
