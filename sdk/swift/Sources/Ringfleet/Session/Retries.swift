/// Decides whether and when a client connects again (docs/clients/protocol.md, "The end of a connection").
struct Retries {
    private static let firstBackoff = Duration.milliseconds(250)
    private static let maxBackoff = Duration.seconds(10)
    private static let urgentBackoff = Duration.milliseconds(500)
    /// A connection that has lasted this long resets the backoff.
    private static let stable = Duration.seconds(10)
    /// How long after it was abandoned a Login may still reach the node, and replace a newer connection.
    private static let lateLogin = Duration.seconds(60)
    /// The session ends when this many tokens in a row are refused.
    private static let maxRefusals = 8

    /// When the next attempt begins; nil while there is an attempt or a connection.
    var nextAt: Duration?
    private var failures = 0
    private var refusals = 0
    private var welcomedAt: Duration?
    private var lostAt: Duration?
    private var abandonedLoginAt: Duration?

    mutating func welcomed(at now: Duration) {
        welcomedAt = now
        refusals = 0
    }

    mutating func abandonedLogin(at now: Duration) {
        abandonedLoginAt = now
    }

    mutating func reset() {
        nextAt = nil
        failures = 0
    }

    /// Whether the node has ended the session. `hasOtherToken` is asked after a refused token. With `isSpared` a
    /// refusal does not count toward the limit.
    mutating func isFinal(
        _ loss: Loss, wasWelcomed: Bool, isSpared: Bool, at now: Duration, hasOtherToken: () -> Bool
    ) -> Bool {
        guard let ending = loss.ending else { return false }
        switch loss.error.code {
        case .replaced:
            return !(wasWelcomed && abandonedLoginAt.map { now < $0 + Self.lateLogin } ?? false)
        case .unauthorized:
            if !isSpared { refusals += 1 }  // The token server may be down while the people still talk.
            return loss.error.cause == "TOKEN_OTHER_USER" || refusals >= Self.maxRefusals || !hasOtherToken()
        default:
            return ending >= 4500
        }
    }

    /// The wait shrinks while one of the `graces` runs out, so that several attempts fit into the rest of it.
    mutating func schedule(after loss: Loss, at now: Duration, notBefore earliest: Duration, graces: [Duration]) {
        if welcomedAt != nil { lostAt = now }
        if let welcomedAt = welcomedAt.takeValue(), now >= welcomedAt + Self.stable { failures = 0 }
        var backoff = min(Self.firstBackoff * (1 << min(failures, 8)), Self.maxBackoff)
        for grace in graces {
            guard let lostAt, now < lostAt + grace else { continue }
            backoff = min(backoff, max((lostAt + grace - now) / 4, Self.urgentBackoff))
        }
        failures += 1
        // The retry time of REPLACED is meant for another program, and the retry time of a refused upgrade applies to
        // only one address.
        let pause = loss.ending == nil || loss.error.code == .replaced ? nil : loss.error.retryAfter
        if loss.error.code == .shutdown, let pause {
            nextAt = now + pause.jittered
        } else {
            nextAt = max(now + (pause ?? .zero), earliest) + backoff.jittered
        }
    }
}
