import Foundation

/// An add or a transfer whose result the app waits for.
package final class Adding: @unchecked Sendable {
    fileprivate let attempt = Attempt<Outcome>()
    /// It is used only under the scheduler's lock.
    fileprivate let add: Add

    fileprivate init(_ add: Add) {
        self.add = add
    }

    /// Waits for the result. Canceling the task stops a transfer. The handle keeps the call and its client alive.
    @discardableResult
    package func result(in call: Call) async throws -> Outcome {
        do {
            return try await attempt.get()
        } catch let error as CancellationError {
            call.core.run { if add.isTransfer { add.cancel() } }
            throw error
        }
    }
}

/// The members of one call as the app sees them, and the invitations with which this device adds members.
final class Membership {
    static let maxMembers = 16
    private static let rejections: Set<String?> = [
        "NO_SUCH_CALL", "GROUPS_UNSUPPORTED", "ALREADY_MEMBER", "CALL_FULL", "MEMBER_REMOVED",
    ]

    private unowned let call: CallRecord
    private unowned let core: Core
    private var adds: [Add] = []
    private var waits: [Adding] = []
    /// The frame of the transfer with which this device has left the call.
    private var transferred: QueryFrame?
    /// The host has left an open call that goes on, so its first invitations keep ringing.
    private(set) var ringsOn = false

    init(of call: CallRecord, core: Core) {
        self.call = call
        self.core = core
    }

    var isAdding: Bool { !waits.isEmpty }

    /// The invitations of this device that lead into the group and have not ended.
    private var cancelable: [InvitationRecord] {
        call.legs.map(\.invitation).filter { $0.opensCall && !ringsOn && $0.outcome == nil }
    }

    subscript(user: String) -> Call.Member? { call.status.members.first { $0.user == user } }

    func add(_ user: String, _ terms: InvitationTerms, consulted: Bool) throws -> Adding {
        try checkAdd(user)
        return begin(user, terms, QueryFrame(consulted: consulted.ifSet))
    }

    func transfer(to user: String, _ terms: InvitationTerms) throws -> Adding {
        try checkAdd(user)
        // A node of the previous release returns a transfer only on request.
        return begin(user, terms, QueryFrame(transfer: true, returns: true))
    }

    func takeBack() throws -> TakeBack {
        guard let transferred else { throw RingfleetError(callCause: "NO_SUCH_CALL") }
        return TakeBack(transferred, core: core)
    }

    func cancelAdd(of user: String) {
        if call.hasHungUp || call.status.end != nil { return }
        let invitations = cancelable.filter { $0.peer == user }
        let own = adds.filter { $0.user == user }
        for invitation in invitations { core.invitations.cancel(invitation) }
        for add in own { add.cancel() }
        guard invitations.isEmpty, own.isEmpty, self[user]?.isCancelable == true else { return }
        let add = Add(user, QueryFrame(), of: call, core: core)
        adds.append(add)
        add.cancel()
    }

    /// The user hangs up. The node cancels the adds for which it rings.
    func leave() {
        let remaining = call.status.members.filter(\.isInCall).count
        ringsOn = call.status.state == .active && call.status.isOpen && remaining >= 2
        cancelInvitations()
    }

    func cancelInvitations() {
        for invitation in cancelable { core.invitations.cancel(invitation) }
    }

    func tick() {
        for add in adds { add.tick() }
        adds.removeAll(where: \.isOver)
        waits.removeAll { adding in
            guard let result = result(of: adding) else { return false }
            if case .success = result, adding.add.isTransfer { transferred = adding.add.frame }
            adding.attempt.resolve(result, on: core.scheduler)
            return true
        }
    }

    private func checkAdd(_ user: String) throws {
        try core.phone.checkCallee(user)
        guard core.phone.allowsGroups else { throw RingfleetError(callCause: "GROUPS_UNSUPPORTED") }
        guard call.status.state == .active else { throw RingfleetError(callCause: "NO_SUCH_CALL") }
    }

    private func begin(_ user: String, _ terms: InvitationTerms, _ options: QueryFrame) -> Adding {
        var frame = options
        frame.key = UUID().hex
        frame.content = terms.content.nonEmpty
        frame.timers = terms.timers
        let add = Add(user, frame, of: call, core: core)
        adds.append(add)
        add.start(noResponse: terms.noResponse)
        let adding = Adding(add)
        waits.append(adding)
        return adding
    }

    func members(for status: Call.Status) -> [Call.Member] {
        listedMembers(for: status).map { member in
            var member = member
            // An open call has no roster at first, so only this device knows which rings it can cancel.
            let isOwn = member.state == .ringing && cancelable.contains { $0.peer == member.user }
            if isOwn { member.isCancelable = true }
            member.screenStreamID = call.links(to: member.user).first?.screenStreamID
            return member
        }
    }

    private func listedMembers(for status: Call.Status) -> [Call.Member] {
        // The first leg of an open call gets no more rosters after its callee has refused.
        let isStale = status.outcome == nil && call.main.end != nil
        if let roster = call.main.roster, roster.id != nil, !isStale { return roster.seats.map(\.member) }
        if let address = call.shownAddress {
            let ringing = call.legs.map(\.invitation).filter { $0.outcome == nil }.prefix(1)
            return ringing.map {
                Call.Member(user: address, state: .ringing, inputs: Inputs(), appearance: $0.appearance)
            }
        }
        let present: Call.Member.State = status.peerState == .reconnecting ? .reconnecting : .connected
        return call.legs.map(\.invitation).compactMap { invitation in
            if invitation.direction == .incoming || invitation.state == .accepted {
                return invitation.member(present, inputs: call.main.peerInputs)
            }
            let rings = invitation.outcome == nil && (invitation.opensCall || status.outcome == nil)
            return rings ? invitation.member(.ringing) : nil
        }
    }

    private func result(of adding: Adding) -> Result<Outcome, RingfleetError>? {
        guard let outcome = adding.add.outcome else { return nil }
        if adding.add.isTransfer {
            if outcome.isAccepted { return .success(outcome) }
            if case .failed(let error, _) = outcome { return .failure(error) }
            return .failure(RingfleetError(callCause: call.status.state == .active ? "NOT_RINGING" : "NO_SUCH_CALL"))
        }
        if case .failed(let error, _) = outcome, Self.rejections.contains(error.cause) { return .failure(error) }
        let rings = self[adding.add.user]?.state == .ringing
        return outcome.isAccepted && rings && call.status.end == nil ? nil : .success(outcome)
    }
}
