/// The requests to take over a call (docs/clients/protocol-calls.md, "Joining a call"). A request becomes a call only
/// when the node admits it. This part gets each frame before the `Phone`, which handles the rest of the admitting view.
final class Joins: SessionPart {
    private final class Join {
        let frame: LegFrame
        let roster: RosterView?
        let attempt = Attempt<Call>()
        var isSent = false
        var deadline: Duration?

        init(_ frame: LegFrame, roster: RosterView?) {
            self.roster = roster
            self.frame = frame
        }
    }

    private unowned let core: Core
    private var pending: [String: Join] = [:]

    init(core: Core) {
        self.core = core
    }

    var isActive: Bool { !pending.isEmpty }
    var grace: Duration? { isActive ? core.session.lastWelcome?.callGrace : nil }

    /// Returns the result of a join that needs no new request.
    func existing(_ id: String) -> Attempt<Call>? {
        guard core.phone.isJoinable else { return Attempt(.failure(RingfleetError(callCause: "NOT_JOINABLE"))) }
        return pending[id]?.attempt ?? core.phone.activeCall(id).map { Attempt(.success(Call(core, $0))) }
    }

    func begin(_ listed: OngoingCall?) throws -> Attempt<Call> {
        guard core.session.isOpen else { throw RingfleetError(.notLoggedIn, "a join needs a login") }
        guard let listed, core.phone.releaseLeg(of: listed.id) else { throw RingfleetError(callCause: "NO_SUCH_CALL") }
        let users = listed.members.filter(\.isInCall).map(\.user)
        let join = Join(
            LegFrame(
                invitationId: listed.id, legId: .random(in: 1 ... .max), side: listed.direction.side, peer: listed.peer,
                busy: (!core.phone.allowsCallWaiting).ifSet, keepsTicket: true, joinable: true, replaces: listed.legID,
                group: listed.groupID.map { .init(callId: $0, users: users) }, inherits: true),
            roster: listed.roster)
        pending[listed.id] = join
        if core.session.welcome == nil { disconnected(since: core.scheduler.now) }
        return join.attempt
    }

    func receive(_ frame: ServerFrame) {
        guard let view = frame.leg, let id = view.invitationId, let legID = view.legId,
            pending[id]?.frame.legId == legID
        else { return }
        if let cause = view.joinError?.nonEmpty { return finish(id, .failure(RingfleetError(callCause: cause))) }
        guard let seat = view.joined else { return }
        let joined = OngoingCall(seat)
        // The call may have rung here, so its key must not derive from its id.
        let invitation = InvitationRecord(
            joined.direction, peer: joined.peer, content: "", channelID: joined.channelID, now: core.scheduler.now)
        invitation.appearance = joined.appearance
        invitation.roster = pending[id]?.roster ?? joined.roster ?? view.roster
        invitation.isRelayOnly = seat.relayOnly ?? false
        invitation.machine.id = id
        invitation.machine.phase = .accepted
        invitation.conclude(at: core.scheduler.now)
        invitation.publish(on: core.scheduler)
        let call = core.phone.addJoined(invitation, legID: legID, talkTime: joined.talkTime, inputs: seat.inputs)
        finish(id, .success(Call(core, call)))
    }

    func welcomed(_ welcome: Welcome) {
        for join in pending.values { (join.isSent, join.deadline) = (false, nil) }
    }

    func disconnected(since: Duration) {
        for join in pending.values where join.deadline == nil { join.deadline = since + (grace ?? .zero) }
    }

    func tick() {
        for (id, join) in pending {
            if core.scheduler.isDue(join.deadline) {
                finish(id, .failure(RingfleetError(callCause: "NO_SUCH_CALL")))
            } else if !join.isSent {
                join.isSent = true
                core.session.send(.leg, join.frame)
            }
        }
    }

    func ended(_ error: RingfleetError, isLogout: Bool) {
        for id in pending.keys { finish(id, .failure(error)) }
    }

    private func finish(_ id: String, _ result: Result<Call, RingfleetError>) {
        pending.removeValue(forKey: id)?.attempt.resolve(result, on: core.scheduler)
    }
}
