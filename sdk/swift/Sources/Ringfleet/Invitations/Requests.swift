/// The requests about invitations that have no answer yet, and their repetitions (docs/clients/protocol.md,
/// "Requests").
final class Requests {
    final class Pending {
        let kind: FrameKind
        let record: InvitationRecord
        /// A Send that answers a Retell. The app does not wait for it.
        let isRecovery: Bool
        fileprivate var body: Request
        /// When it was last sent, on any connection.
        fileprivate(set) var sentAt: Duration?
        /// The client has canceled this Send, because its time was over.
        var hasTimedOut = false
        /// The number of transmissions that no node has answered with "try again".
        fileprivate var unanswered = 0
        fileprivate var next: Duration?
        fileprivate var interval = Requests.firstInterval

        fileprivate init(_ kind: FrameKind, _ record: InvitationRecord, _ body: Request, isRecovery: Bool) {
            self.kind = kind
            self.record = record
            self.body = body
            self.isRecovery = isRecovery
        }

        var isFirstSend: Bool { kind == .send && !isRecovery }

        /// Whether a node may have taken this Send, although none has said so.
        var mayHaveArrived: Bool { isRecovery || unanswered > 0 }
    }

    private static let firstInterval = Duration.seconds(1)
    private static let maxInterval = Duration.seconds(8)
    /// For this long after a Welcome the interval does not double.
    private static let fastRetries = Duration.seconds(6)

    private unowned let session: Session
    /// The oldest first.
    private(set) var all: [Pending] = []
    private var fastUntil = Duration.zero

    init(session: Session) {
        self.session = session
    }

    private var now: Duration { session.scheduler.now }

    var firstSends: [Pending] { all.filter(\.isFirstSend) }

    func find(_ kind: FrameKind, about record: InvitationRecord) -> Pending? {
        all.first { $0.kind == kind && $0.record === record }
    }

    func find(id: String?) -> Pending? {
        all.first { $0.body.requestId == id }
    }

    /// The request goes out with the next tick, unless the caller transmits it.
    @discardableResult
    func add(_ kind: FrameKind, about record: InvitationRecord, _ body: Request, isRecovery: Bool = false) -> Pending {
        let request = Pending(kind, record, body, isRecovery: isRecovery)
        request.body.requestId = session.nextRequestID()
        all.append(request)
        return request
    }

    func remove(where isOver: (Pending) -> Bool) {
        all.removeAll(where: isOver)
    }

    func transmit(_ request: Pending, resetInterval: Bool = false) {
        guard session.welcome != nil else { return }
        if request.kind == .send && request.record.isUnsupported(by: session.welcome) { return }
        if resetInterval { request.interval = Self.firstInterval }
        if request.kind == .send && request.mayHaveArrived {
            request.body.resumed = request.record.resumed(at: now)
        }
        request.unanswered += 1
        request.sentAt = now
        request.next = now + request.interval
        if now >= fastUntil { request.interval = min(request.interval * 2, Self.maxInterval) }
        session.send(request.kind, request.body)
        session.scheduler.tickAgain()
    }

    /// The node has answered "try again".
    func postpone(_ request: Pending, for retryAfter: Duration?) {
        // The interval was doubled when the request was sent. Only a Send backs off that fast.
        let half = request.interval / (request.kind == .send ? 2 : 4)
        request.unanswered = max(request.unanswered - 1, 0)
        request.next = now + max(retryAfter ?? .zero, half) + half.jittered
    }

    func welcomed() {
        fastUntil = now + Self.fastRetries
        all.removeAll(where: \.isRecovery)
        for request in all { transmit(request, resetInterval: true) }
    }

    func tick(holdingSends: Bool) {
        guard session.welcome != nil else { return }
        all.removeAll { $0.isRecovery && $0.record.isUnsupported(by: session.welcome) }
        for request in all where request.next == nil ? !holdingSends : session.scheduler.isDue(request.next) {
            transmit(request)
        }
    }
}
