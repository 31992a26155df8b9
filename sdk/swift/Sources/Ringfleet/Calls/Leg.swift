/// This device's part in a call: what it reports to its node, and when the call has ended (docs/protocol-calls.md,
/// "Legs"). It reads no clock and sends nothing.
final class Leg {
    /// How long the device waits for the node's view after it has hung up.
    static let hangUpWait = Duration.seconds(1)
    /// The maximum time for which an ended leg is reported.
    private static let linger = Duration.seconds(300)
    /// Limits the number of streams, in case new devices of the callee keep appearing.
    private static let maxStreams = 64

    let id = UInt32.random(in: 1 ... .max)
    let invitation: InvitationRecord
    /// The legs of the other side that views have listed, by device.
    var streams: [String: MessageStream] = [:]
    /// The leg must be sent again, because the node lacks its current state.
    var needsReport = false
    private(set) var answeredAt: Duration?
    private(set) var end: LegEnd?
    private(set) var endedAt = Duration.zero
    /// The node needs no more reports.
    private(set) var isSettled = false

    private let allowsCallWaiting: Bool
    /// Empty while the node may not know the invitation.
    private var invitationID = ""
    /// The other side's device. For a caller it is not set until the call is answered.
    private var peerDevice: String?
    private var isPeerUnsupported = false
    private var isBusy = false
    /// An end of the call that arrived while the invitation was still live.
    private var earlyEnd: LegEnd?
    private var waitUntil: Duration?
    /// The call grace of the last node to which the leg was sent.
    private var grace: Duration?
    /// The time since which the leg cannot be sent to a node.
    private var awayAt: Duration?

    init(_ invitation: InvitationRecord, allowsCallWaiting: Bool) {
        self.invitation = invitation
        self.allowsCallWaiting = allowsCallWaiting
    }

    var peerStream: MessageStream? { peerDevice.flatMap { streams[$0] } }

    /// The end, once the app may see it.
    var finalEnd: LegEnd? { waitUntil == nil ? end : nil }

    func talkTime(at now: Duration) -> Duration {
        if let end { return .milliseconds(end.talkMs ?? 0) }
        return answeredAt.map { max(now - $0, .zero) } ?? .zero
    }

    func peerState(nodeKnowsCalls: Bool) -> Call.PeerState? {
        if let peerStream { return peerStream.isConnected && nodeKnowsCalls ? .connected : .reconnecting }
        return isPeerUnsupported || !nodeKnowsCalls ? .unsupported : nil
    }

    /// Until when the leg waits for the node to settle its end.
    var settleDeadline: Duration? {
        end != nil && answeredAt != nil && !isSettled ? endedAt + (grace ?? .zero) : nil
    }

    /// Follows the invitation, and applies the time limits that have passed. Returns the next deadline.
    func advance(to now: Duration) -> Duration? {
        followInvitation(at: now)
        if end == nil {
            guard answeredAt != nil, let awayAt, let grace else { return nil }
            if now < awayAt + grace * 2 { return awayAt + grace * 2 }
            setEnd(ownEnd(.lost, at: awayAt), at: now)
        }
        if let time = waitUntil, time <= now { waitUntil = nil }
        if now >= endedAt + Self.linger { isSettled = true }
        return waitUntil ?? (isSettled ? nil : endedAt + Self.linger)
    }

    /// Returns the frame that must be sent now, if any. `grace` is the call grace of the connected node.
    func takeFrame(grace: Duration, at now: Duration) -> LegFrame? {
        guard needsReport, !invitationID.isEmpty, !isSettled else { return nil }
        needsReport = false
        self.grace = grace
        awayAt = nil
        return LegFrame(
            invitationId: invitationID, legId: id, side: invitation.direction.side, peer: invitation.peer,
            peerDevice: peerDevice, peerSeen: (peerStream != nil).ifSet, answered: (answeredAt != nil).ifSet,
            busy: isBusy.ifSet, talkMs: talkMs(at: now), end: end)
    }

