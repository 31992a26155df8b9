/// The members of one call as the app sees them, and the invitations with which this device adds members.
final class Membership {
    static let maxMembers = 16
    private static let rejections: Set<String?> = [
        "NO_SUCH_CALL", "GROUPS_UNSUPPORTED", "ALREADY_MEMBER", "CALL_FULL", "MEMBER_REMOVED",
    ]

    private unowned let call: CallRecord
    private unowned let core: Core
    private var adds: [(invitation: InvitationRecord, attempt: Attempt<Outcome>)] = []

    init(of call: CallRecord, core: Core) {
        self.call = call
        self.core = core
    }

    var isAdding: Bool { !adds.isEmpty }

    func add(_ user: String, _ terms: InvitationTerms) throws -> Attempt<Outcome> {
        try core.phone.checkCallee(user)
        guard core.phone.allowsGroups else { throw RingfleetError(callCause: "GROUPS_UNSUPPORTED") }
        guard call.status.state == .active else { throw RingfleetError(callCause: "NO_SUCH_CALL") }
        var terms = terms
        terms.addTo = call.status.invitationID
        let attempt = Attempt<Outcome>()
        adds.append((core.invitations.invite(user, terms), attempt))
        return attempt
    }

    /// Cancels the invitation of one user, or all invitations.
    func cancelAdds(of user: String? = nil) {
        let invitations = adds.map(\.invitation) + call.legs.map(\.invitation).filter(\.opensCall)
        for invitation in invitations where user == nil || user == invitation.peer {
            core.invitations.cancel(invitation)
        }
    }

    func resolveAdds() {
        adds.removeAll { add in
            guard let result = result(of: add.invitation) else { return false }
            add.attempt.resolve(result, on: core.scheduler)
            return true
        }
    }

    func members(for status: Call.Status) -> [Call.Member] {
        listedMembers(for: status).map { member in
            guard let devices = call.links(to: member.user).first?.devices else { return member }
            var member = member
            if devices.microphone == false, member.microphone == .ok { member.inputs.isMuted = true }
            if devices.camera == false { member.inputs.isCameraOff = true }
            member.screenStreamID = devices.screen
            return member
        }
    }

    private func listedMembers(for status: Call.Status) -> [Call.Member] {
        // The first leg of an open call gets no more rosters after its callee has refused.
        let isStale = status.outcome == nil && call.main.end != nil
        if let roster = call.main.roster, roster.id != nil, !isStale { return roster.seats.map(\.member) }
        let present: Call.Member.State = status.peerState == .reconnecting ? .reconnecting : .connected
        return call.legs.map(\.invitation).compactMap { invitation in
            if invitation.direction == .incoming || invitation.state == .accepted {
                return invitation.member(present, inputs: call.main.peerInputs)
            }
            let rings = invitation.outcome == nil && (invitation.opensCall || status.outcome == nil)
            return rings ? invitation.member(.ringing) : nil
        }
    }

    private func result(of invitation: InvitationRecord) -> Result<Outcome, RingfleetError>? {
        guard let outcome = invitation.outcome else { return nil }
        if case .failed(let error, _) = outcome, Self.rejections.contains(error.cause) { return .failure(error) }
        let rings = call.status.members.contains { $0.user == invitation.peer && $0.state == .ringing }
        return outcome.isAccepted && rings && call.status.end == nil ? nil : .success(outcome)
    }
}
