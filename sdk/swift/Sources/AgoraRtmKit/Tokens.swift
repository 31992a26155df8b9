import Ringfleet

/// The last token that the app has passed. After it has expired, a reconnect waits for the next token.
final class Tokens: Sendable {
    private let state = Locked((token: Promise<String?>(nil), isExpired: false))

    func current() async -> String? {
        await state.withLock { $0.token }.value
    }

    func set(_ token: String?) {
        let awaited = state.withLock { state in
            defer { state = (Promise(token), false) }
            return state.token
        }
        awaited.resolve(token)
    }

    /// Returns false if the token was already known to have expired.
    func expire() -> Bool {
        state.withLock { state in
            if state.isExpired { return false }
            state = (Promise(), true)
            return true
        }
    }
}
