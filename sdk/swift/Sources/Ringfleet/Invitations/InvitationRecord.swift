import Foundation

/// All that the client knows about one invitation. ``Invitation`` is its public handle.
final class InvitationRecord {
    let key: UUID
    let peer: String
    let channelID: String
    /// A push may lack the content. In that case the first view supplies it.
    var content: String
    var machine: Machine
    /// The first Send, for repeating it.
    var terms = Request()
    var isCalleeOffline = false
    var appearance = Appearance()
    /// The invitation never merges with a crossing call, because it is for several users or from the back end.
    var isSeparate = false
    /// The invitation rings even during a call.
    var interrupts = false
    /// The client has refused the invitation by itself, because the user is in a call.
    var isRefusedAsBusy = false
    /// The Cancel says `answered_elsewhere`, so that the callee has no missed call.
    var isSuperseded = false
    /// Only a push has announced the invitation. The node may not know it, so nothing is sent about it.
    var isExpected = false
    /// The client has announced the ringing, even if the app was not listening.
    var isAnnounced = false
    /// The device has slept, and the node has not been heard from since.
    var hasSlept = false
    /// The device has slept past `sendDeadline`.
    var isOverdue = false
    /// The members of the group call into which the invitation leads.
    var roster: RosterView?
    /// The media of the call must go through TURN.
    var isRelayOnly = false
    /// Is called before the invitation fails because its callee is an address.
    var onAddress: ((Address) -> Void)?
    var outcome: Outcome?
    weak var group: GroupRecord?
    weak var call: CallRecord?

    /// The position of this invitation among the client's invitations, in the order in which they got their ids.
    var position = 0
    let beganAt: Duration
    var endedAt: Duration?
    /// When the current state ends by itself, if the node has said so.
    var deadline: Duration?
    /// When an unanswered Send is given up.
    var sendDeadline: Duration?
    /// When the node last sent a Retell.
    var retoldAt: Duration?

    let ended = Promise<Outcome>()
    let updates = Broadcast<Invitation.Status>()
    private var published: Invitation.Status?
    private var allowsVideo = true

    init(_ direction: Direction, id: String = "", peer: String, content: String, channelID: String, now: Duration) {
        key = UUID(invitationID: id) ?? UUID()
        machine = Machine(direction: direction, id: id)
        self.peer = peer
        self.content = content
        self.channelID = channelID
        beganAt = now
    }

    var id: String { machine.id }
    var direction: Direction { machine.direction }
    var opensCall: Bool { terms.open == true }
    /// Whether `isRelayOnly` is final, because the node has described the invitation or because it has ended.
    var isDescribed: Bool { outcome != nil || hasView }
    private var hasView: Bool { !id.isEmpty && !isExpected }
    var isRingingHere: Bool { direction == .incoming && state == .ringing }

    var state: Invitation.State {
        switch machine.phase {
        case .accepted: .accepted
        case .refused: .refused
        case .canceled: .canceled
        case .failed: .failed
        case _ where machine.isEnding: .ending
        case _ where machine.confirmedDevice != nil: .accepting
        case .accepting: .accepting
        case .ringing: .ringing
        case .idle, .sent: .sending
        }
    }

    var status: Invitation.Status {
        Invitation.Status(
            invitationID: id.nonEmpty, direction: direction, peer: peer, content: content, channelID: channelID,
            state: state, isCalleeOffline: isCalleeOffline && state == .sending, outcome: outcome, phase: machine.phase,
            appearance: appearance)
    }

    /// Whether the Send must not go out, because the Login that this Welcome answers has not announced groups.
    func isUnsupported(by node: Welcome?) -> Bool {
        guard let node, opensCall else { return false }
        return node.maxMembers ?? 0 == 0
    }

    func member(_ state: Call.Member.State, inputs: Inputs = Inputs()) -> Call.Member {
        Call.Member(user: peer, state: state, inputs: inputs, appearance: appearance)
    }

    /// Takes what a view says about the call and the other user. A view that lacks a field does not clear it.
    func describe(by view: View) {
        guard outcome == nil else { return }
        appearance.merge(view.appearance)
        if !allowsVideo { appearance.isVideo = false }
        roster = roster ?? view.roster
        if view.separate == true || roster != nil { isSeparate = true }
        if view.relayOnly == true { isRelayOnly = true }
        if view.interrupts == true { interrupts = true }
    }

    /// The user has accepted by dialling the caller, so the call has video only if both users have asked for it.
    func limitVideo(to isWanted: Bool) {
        allowsVideo = isWanted
        if !isWanted { appearance.isVideo = false }
    }

    /// Whether the other side's outcome may depend on this device's report.
    var isDecisive: Bool {
        direction == .outgoing
            ? machine.confirmedDevice != nil : machine.phase == .accepting || machine.phase == .accepted
    }

    func fullReport(at now: Duration) -> Report? {
        isExpected ? nil : machine.fullReport(remainingMs: remainingMs(at: now))
    }

    /// If a repeated Send has no state, the node restarts its timer. To prevent that, an overdue Send states that its
    /// time has run out.
    func resumed(at now: Duration) -> Request.Resumed {
        if isOverdue && machine.phase == .idle { return .init(state: Phase.sent.wire(direction), remainingMs: 1) }
        return machine.resumed(remainingMs: remainingMs(at: now))
    }

    /// At least 1, because 0 means "not known".
    private func remainingMs(at now: Duration) -> UInt32? {
        deadline.map { min(max(($0 - now).wire, 1), 600_000) }
    }

    /// Notes the end that the machine has reached. `refusal` is the node's answer to a Send that it has rejected.
    func conclude(at now: Duration, refusal: RingfleetError? = nil) {
        endedAt = now
        outcome = Outcome(
            machine.phase, code: machine.code, reason: machine.reason, response: machine.response, refusal: refusal)
    }

    /// Tells the app what has changed.
    func publish(on scheduler: Scheduler) {
        let status = status
        guard status != published else { return }
        published = status
        updates.send(status, isLast: outcome != nil, on: scheduler)
        if let outcome { ended.resolve(outcome, on: scheduler) }
        scheduler.tickAgain()
    }
}

extension Outcome {
    /// The outcome of an invitation that has ended in this phase.
    init(_ phase: Phase, code: RingfleetError.Code?, reason: Reason?, response: String, refusal: RingfleetError? = nil)
    {
        switch phase {
        case .accepted:
            self = .accepted(response: response)
        case .refused:
            self = .refused(response: response, reason: reason)
        case .canceled:
            self = .canceled(reason ?? .callerCanceled)
        default:
            let code = code ?? .expire
            let error = refusal?.code == code ? refusal : nil
            self = .failed(error ?? RingfleetError(code, "the invitation has failed"), reason: reason)
        }
    }
}
