/// The states of an invitation on both sides, in the order in which it passes them.
package enum Phase: Comparable, Sendable {
    case idle
    /// Only a caller: the node has the invitation, and no device of the callee shows it yet.
    case sent
    case ringing
    /// Only a callee: the user has accepted, and the caller's device has not confirmed yet.
    case accepting
    case accepted, refused, canceled, failed

    private static let local: [Phase: String] = [
        .idle: "IDLE", .sent: "SENT_TO_REMOTE", .ringing: "RECEIVED_BY_REMOTE", .accepted: "ACCEPTED_BY_REMOTE",
        .refused: "REFUSED_BY_REMOTE", .canceled: "CANCELED", .failed: "FAILURE",
    ]
    private static let remote: [Phase: String] = [
        .idle: "IDLE", .ringing: "INVITATION_RECEIVED", .accepting: "ACCEPT_SENT_TO_LOCAL", .accepted: "ACCEPTED",
        .refused: "REFUSED", .canceled: "CANCELED", .failed: "FAILURE",
    ]

    /// Nil for a state of a newer version.
    init?(wire: Scalar?, _ direction: Direction) {
        let name = wire?.name ?? "IDLE"
        let names = direction == .outgoing ? Self.local : Self.remote
        guard let phase = names.first(where: { $0.value == name })?.key else { return nil }
        self = phase
    }

    func wire(_ direction: Direction) -> String {
        switch direction {
        case .outgoing: "LOCAL_INVITATION_STATE_" + Self.local[self, default: "IDLE"]
        case .incoming: "REMOTE_INVITATION_STATE_" + Self.remote[self, default: "IDLE"]
        }
    }

    var isFinal: Bool { self >= .accepted }
}

/// What a view says, as far as it concerns a machine.
struct Update {
    var id: String
    var phase: Phase
    var code: RingfleetError.Code?
    var reason: Reason?
    var response = ""
    var confirmDevice: String?
    var isVerdict = false
    var isSettled = false
}

extension Update {
    init?(_ view: View, _ direction: Direction) {
        guard let id = view.invitationId?.nonEmpty, let phase = Phase(wire: view.state, direction) else { return nil }
        self.init(
            id: id, phase: phase, code: .init(wire: view.code), reason: view.reason?.name.map(Reason.init),
            response: view.response ?? "", confirmDevice: view.confirmDevice?.nonEmpty,
            isVerdict: view.verdict ?? false, isSettled: view.settled ?? false)
    }
}

/// One invitation on one device. It decides what the device reports, and so what both sides agree on: a caller's
/// device confirms one accept or asks to cancel, never both, and a callee's device reports "accepted" or "failed",
/// never both. The tests replay every step of the Go package internal/core/device.
struct Machine: Equatable {
    /// What the client must do after a step.
    struct Output {
        /// The client must notify the app of the new state.
        var isEvent = false
        /// A report that is sent once. If it is lost, the node repeats its view.
        var report: Report?
        /// A request that is repeated until it is answered.
        var request: FrameKind?
        /// The step has broken a rule, and has changed nothing.
        var error: RingfleetError.Code?
    }

    let direction: Direction
    /// Empty until the node has answered the Send.
    var id = ""
    var phase = Phase.idle
    var code: RingfleetError.Code?
    var reason: Reason?
    var response = ""
    /// Both sides know the end, so no more reports are needed.
    var isSettled = false
    /// The Send is unanswered.
    var isSending = false
    /// The user has asked to cancel or to refuse. A caller's device confirms no accept from then on.
    var isEnding = false
    /// The callee's device whose accept this device has confirmed. It cannot cancel from then on.
    var confirmedDevice: String?
    var confirmedResponse = ""

    // MARK: Reports

    var report: Report? {
        if id.isEmpty { return nil }
        if phase.isFinal { return done(phase) }
        if let confirmedDevice { return Report(invitationId: id, confirmed: .init(calleeDevice: confirmedDevice)) }
        return direction == .incoming && phase != .idle ? Report(invitationId: id, seen: .init()) : nil
    }

    /// The report for a node that may have lost the invitation.
    func fullReport(remainingMs: UInt32?) -> Report? {
        guard var report else {
            let isSent = direction == .outgoing && !id.isEmpty
            return isSent ? Report(invitationId: id, sent: .init(remainingMs: remainingMs)) : nil
        }
        report.seen?.remainingMs = remainingMs
        if phase == .accepting { report.seen?.accepting = .init(response: response.nonEmpty) }
        return report
    }

