import Foundation

/// The invitations that a push has announced, from the push until the node's first view (docs/clients/protocol.md, "A
/// call from a push"). Meanwhile the links of the push take the place of the connection.
final class PushedInvitations: SessionPart {
    private final class Pushed {
        let push: Push
        let record: InvitationRecord
        /// When a link is requested next.
        var next: Duration?
        var isAccepted = false
        var isDeclining = false
        /// When the request that declines is given up.
        var declineDeadline: Duration?
        var isOver = false

        init(_ push: Push, _ record: InvitationRecord, now: Duration) {
            self.push = push
            self.record = record
            next = now
        }
    }

    private static let interval = Duration.seconds(2)
    /// A push rings for at least this long unless its link says otherwise, because the device's clock may be wrong.
    private static let minRing = 5.0
    private static let maxRing = 600.0
    private static let defaultRing = 30.0
    private static let cancelReasons: Set<Reason> = [
        .callerCanceled, .callerLoggedOut, .callerGone, .answeredElsewhere, .rejectedElsewhere,
    ]

    private unowned let session: Session
    private let invitations: Invitations
    private var all: [Pushed] = []

    init(session: Session, invitations: Invitations) {
        self.session = session
        self.invitations = invitations
    }

    private var scheduler: Scheduler { session.scheduler }

    var wantsLogin: Bool { all.contains { $0.record.isExpected && !$0.record.machine.isEnding } }

    /// Returns the invitation of a push. It is a new one unless the client knows the id.
    func expect(_ push: Push) throws -> InvitationRecord {
        guard push.kind == .ring, let id = push.invitationID, push.callUUID != nil else {
            throw Check.invalid("expect needs a push of the kind \"ring\", with its field \"invitation\"")
        }
        let caller = push.caller ?? ""
        try Check.user(caller, named: "caller")
        invitations.showKeptOffer(id)
        if let known = invitations.known[id] {
            guard known.direction == .incoming else { throw Check.invalid("this client has sent that invitation") }
            if known.outcome == nil { session.reconnect() }
            return known
        }
        let record = invitations.expect(push, id: id, caller: caller)
        let seconds = push.expiresAt?.timeIntervalSince(scheduler.clock.date) ?? Self.defaultRing
        record.deadline = scheduler.now + .milliseconds(Int(min(max(seconds, Self.minRing), Self.maxRing) * 1000))
        all.append(Pushed(push, record, now: scheduler.now))
        session.reconnect()
        return record
    }

    func tick() {
        for pushed in all {
            if pushed.record.isExpected && pushed.record.machine.isEnding && !pushed.isDeclining {
                pushed.isDeclining = true
                pushed.next = scheduler.now
            }
            if pushed.isDeclining {
                if scheduler.isDue(pushed.declineDeadline) { declined(pushed, hasArrived: false) }
                if !pushed.isOver && scheduler.isDue(pushed.next) { decline(pushed) }
            } else if pushed.record.isExpected {
                watch(pushed)
            }
        }
        all.removeAll { $0.isDeclining ? $0.isOver : !$0.record.isExpected }
    }

    private func watch(_ pushed: Pushed) {
        let record = pushed.record
        if record.state == .accepting && !pushed.isAccepted {
            pushed.isAccepted = true
            if session.state == .disconnected || session.isLoginPaused { pushed.next = scheduler.now }
        }
        if let callee = pushed.push.callee, let user = session.user, callee != user {
            // The device has changed hands, and the earlier user could not remove the registration.
            if let request = pushed.push.unregisterRequest { perform(request) { _ in } }
            invitations.endExpected(record, as: .failed, .outcomeForgotten)
        } else if scheduler.isDue(record.deadline) {
            invitations.endExpected(record, as: .failed, .expired)
        } else if scheduler.isDue(pushed.next) {
            pushed.next = scheduler.now + Self.interval
            poll(pushed)
        }
    }

    /// Logs in only for a call that is live and wanted, because a login may log out the device that has answered.
    private func poll(_ pushed: Pushed) {
        guard let request = pushed.push.ringingRequest else { return session.loginForPush() }
        perform(request) { [self, record = pushed.record, wasAccepted = pushed.isAccepted] validity in
            guard record.isExpected, !record.machine.isEnding else { return }
            if let validity { apply(validity, to: record) }
            let isHarmless = validity?.valid == true && validity?.loginDisplaces != true
            if record.isExpected && (wasAccepted || isHarmless) { session.loginForPush() }
        }
    }

    private func apply(_ validity: Validity, to record: InvitationRecord) {
        if validity.valid == false {
            let reason = validity.reason?.nonEmpty.map(Reason.init) ?? .outcomeForgotten
            invitations.endExpected(record, as: Self.cancelReasons.contains(reason) ? .canceled : .failed, reason)
        } else if validity.valid == true, let remaining = Duration(wire: validity.remainingMs) {
            record.deadline = scheduler.now + min(remaining, .seconds(Self.maxRing))
        }
    }

    private func decline(_ pushed: Pushed) {
        let (response, isBusy) = (pushed.record.machine.response, pushed.record.isRefusedAsBusy)
        guard let request = pushed.push.declineRequest(response: response, asBusy: isBusy) else {
            return declined(pushed, hasArrived: true)
        }
        let deadline = scheduler.now + request.timeout
        (pushed.next, pushed.declineDeadline) = (nil, deadline)
        perform(request) { [self] validity in
            if pushed.declineDeadline == deadline { declined(pushed, hasArrived: validity != nil) }
        }
    }

    /// The invitation ends after the first attempt, and further attempts follow until its time is over.
    private func declined(_ pushed: Pushed, hasArrived: Bool) {
        invitations.endExpected(pushed.record, as: .refused, pushed.record.isRefusedAsBusy ? .calleeBusy : nil)
        pushed.declineDeadline = nil
        pushed.next = scheduler.now + Self.interval
        pushed.isOver = hasArrived || scheduler.now >= pushed.record.deadline ?? .zero
    }

    private func perform(_ request: HTTPRequest, completion: @escaping (Validity?) -> Void) {
        let completion = scheduler.callback(completion)
        scheduler.afterUnlock { [transport = session.transport] in
            transport.perform(request) { completion(Validity($0)) }
        }
    }
}
