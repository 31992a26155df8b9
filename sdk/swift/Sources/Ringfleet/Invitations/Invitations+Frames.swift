/// The views, answers and Retells of the node (docs/clients/protocol.md, "Views and reports").
extension Invitations {
    /// The least time between two transmissions of a Send.
    private static let minResend = Duration.milliseconds(250)
    /// For this long after a Retell the answer NOT_FOUND is not final.
    private static let recovery = Duration.seconds(5)
    /// For this long after its time is over, a Send that may ring is repeated although the node rejects it.
    private static let abandonTime = Duration.seconds(30)

    func receive(_ frame: ServerFrame) {
        if let answer = frame.answer { receive(answer) }
        if let view = frame.local { receive(view, .outgoing) }
        if let view = frame.remote { receive(view, .incoming) }
        if let retell = frame.retell { receive(retell) }
    }

    private var mayShowOffers: Bool { session.mayShowOffers && hasListener() }

    func showKeptOffers() {
        guard !keptOffers.isEmpty, mayShowOffers else { return }
        for offer in keptOffers { showKeptOffer(offer.view.invitationId) }
    }

    /// Shows the offer with this id even if nobody listens, if it is kept and has not expired.
    func showKeptOffer(_ id: String?) {
        guard let index = keptOffers.firstIndex(where: { $0.view.invitationId == id }) else { return }
        var (view, arrival) = keptOffers.remove(at: index)
        if let remaining = Duration(wire: view.remainingMs) {
            guard arrival + remaining > now else { return }
            view.remainingMs = (arrival + remaining - now).wire
        }
        receive(view, .incoming, isWanted: true)
    }

    private func receive(_ view: View, _ direction: Direction, isWanted: Bool = false) {
        guard let update = Update(view, direction) else { return }
        guard let record = known[update.id] else {
            return direction == .outgoing
                ? receiveUnknownOutgoing(update) : receiveUnknownIncoming(update, view, isWanted: isWanted)
        }
        guard record.direction == direction else { return }
        if record.isExpected {
            receiveExpected(update, view, for: record)
        } else if !record.machine.isSettled {
            apply(update, view, to: record)
        } else if !update.isSettled {
            send(record.machine.report)
        }
    }

    private func apply(_ update: Update, _ view: View, to record: InvitationRecord) {
        record.describe(by: view)
        let output = record.machine.apply(update)
        record.isCalleeOffline = view.calleeOffline ?? false
        if update.phase == record.machine.phase {
            if let remaining = Duration(wire: view.remainingMs) {
                // A repeated offer does not prolong the ringing.
                let earlier = record.direction == .incoming ? record.deadline : nil
                record.deadline = min(earlier ?? now + remaining, now + remaining)
            } else if let deadline = record.deadline, deadline > now {
                record.deadline = nil
            }
        }
        carryOut(output, for: record)
    }

    /// An unanswered Send may have created this invitation. If there is no such Send, an earlier run of the app sent
    /// it.
    private func receiveUnknownOutgoing(_ update: Update) {
        let sends = requests.firstSends
        for send in sends where send.sentAt.map({ now >= $0 + Self.minResend }) ?? false {
            requests.transmit(send)
        }
        if sends.isEmpty && update.phase.isFinal && !update.isSettled {
            send(Machine(direction: .outgoing, id: update.id, phase: update.phase).report)
        }
    }

    private func receiveUnknownIncoming(_ update: Update, _ view: View, isWanted: Bool) {
        keptOffers.removeAll { $0.view.invitationId == update.id }
        if update.isSettled { return }
        let record = InvitationRecord(
            .incoming, id: update.id, peer: view.caller ?? "", content: view.content ?? "",
            channelID: view.channelId ?? "", now: now)
        if update.phase > .ringing {
            // The invitation was never shown here, and must not be shown after this report.
            record.isExpected = true
            record.describe(by: view)
            endUnshown(record, by: update)
        } else if live.count + keptOffers.count >= Self.maxLive {
            return
        } else if isWanted || mayShowOffers {
            live.append(record)
            apply(update, view, to: record)
        } else {
            keptOffers.append((view, now))
        }
    }