    /// If the invitation has not ended, the caller of this method also cancels or refuses it.
    func hangUp(text: String, at now: Duration) {
        guard end == nil, earlyEnd == nil else { return }
        waitUntil = now + Self.hangUpWait
        endAfterInvitation(ownEnd(.hungUp, at: now, text: text), at: now)
    }

    func apply(_ view: LegView, at now: Duration) {
        guard view.legId == id, !isSettled else { return }
        isPeerUnsupported = view.unsupported ?? false
        for device in streams.keys { streams[device]?.setConnected(false) }
        for peer in view.peers ?? [] {
            let (device, legID) = (peer.device ?? "", peer.legId ?? 0)
            if invitation.direction == .incoming { peerDevice = peerDevice ?? device.nonEmpty }
            guard peerDevice ?? device == device, streams[device] != nil || streams.count < Self.maxStreams else {
                continue
            }
            // If the other app is restarted while the call rings, it has a new leg, which needs all messages again.
            if streams[device]?.legID != legID { streams[device] = MessageStream(legID: legID) }
            streams[device]?.setConnected(peer.connected ?? false)
        }
        guard let viewEnd = view.end else { return }
        if waitUntil != nil { end?.talkMs = viewEnd.talkMs }  // Both sides get the same time.
        waitUntil = nil
        isSettled = view.settled ?? false
        endAfterInvitation(viewEnd, at: now)
    }

    /// The leg cannot be sent, because the connection is lost or its node does not know calls.
    func markAway(since time: Duration) {
        if grace != nil { awayAt = awayAt ?? time }
    }

    /// Ends the leg because the session has ended. The invitations have already ended, and the node tells the other
    /// side.
    func endSession(at now: Duration) {
        followInvitation(at: now)
        isSettled = true
        waitUntil = nil
        if end == nil { setEnd(ownEnd(.loggedOut, at: awayAt ?? now), at: now) }
    }

    private func followInvitation(at now: Duration) {
        guard answeredAt == nil, end == nil else { return }
        if !invitation.isExpected && invitationID != invitation.id {
            invitationID = invitation.id
            needsReport = true
        }
        let isAccepting = invitation.direction == .incoming && invitation.state == .accepting
        if (isAccepting || invitation.state == .accepted) && !isBusy && !allowsCallWaiting {
            isBusy = true
            needsReport = true
        }
        guard let outcome = invitation.outcome else { return }
        guard outcome.isAccepted else {
            waitUntil = nil
            return setEnd(ownEnd(.notAccepted, at: now), at: now)
        }
        answeredAt = now
        needsReport = true
        if invitation.direction == .outgoing { peerDevice = invitation.machine.confirmedDevice }
        streams = streams.filter { $0.key == peerDevice }
        if waitUntil != nil { waitUntil = now + Self.hangUpWait }
        if let earlyEnd { setEnd(earlyEnd, at: now) }
    }

    private func talkMs(at time: Duration) -> UInt32? {
        let milliseconds = talkTime(at: time).wire
        return milliseconds > 0 ? milliseconds : nil
    }

    private func ownEnd(_ reason: Call.End.Reason, at time: Duration, text: String = "") -> LegEnd {
        LegEnd(
            reason: Scalar("CALL_END_REASON_" + reason.rawValue), by: Scalar(invitation.direction.side),
            text: text.nonEmpty, talkMs: talkMs(at: time))
    }

    /// A leg ends only after its invitation, so that both sides agree on whether the call was answered.
    private func endAfterInvitation(_ new: LegEnd, at now: Duration) {
        if answeredAt == nil {
            earlyEnd = earlyEnd ?? new
        } else if end == nil {
            setEnd(new, at: now)
        }
    }

    private func setEnd(_ new: LegEnd, at now: Duration) {
        end = new
        endedAt = now
        needsReport = true
        if grace == nil { isSettled = true }  // No node knows the leg.
        if isSettled { waitUntil = nil }
    }
}
