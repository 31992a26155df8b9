/// Takes a transfer back while it rings (docs/clients/protocol-groups.md, "Adding a user").
package struct TakeBack: Sendable {
    private let attempt = Attempt<Void>()

    /// Sends the request. `transfer` is the frame of the transfer. The caller holds the scheduler's lock.
    init(_ transfer: QueryFrame, core: Core) {
        var query = Query(kind: .add, frame: transfer, timeout: Add.transferTime)
        query.frame.takeBack = true
        _ = core.queries.start(query) { [attempt, unowned core] answer in
            attempt.resolve(answer.map { _ in }, on: core.scheduler)
        }
    }

    /// Waits for the result. The handle keeps the call and its client alive.
    package func result(in call: Call) async throws {
        defer { withExtendedLifetime(call) {} }
        try await attempt.get()
    }
}