    /// The first view of an invitation that a push has announced.
    private func receiveExpected(_ update: Update, _ view: View, for record: InvitationRecord) {
        if record.machine.isEnding { return }  // The link is refusing it, and the node repeats the view.
        record.describe(by: view)
        if update.phase > .ringing { return endUnshown(record, by: update) }
        record.isExpected = false
        record.deadline = nil
        record.content = view.content ?? ""
        if record.machine.phase == .accepting {
            carryOut(Machine.Output(request: .accept), for: record)
        } else {
            apply(update, view, to: record)
        }
    }

    private func endUnshown(_ record: InvitationRecord, by update: Update) {
        var unshown = Machine(direction: .incoming)
        send(unshown.apply(update).report)
        if update.phase > .accepted {
            endExpected(record, as: update.phase, update.reason, code: update.code)
        } else {
            endExpected(record, as: .failed, .outcomeForgotten)  // An earlier program of this device has accepted.
        }
    }

    private func receive(_ answer: Answer) {
        guard let request = requests.find(id: answer.requestId?.text) else { return }
        let record = request.record
        let error = RingfleetError.Code(wire: answer.error)
        if isTemporary(error, for: request) {
            requests.postpone(request, for: Duration(wire: answer.retryAfterMs))
            if request.isFirstSend && record.machine.isEnding { abandon(request) }
            return
        }
        requests.remove { $0 === request }
        if request.isFirstSend { return receiveAnswerToSend(answer, error, for: record) }

        if let view = record.direction == .outgoing ? answer.local : answer.remote, view.invitationId == record.id {
            receive(view, record.direction)
        }
        if let error, !request.isRecovery { step(record) { $0.rejected(error) } }
    }

    /// Ends a canceled invitation whose Send was just answered with "try again", unless it may still ring.
    private func abandon(_ send: Requests.Pending) {
        if !send.mayHaveArrived {
            step(send.record) { send.hasTimedOut ? $0.fail(.unavailable) : $0.withdraw(.callerCanceled) }
        } else if let deadline = send.record.sendDeadline, now >= deadline + Self.abandonTime {
            step(send.record) { $0.forget() }
        }
    }

    private func isTemporary(_ error: RingfleetError.Code?, for request: Requests.Pending) -> Bool {
        switch error {
        case .unavailable?: true
        case .limitExceeded?: !request.isFirstSend
        case .notFound?: request.kind != .send && request.record.retoldAt.map { now < $0 + Self.recovery } ?? false
        default: false
        }
    }

    private func receiveAnswerToSend(_ answer: Answer, _ error: RingfleetError.Code?, for record: InvitationRecord) {
        let id = answer.invitationId?.nonEmpty
        let error = error ?? (id == nil ? .alreadyEnd : nil)
        if let view = answer.local, let update = Update(view, .outgoing),
            update.phase.isFinal || (error == nil && update.phase != .idle)
        {
            apply(update, view, to: record)
        } else if error == nil, let id {
            apply(Update(id: id, phase: .sent), View(), to: record)
        }
        guard let error else { return }
        if let address = answer.address, !record.machine.isEnding { record.onAddress?(address) }
        let refusal = RingfleetError(
            error, answer.message ?? "the node has refused the invitation", cause: answer.cause,
            retryAfter: Duration(wire: answer.retryAfterMs))
        step(record, refusal: refusal) { machine in
            // The node has allowed a call to an address, so its rejection does not override a hang-up.
            if answer.address != nil, machine.isEnding { return machine.withdraw(.callerCanceled) }
            let output = machine.rejected(error)
            return machine.phase.isFinal ? output : machine.fail(error)
        }
    }

    /// The node has lost an invitation, and asks for it.
    private func receive(_ retell: Retell) {
        let direction = Direction(side: retell.side)
        guard let record = known[retell.invitationId ?? ""] else {
            for send in requests.firstSends where direction == .outgoing { requests.transmit(send) }
            return
        }
        guard record.direction == direction else { return }
        record.retoldAt = now
        if direction == .incoming || record.outcome != nil {
            send(record.fullReport(at: now))
        } else {
            let request =
                requests.find(.send, about: record)
                ?? requests.add(.send, about: record, record.terms, isRecovery: true)
            requests.transmit(request, resetInterval: true)
            send(record.machine.report)
        }
        for request in requests.all where request.record === record && request.kind != .send {
            requests.transmit(request, resetInterval: true)
        }
    }
}
