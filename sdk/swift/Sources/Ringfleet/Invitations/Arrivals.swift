/// Decides when an incoming invitation is shown to the app. It is held back while it crosses an outgoing invitation
/// (docs/clients/protocol.md, "Calls that cross"), and while the user is in a call.
final class Arrivals: SessionPart {
    private enum Hold {
        /// The invitation crosses an outgoing one. The other side is about to cancel it, and to accept ours.
        case crossing(until: Duration)
        /// The user is in a call. But the node refuses invitations to a busy user without offering them, so the offer
        /// suggests that the call is already over. After a reconnect, the device gets offers before it learns that the
        /// call has ended.
        case inCall(until: Duration)
    }

    /// An outgoing invitation that is being canceled in favour of an incoming one.
    private struct Join {
        let incoming: InvitationRecord
        let own: InvitationRecord
        /// A team's call is given up as a whole, because any other callee could still accept it.
        let members: [InvitationRecord]
        let call: CallRecord?
        var hasAccepted = false
    }

    private static let holdTime = Duration.seconds(2)

    let calls = Broadcast<Call>()
    let invitations = Broadcast<Invitation>()
    let turnedAway = Broadcast<TurnedAway>()
    let joined = Broadcast<Crossing>()

    private unowned let core: Core
    private var holds: [(record: InvitationRecord, hold: Hold)] = []
    private var joins: [Join] = []

    init(core: Core) {
        self.core = core
    }

    var hasListener: Bool { calls.hasSubscribers || invitations.hasSubscribers }

    /// The invitations that ring. A new subscriber gets these first.
    var ringing: [InvitationRecord] { core.invitations.live.filter { $0.isAnnounced && $0.isRingingHere } }

    /// Refuses an invitation because the user is in another call, unless the invitation may interrupt that call.
    func decline(_ record: InvitationRecord) {
        guard record.isRingingHere, !record.interrupts else { return }
        record.isRefusedAsBusy = true
        core.invitations.reply(to: record, accept: false)
        guard record.call == nil else { return }
        let call = TurnedAway(
            id: record.id, peer: record.peer, content: record.content, channelID: record.channelID,
            appearance: record.appearance)
        turnedAway.send(call, on: core.scheduler)
    }

    func receive(_ frame: ServerFrame) {
        guard let view = frame.remote, view.settled == true, view.reason?.name == Reason.calleeBusy.rawValue else {
            return
        }
        if core.invitations.known[view.invitationId ?? ""]?.isRefusedAsBusy == true { return }
        let call = TurnedAway(
            id: view.invitationId ?? "", peer: view.caller ?? "", content: view.content ?? "",
            channelID: view.channelId ?? "", appearance: view.appearance)
        turnedAway.send(call, on: core.scheduler)
    }

    func tick() {
        joins = joins.compactMap(advance)
        holds.removeAll { !$0.record.isRingingHere }
        for record in core.invitations.live where record.isRingingHere {
            if record.isAnnounced {
                // The user may invite somebody whose invitation already rings, and a push rings before its offer.
                if let own = crossedInvitation(by: record) { join(record, insteadOf: own) }
            } else if !isHeld(record) && record.isRingingHere {
                announce(record)
            }
        }
    }

    private func announce(_ record: InvitationRecord) {
        record.isAnnounced = true
        invitations.send(Invitation(core, record), on: core.scheduler)
        if calls.hasSubscribers { calls.send(Call(core, core.phone.ring(record)), on: core.scheduler) }
    }

    private func isHeld(_ record: InvitationRecord) -> Bool {
        if joins.contains(where: { $0.incoming === record }) { return true }
        guard let index = holds.firstIndex(where: { $0.record === record }) else { return hold(record) }
        switch holds[index].hold {
        case .crossing(let until):
            guard core.scheduler.isDue(until) else { return true }
        case .inCall(let until) where core.phone.isInCall && !record.interrupts:
            guard core.scheduler.isDue(until) else { return true }
            if core.phone.isEngaged { decline(record) }
        case .inCall:
            break
        }
        holds.remove(at: index)
        return false
    }

    /// Returns whether a new invitation must wait.
    private func hold(_ record: InvitationRecord) -> Bool {
        let until = core.scheduler.now + Self.holdTime
        if core.phone.isEngaged && !core.phone.allowsCallWaiting && !record.interrupts {
            holds.append((record, .inCall(until: until)))
        } else if let own = crossedInvitation(by: record) {
            guard sortsFirst(before: record.peer) else { return join(record, insteadOf: own) }
            holds.append((record, .crossing(until: until)))
        } else {
            return false
        }
        core.scheduler.wake(at: until)
        return true
    }

    // MARK: Calls that cross

    private func sortsFirst(before peer: String) -> Bool {
        (core.session.user ?? "").utf8.lexicographicallyPrecedes(peer.utf8)
    }

    private func crossedInvitation(by incoming: InvitationRecord) -> InvitationRecord? {
        crossedInvitation(by: incoming, ofCall: true) ?? crossedInvitation(by: incoming, ofCall: false)
    }

    /// Calls are always joined, and plain invitations only if the app has asked for it. A push may be late, so only its
    /// offer is a reason to give up a call.
    private func crossedInvitation(by incoming: InvitationRecord, ofCall: Bool) -> InvitationRecord? {
        guard !incoming.isSeparate, ofCall ? !incoming.isExpected : joined.hasSubscribers else { return nil }
        return core.invitations.live.first { own in
            let isUnanswered = own.state == .sending || own.state == .ringing
            return own.direction == .outgoing && own.peer == incoming.peer && isUnanswered
                && (own.call != nil) == ofCall && !own.isSeparate
        }
    }

    /// Begins to join the crossing call if this side must give up its own invitation.
    @discardableResult
    private func join(_ incoming: InvitationRecord, insteadOf own: InvitationRecord) -> Bool {
        if sortsFirst(before: incoming.peer) { return false }
        if joins.contains(where: { $0.incoming === incoming }) { return true }
        let join = Join(incoming: incoming, own: own, members: own.group?.members ?? [own], call: own.call)
        joins.append(join)
        join.call?.pendingJoins += 1
        for member in join.members { core.invitations.cancel(member, superseded: true) }
        return true
    }

    /// Returns nil when the join is over.
    private func advance(_ join: Join) -> Join? {
        var join = join
        if join.hasAccepted {
            guard let outcome = join.incoming.outcome else { return join }
            let crossing = Crossing(incoming: Invitation(core, join.incoming), own: Invitation(core, join.own))
            if outcome.isAccepted { joined.send(crossing, on: core.scheduler) }
            return nil
        }
        guard join.members.allSatisfy({ $0.outcome != nil }) else { return join }
        join.call?.pendingJoins -= 1
        guard join.own.state == .canceled, !join.members.contains(where: { $0.state == .accepted }) else { return nil }
        if join.call?.hasHungUp == true || !join.incoming.isRingingHere { return nil }
        join.incoming.limitVideo(to: join.own.appearance.isVideo)
        // A push may have made the incoming invitation a call of its own.
        if let call = join.call, join.incoming.call == nil {
            call.join(join.incoming)
            return nil
        }
        core.invitations.reply(to: join.incoming, accept: true)
        join.hasAccepted = true
        return join.call == nil ? join : nil
    }
}
