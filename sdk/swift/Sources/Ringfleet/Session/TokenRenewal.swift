/// Where a session gets its tokens. `refused` and `expiring` are called under the lock, and must return at once.
package struct TokenSource: Sendable {
    /// Nil for a node in development mode.
    let fetch: (@Sendable (_ wasRefused: Bool) async throws -> String?)?
    /// A node no longer takes the token. Returns whether `fetch` may have a better one.
    let refused: @Sendable (RingfleetError) -> Bool
    /// The token expires soon. Without this function the session fetches a token and sends it.
    let expiring: (@Sendable () -> Void)?

    package init(
        fetch: (@Sendable (_ wasRefused: Bool) async throws -> String?)?,
        refused: @escaping @Sendable (RingfleetError) -> Bool,
        expiring: (@Sendable () -> Void)? = nil
    ) {
        self.fetch = fetch
        self.refused = refused
        self.expiring = expiring
    }
}

extension Session {
    /// Calls the app's token function in a task, and then `completion` under the lock.
    func fetchToken(_ completion: @escaping (Result<String?, RingfleetError>) -> Void) {
        let completion = scheduler.callback(completion)
        Task.detached(priority: .userInitiated) { [fetch = tokens.fetch, wasTokenRefused] in
            do {
                completion(.success(try await fetch?(wasTokenRefused)?.nonEmpty))
            } catch {
                completion(.failure(RingfleetError(.token, "the token function has thrown: \(error)")))
            }
        }
    }
}

/// Gives a connection a new token before the old one expires (docs/clients/protocol.md, "New tokens").
final class TokenRenewal: SessionPart {
    private unowned let session: Session
    /// The Renews without an answer, the oldest first. A Renew that the app has requested has an attempt, and any other
    /// has nil.
    private var unanswered: [Attempt<Void>?] = []
    private var retryAt: Duration?
    /// Counts the connections, so that a token that arrives late is not sent on the next one.
    private var generation = 0

    init(session: Session) {
        self.session = session
    }

    /// Succeeds at once if there is no connection whose token expires: the next Login fetches the token.
    func renew(_ token: String) -> Attempt<Void> {
        guard session.welcome?.tokenRemainingMs != nil else { return Attempt(.success(())) }
        guard unanswered.isEmpty else {
            return Attempt(.failure(RingfleetError(.limitExceeded, "the last token has no answer yet")))
        }
        let attempt = Attempt<Void>()
        send(token, for: attempt)
        return attempt
    }

    func receive(_ frame: ServerFrame) {
        guard let state = frame.token else { return }
        if unanswered.isEmpty { return session.tokens.expiring?() ?? fetchAndSend() }
        let retryAfter = Duration(wire: state.retryAfterMs)
        guard let attempt = unanswered.removeFirst() else {
            if retryAfter == nil { session.wasTokenRefused = state.refused?.nonEmpty != nil }
            retryAt = retryAfter.map { session.scheduler.now + $0 }
            return
        }
        let error = state.refused?.nonEmpty.map {
            RingfleetError(.unauthorized, $0, cause: state.cause, retryAfter: retryAfter)
        }
        attempt.resolve(error.map { .failure($0) } ?? .success(()), on: session.scheduler)
    }

    func tick() {
        if session.scheduler.isDue(retryAt) { fetchAndSend() }
    }

    func disconnected(since: Duration) {
        reset()
    }

    func ended(_ error: RingfleetError, isLogout: Bool) {
        reset()
    }

    private func reset() {
        generation += 1
        retryAt = nil
        for attempt in unanswered { attempt?.resolve(.success(()), on: session.scheduler) }
        unanswered = []
    }

    private func fetchAndSend() {
        retryAt = nil
        session.fetchToken { [self, generation] result in
            guard generation == self.generation else { return }
            switch result {
            case .success(let token?): send(token, for: nil)
            case .success(nil): break
            case .failure: retryAt = session.scheduler.now + .seconds(2)
            }
        }
    }

    private func send(_ token: String, for attempt: Attempt<Void>?) {
        unanswered.append(attempt)
        session.send(.renew, ["token": token])
    }
}
