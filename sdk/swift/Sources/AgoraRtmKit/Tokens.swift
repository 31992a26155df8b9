import Ringfleet

/// The last token that the app has passed. After it has expired, a reconnect waits for the next token.
final class Tokens: Sendable {
    private let state = Locked((token: Promise<String?>(nil), isExpired: false, isRefused: false))

    func current() async -> String? {
        await state.withLock { $0.token }.value
    }

    func set(_ token: String?) {
        let awaited = state.withLock { state in
            defer { state = (Promise(token), false, false) }
            return state.token
        }
        awaited.resolve(token)
    }

    /// Notes a refusal for another cause than the expiry, such as a withdrawn key. Reconnects go on with this token, so
    /// the session ends unless the app renews it. Returns false if the token was refused before.
    func markRefused() -> Bool {
        state.withLock { state in
            defer { state.isRefused = true }
            return !state.isRefused
        }
    }

    /// Returns false if the token was already known to have expired.
    func expire() -> Bool {
        state.withLock { state in
            if state.isExpired { return false }
            state = (Promise(), true, true)
            return true
        }
    }
}
