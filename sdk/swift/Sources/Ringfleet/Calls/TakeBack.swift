/// Takes a transfer back while it rings (docs/clients/protocol-groups.md, "Adding a user").
package struct TakeBack: Sendable {
    private let attempt = Attempt<Void>()

    /// Sends the request. `transfer` is the frame of the transfer. The caller holds the scheduler's lock.
    init(_ transfer: QueryFrame, core: Core) {
        var query = Query(kind: .add, frame: transfer, timeout: Add.transferTime)
        query.frame.takeBack = true
        _ = core.queries.start(query) { [attempt, unowned core] answer in
            let nodeRings = core.session.lastWelcome?.adds == true
            attempt.resolve(Self.result(of: answer, nodeRings: nodeRings), on: core.scheduler)
        }
    }

    /// Waits for the result. The handle keeps the call and its client alive.
    package func result(in call: Call) async throws {
        defer { withExtendedLifetime(call) {} }
        try await attempt.get()
    }

    private static func result(
        of answer: Result<QueryAnswer, RingfleetError>, nodeRings: Bool
    ) -> Result<Void, RingfleetError> {
        switch answer {
        case .success(let state) where hasStopped(state): .success(())
        case .failure(let error) where nodeRings || error.code == .notLoggedIn: .failure(error)
        default: .failure(RingfleetError(callCause: "GROUPS_UNSUPPORTED"))
        }
    }

    /// An older node ignores the field, and answers with the state of the ring.
    private static func hasStopped(_ state: QueryAnswer) -> Bool {
        guard let view = state.local, let update = Update(view, .outgoing), update.phase.isFinal else { return false }
        return !Outcome(update.phase, code: update.code, reason: update.reason, response: update.response).isAccepted
    }
}
