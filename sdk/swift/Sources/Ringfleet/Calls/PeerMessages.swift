/// Messages between users without a call (docs/clients/protocol-calls.md, "Messages without a call").
final class PeerMessages: SessionPart {
    private final class Outgoing {
        let number: UInt32
        let text: Text
        let attempt = Attempt<Bool>()
        var deadline: Duration
        var next: Duration
        var interval = PeerMessages.firstInterval
        /// The node's last answer, if it was "try again".
        var error: RingfleetError?

        init(number: UInt32, text: Text, now: Duration) {
            self.number = number
            self.text = text
            deadline = now + PeerMessages.timeout
            next = now
        }
    }

    private struct Sender: Hashable {
        let user: String
        let stream: UInt32
    }

    private static let firstInterval = Duration.seconds(1)
    /// A message fails after this time without any receipt from its user.
    private static let timeout = Duration.seconds(10)
    private static let maxSenders = 4096

    /// Nil until the app listens. Until then messages get no receipt, and their senders repeat them.
    var inbox: Mailbox?

    private unowned let session: Session
    private let limits: MessageLimits
    private let stream = UInt32.random(in: 1 ... .max)
    private var lastNumber: UInt32 = 0
    /// The messages for each user. Only the first message of a queue is in flight, and no queue is empty.
    private var queues: [String: [Outgoing]] = [:]
    private var lastReceived: [Sender: (number: UInt32, time: Duration)] = [:]

    init(session: Session, limits: MessageLimits) {
        self.session = session
        self.limits = limits
    }

    private var now: Duration { session.scheduler.now }

    var isActive: Bool { !queues.isEmpty }

    func send(_ value: String, to user: String) throws -> Attempt<Bool> {
        try Check.user(user, named: "user")
        if user == session.user { throw Check.invalid("a user cannot send a message to itself") }
        let text = try limits.check(value)
        guard session.isOpen else { throw RingfleetError(.notLoggedIn, "a message needs a login") }
        try limits.admit(text, behind: queues[user, default: []].map(\.text))
        lastNumber &+= 1
        let message = Outgoing(number: lastNumber, text: text, now: now)
        queues[user, default: []].append(message)
        return message.attempt
    }

    func receive(_ frame: ServerFrame) {
        if let message = frame.peerMessage { receive(message) }
        if let receipt = frame.peerReceipt, receipt.stream == stream, let user = receipt.peer,
            let queue = queues[user], queue.first?.number == receipt.seq
        {
            for message in queue { message.deadline = now + Self.timeout }
            finishFirst(for: user, .success(receipt.offline != true))
        }
        if let refusal = frame.messageError, refusal.stream == stream,
            let (user, queue) = queues.first(where: { $0.value.first?.number == refusal.seq })
        {
            let error = RingfleetError(
                .init(wire: refusal.error) ?? .unavailable, refusal.message ?? "the node has refused the message",
                cause: refusal.cause, retryAfter: Duration(wire: refusal.retryAfterMs))
            if error.isTemporary { queue.first?.error = error } else { finishFirst(for: user, .failure(error)) }
        }
    }

    private func receive(_ message: PeerMessage) {
        guard let inbox, let user = message.peer, let number = message.seq else { return }
        let sender = Sender(user: user, stream: message.stream ?? 0)
        if number > lastReceived[sender]?.number ?? 0 {
            let text = Text(message.text ?? "")
            guard inbox.hasRoom(for: text) else { return }
            if lastReceived.count >= Self.maxSenders,
                let oldest = lastReceived.min(by: { $0.value.time < $1.value.time })
            {
                lastReceived[oldest.key] = nil
            }
            lastReceived[sender] = (number, now)
            inbox.add(text, from: user, on: session.scheduler)
        }
        session.send(.peerReceipt, PeerMessage(peer: user, stream: sender.stream, seq: number))
    }

    func welcomed(_ welcome: Welcome) {
        for first in queues.values.compactMap(\.first) { (first.next, first.interval) = (now, Self.firstInterval) }
    }

    func tick() {
        for (user, queue) in queues {
            guard let first = queue.first else { continue }
            if session.scheduler.isDue(first.deadline) {
                let error = RingfleetError(.timeout, "no device of the user has confirmed the message in time")
                finishFirst(for: user, .failure(first.error ?? error))
            } else if session.welcome != nil {
                transmitIfDue(first, to: user)
            }
        }
    }

    private func transmitIfDue(_ message: Outgoing, to user: String) {
        if message.next <= now {
            guard limits.mayTransmit(message.text) else { return }
            message.next = now + message.interval
            message.interval *= 2
            let frame = PeerMessage(peer: user, stream: stream, seq: message.number, text: message.text.value)
            session.send(.peerMessage, frame)
        }
        session.scheduler.wake(at: message.next)
    }

    func ended(_ error: RingfleetError, isLogout: Bool) {
        for message in queues.values.joined() { message.attempt.resolve(.failure(error), on: session.scheduler) }
        queues = [:]
    }

    private func finishFirst(for user: String, _ result: Result<Bool, RingfleetError>) {
        queues[user]?.removeFirst().attempt.resolve(result, on: session.scheduler)
        if queues[user]?.isEmpty == true { queues[user] = nil }
        session.scheduler.tickAgain()
    }
}
