/// An invitation that the node sends for this device's call (docs/clients/protocol-groups.md, "Adding a user").
final class Add {
    static let transferTime = Duration.seconds(15)
    private static let pollTime = Duration.seconds(1)

    let user: String
    /// A transfer is accepted as soon as its ring has begun.
    private(set) var outcome: Outcome?
    /// Nothing more is sent.
    private(set) var isOver = false

    private unowned let call: CallRecord
    private unowned let core: Core
    private(set) var frame: QueryFrame
    private var requestID: String?
    private var answer: Result<QueryAnswer, RingfleetError>?
    private var hasBegun = false
    /// When to ask for the outcome, unless the user is listed as ringing.
    private var askAt: Duration?

    /// `frame` has the key and the options. It is empty if this only cancels an add that another device or an earlier
    /// run of the app has made.
    init(_ user: String, _ frame: QueryFrame, of call: CallRecord, core: Core) {
        self.user = user
        self.call = call
        self.core = core
        self.frame = frame
        self.frame.invitationId = call.status.invitationID
        self.frame.user = user
    }

    var isTransfer: Bool { frame.transfer == true }
    private var isCanceling: Bool { frame.cancel == true }

    func start(noResponse: Duration?) {
        let nodeDefault = Duration(wire: core.session.lastWelcome?.timers?.noResponseMs)
        ask(timeout: isTransfer ? Self.transferTime : noResponse ?? nodeDefault)
    }

    func cancel() {
        guard !isCanceling, !isOver, call.status.state == .active else { return }
        frame.cancel = true
        ask()
    }

    /// Does what is due, after the call has published its status.
    func tick() {
        if isOver { return }
        if let end = call.status.end {
            return finish(.canceled(end.reason == .loggedOut ? .callerLoggedOut : .callerCanceled))
        }
        if call.hasHungUp { return withdraw() }
        if let answer {
            withdraw()
            switch answer {
            case .success(let state): receive(state)
            case .failure(let error): fail(error)
            }
        }
        guard requestID == nil, !isOver else { return }
        if call.membership[user]?.state == .ringing {
            askAt = core.scheduler.now
        } else if core.scheduler.isDue(askAt) {
            ask()
        }
    }

    private func ask(timeout: Duration? = nil) {
        withdraw()
        var query = Query(kind: .add, frame: frame)
        if let timeout { query.timeout = timeout }
        requestID = core.queries.start(query) { [weak self] in self?.answer = $0 }
        core.scheduler.tickAgain()
    }

    private func receive(_ state: QueryAnswer) {
        hasBegun = true
        askAt = core.scheduler.now + Self.pollTime
        let mayHaveOutcome = !isTransfer && state.local != nil
        if isCanceling && !mayHaveOutcome {
            finish(.canceled(.callerCanceled))
        } else if isTransfer {
            finish(.accepted(response: ""))
            call.hangUp(text: "")
            core.scheduler.tickAgain()
        } else if let view = state.local, let update = Update(view, .outgoing), update.phase.isFinal {
            finish(Outcome(update.phase, code: update.code, reason: update.reason, response: update.response))
        }
    }

    private func fail(_ error: RingfleetError) {
        let isUnanswered = error.code == .timeout || error.code == .unavailable
        if isTransfer {
            if isUnanswered { giveUp(error) } else { finish(.failed(error, reason: nil)) }
        } else if !isUnanswered {
            finish(.failed(error, reason: nil))
        } else if !hasBegun {
            giveUp(RingfleetError(.unavailable, error.message))
        } else {
            ask()
        }
    }

    /// The node may have received the Add, although it has not answered.
    private func giveUp(_ error: RingfleetError) {
        outcome = outcome ?? .failed(error, reason: nil)
        if isCanceling { isOver = true } else { cancel() }
    }

    private func withdraw() {
        if let requestID { core.queries.withdraw(requestID) }
        requestID = nil
        answer = nil
    }

    private func finish(_ result: Outcome) {
        isOver = true
        withdraw()
        outcome = outcome ?? result
    }
}
