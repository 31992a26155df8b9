/// This device's part in a call: what it reports to its node, and when the call has ended
/// (docs/clients/protocol-calls.md, "Legs"). It reads no clock and sends nothing.
final class Leg {
    /// How long the device waits for the node's view after it has hung up.
    static let hangUpWait = Duration.seconds(1)
    /// The maximum time for which an ended leg without a ticket is reported.
    private static let linger = Duration.seconds(300)
    /// Limits the number of streams, in case new devices of the callee keep appearing.
    private static let maxStreams = 64

    private(set) var id = UInt32.random(in: 1 ... .max)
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
    /// The leg has taken over the call from another leg of its user.
    private(set) var isJoined = false
    private(set) var areBothJoinable = false
    private(set) var peerInputs = Inputs()
    private(set) var quality: QualityMeter?
    private(set) var peerJoins = 0
    private(set) var canAdd = false
    private(set) var room: Call.Room?
    /// Nil in a call of two.
    private(set) var roster: Roster?

    private let scheduler: Scheduler
    private let allowsCallWaiting: Bool
    private let isJoinable: Bool
    private let media: Media
    private var ticket: String?
    private var maxTalk: Duration?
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
    /// How long that node keeps a call with media.
    private var maxAbsence: Duration?
    /// The time since which the leg cannot be sent to a node.
    private var awayAt: Duration?

    init(_ invitation: InvitationRecord, media: Media, of core: Core) {
        self.invitation = invitation
        self.media = media
        allowsCallWaiting = core.phone.allowsCallWaiting
        isJoinable = core.phone.isJoinable
        scheduler = core.scheduler
        if invitation.opensCall { roster = Roster(name: invitation.terms.group) }
    }

    var peerStream: MessageStream? { peerDevice.flatMap { streams[$0] } }
    /// The stream to the device whose accept a caller has confirmed.
    var confirmedStream: MessageStream? { invitation.machine.confirmedDevice.flatMap { streams[$0] } }
    var isPeerHeld: Bool { roster?.isHeldByAll ?? peerInputs.isHeld }
    /// Whether the leg is answered, has no end, and was sent to a node before.
    var goesOn: Bool { answeredAt != nil && end == nil && grace != nil }

    var maySendEarlyOffer: Bool {
        guard invitation.direction == .outgoing, roster == nil else { return false }
        return invitation.state == .sending || invitation.state == .ringing
    }

    /// The users whose media the app has reported as connected.
    private var heard: [String] { roster?.heardUsers ?? (media.state == .connected ? [invitation.peer] : []) }

    /// The end, once the app may see it.
    var finalEnd: LegEnd? { waitUntil == nil ? end : nil }

    /// When the call reaches its time limit.
    var endsAt: Duration? {
        guard let answeredAt, let maxTalk else { return nil }
        return answeredAt + maxTalk
    }

    /// Until when a device without a connection has a node or media, and when it gives up, if nothing changes.
    private var absence: (lastContact: Duration, lostAt: Duration)? {
        guard let awayAt, let grace else { return nil }
        guard let maxAbsence, media.hasConnected else { return (awayAt, awayAt + grace * 2) }
        let contact = media.state == .connected ? awayAt + maxAbsence : max(awayAt, media.since)
        return (contact, min(contact + grace, awayAt + maxAbsence))
    }

    /// Continues the leg with which `Joins` has asked for the call. The node needs no new frame.
    func takeSeat(as id: UInt32, answeredAt: Duration, on node: Welcome?) {
        if let view = invitation.roster { apply(view, at: answeredAt) }
        self.id = id
        self.answeredAt = answeredAt
        invitationID = invitation.id
        isJoined = true
        isBusy = !allowsCallWaiting
        (grace, maxAbsence) = (node?.callGrace, node?.maxAbsence)
    }

    func talkTime(at now: Duration) -> Duration {
        if let end { return .milliseconds(end.talkMs ?? 0) }
        return answeredAt.map { max(now - $0, .zero) } ?? .zero
    }

    var peerState: Call.PeerState? {
        if let roster { return roster.peerState }
        if let peerStream { return peerStream.isConnected ? .connected : .reconnecting }
        return isPeerUnsupported ? .unsupported : nil
    }

    /// Until when the leg waits for the node to settle its end.
    var settleDeadline: Duration? {
        end != nil && answeredAt != nil && !isSettled ? endedAt + (grace ?? .zero) : nil
    }

