/// The text of a message, with the size that nodes count.
struct Text: Sendable {
    let value: String
    /// The bytes of UTF-8, with 6 for a control character that JSON writes as `\u00XX`.
    let size: Int

    init(_ value: String) {
        self.value = value
        size = value.utf8.reduce(0) { $0 + ($1 < 0x20 && $1 != 0x09 && $1 != 0x0A && $1 != 0x0D ? 6 : 1) }
    }

    /// Whether a queue of messages has room for this one.
    func fits(behind queue: some Collection<Text>) -> Bool {
        queue.count < 512 && queue.reduce(size) { $0 + $1.size } <= 262_144
    }
}

/// The limits of the messages that a client sends (docs/clients/protocol-calls.md, "Limits").
final class MessageLimits {
    /// A token bucket. A text counts as one frame, plus one more for each 2,048 bytes.
    private struct Bucket {
        let frameTime: Duration
        let burst: Int
        var fullAt = Duration.zero

        /// Counts the text, or returns how long it must wait.
        mutating func take(_ text: Text, copies: Int = 1, at now: Duration) -> Duration? {
            let next = max(fullAt, now) + frameTime * (1 + text.size / 2048) * copies
            let wait = next - now - frameTime * burst
            if wait > .zero { return .milliseconds(wait.wire) }
            fullAt = next
            return nil
        }
    }

    private unowned let session: Session
    private var admitted = Bucket(frameTime: .seconds(1) / 50, burst: 1000)
    private var transmitted = Bucket(frameTime: .seconds(1) / 80, burst: 2000)

    init(session: Session) {
        self.session = session
    }

    private var maxSize: Int { Int(clamping: session.lastWelcome?.maxMessageBytes ?? 32_768) }

    /// The size that the texts of one frame may have together; nil if the node takes no bundles.
    var maxBundleSize: Int? { session.welcome?.takesBundles == true ? maxSize : nil }

    func check(_ value: String) throws -> Text {
        let text = Text(value)
        guard text.size > maxSize || value.utf8.contains(0) else { return text }
        let message = "a message has at most \(maxSize) bytes, where a control character counts as 6, and no U+0000"
        throw RingfleetError(.invalidArgument, message, cause: "MESSAGE_TEXT")
    }

    /// Counts a message of the app. `queue` has the earlier messages for the same receiver.
    func admit(_ text: Text, behind queue: some Collection<Text>, copies: Int = 1) throws {
        guard text.fits(behind: queue) else {
            let message = "512 messages or 256 KB wait for the other side: wait for their delivery before you send more"
            throw RingfleetError(.limitExceeded, message, cause: "MESSAGE_BACKLOG")
        }
        if let wait = admitted.take(text, copies: copies, at: session.scheduler.now) {
            let message = "this client sends more than 50 messages or 100 KB a second: send again after retryAfter"
            throw RingfleetError(.limitExceeded, message, cause: "MESSAGE_RATE", retryAfter: wait)
        }
    }

    /// Counts one transmission, or asks for a tick when it may go out. A message is transmitted to each device that
    /// rings and may be repeated, so `admit` alone does not keep a client below the node's frame rate.
    func mayTransmit(_ text: Text) -> Bool {
        let scheduler = session.scheduler
        guard let wait = transmitted.take(text, at: scheduler.now) else { return true }
        scheduler.wake(at: scheduler.now + wait)
        return false
    }
}
