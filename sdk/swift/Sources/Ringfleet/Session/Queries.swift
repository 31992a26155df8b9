/// A request that concerns no invitation, such as presence or a push registration.
struct Query {
    /// The requests of one lane go out one after the other, so that a repeated request cannot undo a newer one.
    enum Lane {
        case doNotDisturb, push
    }

    let kind: FrameKind
    var frame = QueryFrame()
    /// A do-not-disturb to set. Each transmission has the time that remains of it.
    var countdown: Countdown?
    var lane: Lane?
    var timeout = Duration.seconds(30)
    /// Whether to ask again while the node answers that it is busy, or that it is asked too often.
    var isPatient = true

    /// Whether the query is repeated after this error. An add is not repeated after a limit.
    func outlasts(_ error: RingfleetError) -> Bool {
        kind == .add ? error.code == .unavailable : isPatient && error.isTemporary
    }

    /// Whether the Welcome already shows that the answer is empty.
    func hasEmptyAnswer(after welcome: Welcome) -> Bool {
        kind == .queryIce && welcome.ice != true
    }

    private var deletes: Bool { frame.deleteIds != nil || frame.clearUntilMs != nil }

    /// Why the node that has sent this Welcome cannot answer.
    func obstacle(in welcome: Welcome) -> String? {
        switch kind {
        case .queryPresence where welcome.maxPresenceUsers ?? 0 == 0: "this node cannot tell who is online"
        case .queryMissed where welcome.maxMissedCalls ?? 0 == 0: "this node keeps no calls"
        case .queryMissed where frame.markSeenMs != nil && welcome.missedSeen != true:
            "this node cannot mark missed calls as seen"
        case .queryMissed where deletes && welcome.deletesCalls != true: "this node cannot delete calls"
        case .queryHistory where welcome.history != true: "this node keeps no history: it needs --history-retention"
        case _ where lane == .push && welcome.pushApps?.isEmpty ?? true: "this node sends no pushes"
        default: nil
        }
    }
}

/// Repeats each query until it is answered, or until its time is over.
final class Queries: SessionPart {
    typealias Completion = (Result<QueryAnswer, RingfleetError>) -> Void

    private final class Pending {
        var query: Query
        let completion: Completion
        /// Nil while it waits in its lane.
        var deadline: Duration?
        var next = Duration.zero
        /// The node's last answer, if it was "try again".
        var error: RingfleetError?

        init(_ query: Query, completion: @escaping Completion) {
            self.query = query
            self.completion = completion
        }
    }

    private static let maxPending = 1024
    private static let askAgain = Duration.seconds(3)

    private unowned let session: Session
    private var pending: [Pending] = []

    init(session: Session) {
        self.session = session
    }

    var isActive: Bool { !pending.isEmpty }

    func ask(_ query: Query) -> Attempt<QueryAnswer> {
        let attempt = Attempt<QueryAnswer>()
        _ = start(query) { [scheduler = session.scheduler] in attempt.resolve($0, on: scheduler) }
        return attempt
    }

    /// Returns the id of the request. `completion` runs under the lock, and may run before this method returns.
    func start(_ query: Query, completion: @escaping Completion) -> String {
        let request = Pending(query, completion: completion)
        request.query.frame.requestId = session.nextRequestID()
        // A push token or a pushed call may arrive while the login is in progress.
        let waitsForLogin = query.lane == .push || query.kind == .queryIce
        let mayAsk = session.isOpen || (waitsForLogin && session.state == .connecting)
        if !mayAsk {
            completion(.failure(RingfleetError(.notLoggedIn, "this request needs a login")))
        } else if pending.count >= Self.maxPending {
            completion(.failure(RingfleetError(.limitExceeded, "too many requests wait for the node")))
        } else {
            pending.append(request)
        }
        return request.query.frame.requestId
    }

    /// Stops repeating a request, which then gets no answer.
    func withdraw(_ id: String) {
        pending.removeAll { $0.query.frame.requestId == id }
    }

    func welcomed(_ welcome: Welcome) {
        for request in pending { request.next = session.scheduler.now }
    }

    func receive(_ frame: ServerFrame) {
        guard let answer = frame.queryAnswer,
            let request = pending.first(where: { $0.query.frame.requestId == answer.requestId?.text })
        else { return }
        guard let code = RingfleetError.Code(wire: answer.error) else { return finish(request, .success(answer)) }
        let error = RingfleetError(
            code, answer.message ?? "the node has refused the request", cause: answer.cause,
            retryAfter: Duration(wire: answer.retryAfterMs))
        guard request.query.outlasts(error) else { return finish(request, .failure(error)) }
        request.error = error
        request.next = session.scheduler.now + (error.retryAfter ?? .seconds(1))
    }

    func tick() {
        let scheduler = session.scheduler
        var usedLanes: Set<Query.Lane> = []
        for request in pending {
            if let lane = request.query.lane, !usedLanes.insert(lane).inserted { continue }
            if request.deadline == nil {
                request.deadline = scheduler.now + request.query.timeout
                request.next = scheduler.now
            }
            if scheduler.isDue(request.deadline) {
                finish(request, .failure(request.error ?? .timeout))
            } else if let welcome = session.welcome, request.query.hasEmptyAnswer(after: welcome) {
                finish(request, .success(QueryAnswer()))
            } else if let obstacle = session.welcome.flatMap(request.query.obstacle) {
                finish(request, .failure(RingfleetError(.unavailable, obstacle)))
            } else if session.welcome != nil && scheduler.isDue(request.next) {
                request.next = scheduler.now + Self.askAgain
                let setting = request.query.countdown?.frame(at: scheduler.now)
                request.query.frame.set = setting
                session.send(request.query.kind, request.query.frame)
            }
        }
    }

    func ended(_ error: RingfleetError, isLogout: Bool) {
        for request in pending { finish(request, .failure(error)) }
    }

    private func finish(_ request: Pending, _ result: Result<QueryAnswer, RingfleetError>) {
        pending.removeAll { $0 === request }
        request.completion(result)
        session.scheduler.tickAgain()
    }
}