    /// Follows the invitation, and applies the time limits that have passed. Returns the next deadline.
    func advance(to now: Duration) -> Duration? {
        followInvitation(at: now)
        if end == nil {
            guard let answeredAt else { return nil }
            followQuality(at: now)
            let mediaDue = media.advance(to: now, answeredAt: answeredAt)
            let timeIsUpAt = endsAt.map { $0 + Self.hangUpWait }  // Usually the node ends the call first.
            if let timeIsUpAt, timeIsUpAt <= min(now, absence?.lostAt ?? now) {
                let reason = Scalar("CALL_END_REASON_HUNG_UP")
                setEnd(LegEnd(reason: reason, talkMs: maxTalk?.wire, timeLimit: true), at: now)
            } else if let absence, absence.lostAt <= now {
                setEnd(ownEnd(.lost, at: absence.lastContact), at: now)
            } else {
                return [mediaDue, timeIsUpAt, absence?.lostAt].compactMap { $0 }.min()
            }
        }
        if let time = waitUntil, time <= now { waitUntil = nil }
        // The record of a call with a ticket needs this end even after a long outage.
        let linger = ticket == nil ? Self.linger : max(Self.linger, maxAbsence ?? .zero)
        if now >= endedAt + linger { isSettled = true }
        return waitUntil ?? (isSettled ? nil : endedAt + linger)
    }

    /// Returns the frame that must be sent to the connected node now, if any.
    func takeFrame(for node: Welcome?, at now: Duration) -> LegFrame? {
        guard let node, needsReport, !invitationID.isEmpty, !isSettled else { return nil }
        needsReport = false
        noteSent(to: node)
        return frame(end: end, at: now)
    }

    /// Notes that this node has the leg.
    func noteSent(to node: Welcome) {
        (grace, maxAbsence) = (node.callGrace, node.maxAbsence)
        awayAt = nil
    }

    /// Returns the frame that precedes a Logout. It leaves a joinable call, whose seat would otherwise wait for a new
    /// leg. In another call it brings the summary of the media.
    func logoutFrame(at now: Duration) -> LegFrame? {
        guard answeredAt != nil, end == nil else { return nil }
        if isJoinable { return frame(end: ownEnd(.loggedOut, at: now), at: now) }
        return media.hasConnected ? frame(end: nil, at: now) : nil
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
        let samePaths = view.samePaths ?? false
        if let next = view.roster, view.end == nil, end == nil { apply(next, samePaths: samePaths, at: now) }
        if roster == nil { applyPeers(of: view, samePaths: samePaths) }
        guard let viewEnd = view.end else { return applyTerms(of: view) }
        if waitUntil != nil { end?.talkMs = viewEnd.talkMs }  // Both sides get the same time.
        waitUntil = nil
        isSettled = view.settled ?? false
        endAfterInvitation(viewEnd, at: now)
    }

    private func applyPeers(of view: LegView, samePaths: Bool) {
        let listed = Set((view.peers ?? []).map { $0.device ?? "" })
        for device in streams.keys where !listed.contains(device) { streams[device]?.setConnected(false) }
        for peer in view.peers ?? [] {
            let (device, legID) = (peer.device ?? "", peer.legId ?? 0)
            if peer.joined == true, answeredAt != nil, end == nil, view.end == nil, peerStream?.legID != legID {
                peerDevice = device
                if !streams.isEmpty { peerJoins += 1 }
                streams = [:]
            }
            if invitation.direction == .incoming || isJoined { peerDevice = peerDevice ?? device.nonEmpty }
            guard peerDevice ?? device == device, streams[device] != nil || streams.count < Self.maxStreams else {
                continue
            }
            // If the other app is restarted while the call rings, it has a new leg, which needs all messages again.
            if streams[device]?.legID != legID { streams[device] = MessageStream(legID: legID) }
            streams[device]?.setConnected(peer.connected ?? false, samePaths: samePaths)
            if device == peerDevice { peerInputs = peer.inputs }
        }
    }

    private func apply(_ view: RosterView, samePaths: Bool = false, at now: Duration) {
        let group = roster ?? Roster()
        if roster == nil, let pair = invitation.call?.pair {
            if answeredAt == nil { pair.close() } else { seatPeer(in: group, with: pair) }
        }
        roster = group
        group.apply(view, samePaths: samePaths, on: scheduler)
        guard media.state == .connected, !group.hearsAnybody else { return }
        media.report(isConnected: false, at: now)
        if answeredAt != nil { needsReport = true }
    }