    /// The field `resumed` of a repeated Send.
    func resumed(remainingMs: UInt32?) -> Request.Resumed {
        if phase == .idle { return .init() }
        return .init(state: phase.wire(direction), remainingMs: remainingMs, confirmedDevice: confirmedDevice)
    }

    private func done(_ phase: Phase) -> Report {
        let done = Report.Done(state: phase.wire(direction))
        return direction == .outgoing
            ? Report(invitationId: id, localDone: done) : Report(invitationId: id, remoteDone: done)
    }

    // MARK: What the user does

    mutating func send() -> Output {
        if phase.isFinal { return Output(error: .alreadyEnd) }
        if phase != .idle || isSending { return Output(error: .alreadySent) }
        isSending = true
        return Output(request: .send)
    }

    /// If the invitation has no id yet, the Cancel waits for the answer to the Send.
    mutating func cancel() -> Output {
        if phase.isFinal || confirmedDevice != nil { return Output(error: .alreadyEnd) }
        if phase == .idle && !isSending { return Output(error: .notStarted) }
        isEnding = true
        return Output(request: phase == .idle ? nil : .cancel)
    }

    /// A refused invitation keeps its state until the node has decided which side was first.
    mutating func reply(accept: Bool) -> Output {
        if phase == .idle { return Output(error: .notFound) }
        if phase.isFinal || isEnding { return Output(error: .alreadyEnd) }
        if phase == .accepting { return Output(error: .alreadyAccept) }
        if accept { phase = .accepting } else { isEnding = true }
        return Output(request: accept ? .accept : .refuse)
    }

    // MARK: Ends on this side only

    mutating func fail(_ code: RingfleetError.Code, _ reason: Reason? = nil) -> Output {
        phase = .failed
        self.code = code
        self.reason = reason
        isSending = false
        isSettled = true
        return Output(isEvent: true)
    }

    /// The linger is over, or the node does not know the invitation.
    mutating func forget() -> Output {
        if phase.isFinal {
            isSettled = true
        } else if direction == .outgoing || phase != .idle {
            return fail(.expire, .outcomeForgotten)
        }
        return Output()
    }

    /// Cancels an invitation that no node has, or whose session is over.
    mutating func withdraw(_ reason: Reason) -> Output {
        apply(Update(id: id, phase: .canceled, reason: reason, isSettled: true))
    }

    // MARK: Messages from the node

    /// The node has answered a request about the invitation with an error.
    mutating func rejected(_ error: RingfleetError.Code) -> Output {
        if phase.isFinal { return Output() }
        let isUnsent = direction == .outgoing && phase == .idle
        if error == (isUnsent ? .alreadyEnd : .notFound) { return forget() }
        if isUnsent { (isSending, isEnding) = (false, false) }
        return Output()
    }

    mutating func apply(_ update: Update) -> Output {
        if phase.isFinal {
            isSettled = isSettled || update.isSettled
            return Output(report: isSettled ? nil : report)
        }
        id = update.id
        return direction == .outgoing ? applyAsCaller(update) : applyAsCallee(update)
    }

    private mutating func applyAsCaller(_ update: Update) -> Output {
        isSending = false
        if update.phase.isFinal {
            // After a confirm only the report of the callee's device decides.
            if confirmedDevice != nil && !update.isVerdict { return Output(report: report) }
            response = update.response.nonEmpty ?? (update.phase == .accepted ? confirmedResponse : "")
            return end(update)
        }
        var output = Output(request: phase == .idle && isEnding ? .cancel : nil)
        if update.phase > phase {
            phase = update.phase
            output.isEvent = phase == .ringing
        }
        if update.confirmDevice != nil && !isEnding {
            if confirmedDevice == nil { (confirmedDevice, confirmedResponse) = (update.confirmDevice, update.response) }
            output.report = report
        }
        return output
    }

    private mutating func applyAsCallee(_ update: Update) -> Output {
        let isOffer = update.phase <= .ringing
        if phase == .idle && isOffer {
            phase = .ringing
            return Output(isEvent: true, report: report)
        }
        if phase == .idle {
            // This program has never shown the invitation. An earlier program may have accepted it, but its report is
            // lost.
            isSettled = update.isSettled
            let wasAccepted = update.phase == .accepting || update.phase == .accepted
            return Output(report: isSettled ? nil : done(wasAccepted ? .failed : update.phase))
        }
        if update.phase == .accepting { return Output() }
        if isOffer || (update.phase == .accepted && phase == .ringing) { return Output(report: report) }
        return end(update)
    }

    private mutating func end(_ update: Update) -> Output {
        phase = update.phase
        code = update.code
        reason = update.reason
        isSettled = update.isSettled
        return Output(isEvent: true, report: report)
    }
}
