import Foundation

/// The messages that the app has sent over one link. A message has the same sequence number in all its streams.
/// The numbers start at 1.
struct Outbox {
    private var texts: [Text] = []
    private var dropped = 0
    /// No message is dropped until a number higher than this one is acknowledged, because until then a new leg may need
    /// all messages.
    var keepThrough: Int

    init(_ direction: Direction) {
        keepThrough = direction == .outgoing ? .max : 0
    }

    var lastNumber: Int { dropped + texts.count }

    /// The messages after a number; nil if some of them were dropped.
    func texts(after number: Int) -> ArraySlice<Text>? {
        number < dropped ? nil : texts.dropFirst(number - dropped)
    }

    func backlog(of stream: MessageStream?) -> ArraySlice<Text> {
        texts(after: stream?.acknowledged ?? 0) ?? texts[...]
    }

    mutating func append(_ text: Text) {
        texts.append(text)
    }

    mutating func drop(through number: Int) {
        guard number > keepThrough, number > dropped else { return }
        texts.removeFirst(number - dropped)
        dropped = number
    }

    mutating func discard() {
        dropped = lastNumber
        texts = []
    }
}

/// The exchange of messages with one leg of the other side (docs/clients/protocol-calls.md, "Messages in a call").
struct MessageStream {
    /// The messages of one frame that must be sent now. The window keeps a bundle within its limit of 32 texts.
    struct Due {
        /// The sequence number of the first text.
        let number: Int
        var texts: [String] = []
        var size = 0
        var ackMayWait = false
    }

    /// How long an acknowledgement waits for further messages, or for a message that can carry it.
    private static let ackDelay = Duration.milliseconds(200)
    private static let firstInterval = Duration.seconds(1)
    private static let maxInterval = Duration.seconds(8)
    private static let maxUnacknowledged = 32
    private static let maxUnacknowledgedBytes = 65_536

    /// Identifies the other leg. `legID` does not, because a device may choose the leg id of another device.
    let id = UUID()
    let legID: UInt32
    /// The sequence number of the last message that was handed to the app.
    var received: UInt32 = 0
    /// When `received` must be acknowledged. Nil if no acknowledgement waits.
    private(set) var ackAt: Duration?
    private(set) var isConnected = false
    private(set) var acknowledged = 0
    private(set) var repeatAt: Duration?
    /// The sequence number of the last message that was sent. It goes back to `acknowledged` for a repetition.
    private var sent = 0
    private var interval = firstInterval

    init(legID: UInt32) {
        self.legID = legID
    }

    /// Notes what a view says about the other leg. The messages that it has not acknowledged will be sent again if
    /// they may have been lost on an earlier path.
    mutating func setConnected(_ isConnected: Bool, samePaths: Bool = false) {
        let isUnbroken = samePaths && self.isConnected && isConnected
        self.isConnected = isConnected
        if !isUnbroken { rewind(interval: Self.firstInterval) }
    }

    mutating func delayAck(at now: Duration) {
        ackAt = ackAt ?? now + Self.ackDelay
    }

    /// Returns the `ack` for a frame that is about to be sent. That frame replaces an acknowledgement that waits.
    mutating func takeAck() -> UInt32 {
        ackAt = nil
        return received
    }

    /// Returns the messages that are due and that the limits let pass, in as few frames as the node allows.
    mutating func takeDue(from outbox: Outbox, at now: Duration, limits: MessageLimits) -> [Due] {
        if let repeatAt, repeatAt <= now { rewind(interval: min(interval * 2, Self.maxInterval)) }
        guard isConnected, let backlog = outbox.texts(after: acknowledged) else { return [] }
        var due: [Due] = []
        var bytes = 0
        for (offset, text) in backlog.prefix(Self.maxUnacknowledged).enumerated() {
            bytes += offset == 0 ? 0 : text.size
            if acknowledged + offset < sent { continue }
            guard bytes <= Self.maxUnacknowledgedBytes, limits.mayTransmit(text) else { break }
            sent += 1
            repeatAt = repeatAt ?? now + interval
            let fitsLast = limits.maxBundleSize.map { (due.last?.size ?? 0) + text.size <= $0 } ?? false
            var frame = (fitsLast ? due.popLast() : nil) ?? Due(number: sent)
            frame.texts.append(text.value)
            frame.size += text.size
            frame.ackMayWait = Self.ackMayWait(earlier: offset, bytes: bytes)
            due.append(frame)
        }
        return due
    }

    mutating func acknowledge(_ number: Int, in outbox: inout Outbox, at now: Duration) {
        guard number > acknowledged, number <= outbox.lastNumber else { return }
        acknowledged = number
        sent = max(sent, number)
        interval = Self.firstInterval
        repeatAt = sent > number ? now + interval : nil
        outbox.drop(through: number)
    }

    /// An app may wait for each message, so the first unacknowledged message needs a prompt acknowledgement. So does
    /// each message in the second half of the window, because the next message may not fit.
    private static func ackMayWait(earlier: Int, bytes: Int) -> Bool {
        earlier > 0 && earlier + 1 < maxUnacknowledged / 2 && bytes < maxUnacknowledgedBytes / 2
    }

    private mutating func rewind(interval: Duration) {
        sent = acknowledged
        repeatAt = nil
        self.interval = interval
    }
}