    /// Makes the other user of the invitation the first member.
    private func seatPeer(in group: Roster, with link: Link) {
        let seat = Roster.Seat(invitation.member(.connected, inputs: peerInputs))
        link.stream = peerStream
        seat.link = link
        seat.leads = invitation.direction == .incoming
        seat.isHeard = media.state == .connected
        group.seats = [seat]
    }

    func reportMedia(isConnected: Bool, from user: String, at now: Duration) {
        guard let roster, !roster.seats.isEmpty else {
            if user == invitation.peer { media.report(isConnected: isConnected, at: now) }
            return
        }
        guard let seat = roster[user], seat.member.isInCall else { return }
        if seat.isHeard != isConnected && answeredAt != nil { needsReport = true }
        seat.isHeard = isConnected
        media.report(isConnected: roster.hearsAnybody, at: now)
    }

    func report(_ stats: Call.Stats, from user: String) {
        guard heard.contains(user) else { return }
        var stats = stats
        // A decoder also makes up sound when the sender pauses on purpose.
        let sender = roster?[user]?.member.inputs ?? peerInputs
        if media.inputs.isHeld || sender.isHeld || sender.isMuted { stats.concealed = 0 }
        quality?.add(stats, from: user)
    }

    /// The node learns each change of the quality's reason.
    private func followQuality(at now: Duration) {
        let before = quality?.reason
        quality = quality ?? QualityMeter(at: now)
        quality?.update(heard: heard, microphone: media.inputs.microphone, silence: media.silence, at: now)
        if quality?.reason != before { needsReport = true }
    }

    func endUnanswered(at now: Duration) {
        waitUntil = nil
        setEnd(ownEnd(.notAccepted, at: now), at: now)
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
        if end == nil { setEnd(ownEnd(.loggedOut, at: min(now, absence?.lastContact ?? now)), at: now) }
    }

    func frame(end: LegEnd?, at now: Duration) -> LegFrame {
        var frame = LegFrame(
            invitationId: invitationID, legId: id, side: invitation.direction.side, peer: invitation.peer,
            peerDevice: peerDevice, peerSeen: (peerStream != nil).ifSet, answered: (answeredAt != nil).ifSet,
            busy: isBusy.ifSet, talkMs: talkMs(at: now), end: end, group: roster?.frame)
        frame.takesEarlyOffer = (invitation.direction == .incoming && invitation.outcome == nil).ifSet
        guard let answeredAt else { return frame }
        frame.keepsTicket = true
        frame.ticket = ticket
        frame.media = media.wire
        if media.state == .stopped { frame.mediaUntilMs = max(media.since - answeredAt, .zero).wire }
        let inputs = media.sentInputs
        frame.hold = inputs.isHeld.ifSet
        frame.muted = inputs.isMuted.ifSet
        frame.cameraOff = inputs.isCameraOff.ifSet
        frame.microphone = inputs.microphone.wire
        frame.microphoneSilence = inputs.silence?.wire
        frame.quality = quality?.frame(until: self.end == nil ? now : endedAt)
        guard isJoinable else { return frame }
        frame.joinable = true
        frame.video = invitation.appearance.isVideo.ifSet
        frame.channelId = invitation.channelID.nonEmpty
        return frame
    }

    private func applyTerms(of view: LegView) {
        guard end == nil else { return }
        ticket = view.ticket?.nonEmpty ?? ticket
        maxTalk = Duration(wire: view.maxTalkMs)
        areBothJoinable = view.joinable ?? false
        canAdd = view.canAdd ?? false
        if let next = view.room { room = Call.Room(url: next.url ?? "", token: next.token ?? "") }
    }

    private func followInvitation(at now: Duration) {
        guard answeredAt == nil, end == nil else { return }
        if roster == nil, let view = invitation.roster { apply(view, at: now) }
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
        guard outcome.isAccepted else { return endUnanswered(at: now) }
        answeredAt = now
        needsReport = true
        if invitation.direction == .outgoing { peerDevice = invitation.machine.confirmedDevice }
        streams = streams.filter { $0.key == peerDevice }
        if let roster, roster.id == nil { seatPeer(in: roster, with: Link(on: scheduler)) }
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
