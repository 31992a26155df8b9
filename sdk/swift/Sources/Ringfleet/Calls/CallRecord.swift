import Foundation

/// One call on this device: its invitations with their legs, and its messages. ``Call`` is its public handle.
final class CallRecord {
    private static let maxEndText = 256

    let key: UUID
    let answered = Promise<Outcome>()
    let ended = Promise<Call.End>()
    /// Resolves when `mustUseRelay` is known. The back end decides that for each member of a team.
    let described = Attempt<Void>()
    let updates = Broadcast<Call.Status>()
    let inbox = Mailbox()
    /// The link of the call of two. When the call becomes a group, it continues as the link to that member.
    private(set) var pair: Link
    private(set) lazy var membership = Membership(of: self, core: core)
    private(set) lazy var earlyOffer = EarlyOffer(of: self, core: core)
    var ice: DatedIce?
    let media: Media
    /// The number of crossing calls that this call may still join. While it is positive, the call does not end with its
    /// invitations.
    var pendingJoins = 0
    /// The legs that decide the outcome.
    private(set) var legs: [Leg]
    /// The legs that are still reported. After this call has joined a crossing call, that includes the legs of its
    /// canceled invitations.
    private(set) var openLegs: [Leg]
    /// The leg of the user who has accepted. Until a user accepts, it is the first leg.
    private(set) var main: Leg
    /// What the user has dialed, once the node has said that it is an address.
    private(set) var address: String?
    /// What the app was last told.
    private(set) var status: Call.Status
    /// After a hang-up, new invitations wait for the end of this call until this time, because its users are still
    /// busy.
    private(set) var hangUpDeadline: Duration?

    private unowned let core: Core
    private var divertsSignals = false
    private(set) var hasHungUp = false
    private var isDescribed = false
    private var outcome: Outcome?
    /// The time limit that `status` has as a date.
    private var publishedLimit: Duration?

    init(_ first: InvitationRecord, others: [InvitationRecord] = [], core: Core) {
        self.core = core
        key = first.key
        let media = Media()
        self.media = media
        legs = ([first] + others).map { Leg($0, media: media, of: core) }
        openLegs = legs
        main = legs[0]
        pair = Link(first.direction, on: core.scheduler)
        status = Call.Status(id: key, first.status, state: first.direction == .outgoing ? .sending : .ringing)
        for leg in legs { leg.invitation.call = self }
    }

    private var now: Duration { core.scheduler.now }

    var isEngaged: Bool { status.state == .accepting || status.state == .active }

    /// Whether the next tick makes the call engaged.
    var isAboutToEngage: Bool {
        guard !isEngaged, !hasHungUp, outcome == nil else { return false }
        return legs.contains { $0.invitation.state == .accepting || $0.invitation.state == .accepted }
    }

    /// Whether it has ended, and neither a leg nor an add needs it any more.
    var isOver: Bool { status.end != nil && openLegs.isEmpty && !membership.isAdding }

    /// Whether the call waits for the node to acknowledge a message or a hang-up.
    var isWaiting: Bool {
        guard main.end == nil else { return main.settleDeadline.map { now < $0 } ?? false }
        return links.contains { stream(of: $0)?.repeatAt != nil }
    }

    /// The leg whose invitation has the accept that this device has confirmed.
    var confirmedLeg: Leg? { legs.first { $0.invitation.machine.confirmedDevice != nil } }

    /// The address, while the app sees it instead of the users who ring for it.
    var shownAddress: String? { main.invitation.direction == .outgoing && main.answeredAt == nil ? address : nil }

    var mustUseRelay: Bool { legs.contains(where: \.invitation.isRelayOnly) }

    var links: [Link] { main.roster?.links ?? [pair] }

    /// While a team rings, its link leads to all its members, and so to no single user.
    func links(to user: String) -> [Link] {
        let peer = outcome != nil || legs.count == 1 ? main.invitation.peer : nil
        return links.filter { ($0.user ?? peer) == user }
    }

    private func stream(of link: Link) -> MessageStream? {
        link.user == nil ? main.peerStream : link.stream
    }

    // MARK: What the app does

    /// A receiver whose outbox is full misses the text. That is an error only if no outbox has room.
    func send(_ value: String, over receivers: [Link]) throws -> Promise<Bool> {
        let text = try core.limits.check(value)
        guard !hasHungUp, status.end == nil, let first = receivers.first else { return Promise(false) }
        let backlog = { (link: Link) in link.outbox.backlog(of: self.stream(of: link)) }
        let free = receivers.filter { text.fits(behind: backlog($0)) }
        try core.limits.admit(text, behind: backlog(free.first ?? first), copies: free.count)
        let delivery = Link.Delivery()
        delivery.isMissed = free.count < receivers.count
        for link in free { link.append(text, for: delivery) }
        return delivery.promise
    }

    func reportMedia(isConnected: Bool, from user: String?) {
        changeMedia { _ in main.reportMedia(isConnected: isConnected, from: user ?? main.invitation.peer, at: now) }
    }

    func hangUp(text: String) {
        if hasHungUp || status.end != nil { return }
        hasHungUp = true
        if isEngaged { hangUpDeadline = now + Leg.hangUpWait }
        let text = Check.repaired(text, maxBytes: Self.maxEndText)
        membership.leave()
        for leg in membership.ringsOn ? [main] : legs {
            leg.hangUp(text: text, at: now)
            switch leg.invitation.direction {
            case .outgoing: core.invitations.cancel(leg.invitation)
            case .incoming: core.invitations.reply(to: leg.invitation, accept: false, response: text)
            }
        }
    }

    /// Continues the call with an invitation of the other user instead of its own, and accepts that invitation.
    func join(_ invitation: InvitationRecord) {
        guard !hasHungUp, outcome == nil, main.invitation.direction == .outgoing, invitation.isRingingHere else {
            return
        }
        main = Leg(invitation, media: media, of: core)
        legs = [main]
        openLegs.append(main)
        invitation.call = self
        pair.outbox.keepThrough = 0
        core.invitations.reply(to: invitation, accept: true)
    }

    /// Continues the call with the team that rings for its callee, which is an address.
    func redirect(to team: [InvitationRecord]) {
        address = main.invitation.peer
        legs = team.map { Leg($0, media: media, of: core) }
        main = legs[0]
        openLegs += legs
        for invitation in team { invitation.call = self }
    }

    func changeMedia(_ change: (Media) -> Void) {
        if hasHungUp || status.end != nil { return }
        let before = (media.state, media.sentInputs)
        change(media)
        if main.answeredAt != nil && before != (media.state, media.sentInputs) { main.needsReport = true }
    }

    // MARK: Messages

    /// Keeps the messages for `connect` out of the app's inbox. Returns false if that is already so.
    func divertSignals() -> Bool {
        guard !divertsSignals else { return false }
        divertsSignals = true
        let signals = inbox.split { Call.isSignal($0.text) }
        for link in links {
            link.signals = signals.split { link.user == nil || link.user == $0.sender }
            if outcome != nil { link.signals.keepOnly(streamID: stream(of: link)?.id) }
        }
        return true
    }

    /// A leg that replaces the other side gets no earlier text, because it would not understand the middle of a
    /// negotiation.
    func receive(_ view: LegView, on leg: Leg) {
        let before = leg.peerJoins
        leg.apply(view, at: now)
        guard leg.peerJoins != before else { return }
        pair.close()
        pair = Link(on: core.scheduler)
    }

    func receive(_ message: CallMessage, on leg: Leg) {
        // After the answer, other members of a team may still ring for a moment.
        guard outcome == nil ? leg.end == nil : leg === main else { return }
        if let sdp = message.earlyOffer?.nonEmpty { earlyOffer.receive(sdp, from: message.peerLegId, on: leg) }
        let sender = message.peer?.nonEmpty ?? leg.invitation.peer
        changeStreams(of: leg) { link, stream in
            guard stream.legID == message.peerLegId, sender == link.user ?? leg.invitation.peer else { return }
            stream.acknowledge(Int(clamping: message.ack ?? 0), in: &link.outbox, at: now)
            link.resolveDeliveries(through: stream.acknowledged, as: true)
            guard let first = message.seq, first > 0 else { return }
            var isNext = false
            for (number, value) in zip(Int64(first)..., [message.text ?? ""] + (message.moreTexts ?? [])) {
                let text = Text(value)
                let mailbox = divertsSignals && Call.isSignal(value) ? link.signals : inbox
                isNext = leg.end == nil && number - 1 == stream.received && mailbox.hasRoom(for: text)
                guard isNext else { continue }
                stream.received = UInt32(clamping: number)
                mailbox.add(text, from: sender, streamID: stream.id, on: core.scheduler)
                if mailbox !== inbox { earlyOffer.note(signal: text, from: stream.legID, on: leg) }
            }
            if isNext && message.ackMayWait == true {
                stream.delayAck(at: now)
            } else {
                sendAck(of: &stream, over: link, on: leg)
            }
        }
    }

    /// Sends the frame of a leg. The acknowledgements that wait come before an end, because the node drops them later.
    func report(_ frame: LegFrame, of leg: Leg) {
        if frame.end != nil { sendWaitingAcks(on: leg) }
        core.session.send(.leg, frame)
    }

    func sendWaitingAcks(on leg: Leg) {
        changeStreams(of: leg) { link, stream in
            if stream.ackAt != nil { sendAck(of: &stream, over: link, on: leg) }
        }
    }

    private func sendAck(of stream: inout MessageStream, over link: Link, on leg: Leg) {
        let receipt = CallMessage(
            invitationId: leg.invitation.id, peerLegId: stream.legID, ack: stream.takeAck(), peer: link.user)
        core.session.send(.callMessage, receipt)
    }

    private func sendMessages(on leg: Leg) {
        // From its confirm on, a caller sends nothing to the other ringing devices, even in a team.
        let isRestricted = outcome == nil && leg.roster == nil && confirmedLeg != nil
        let confirmedID = leg.confirmedStream?.legID
        changeStreams(of: leg) { link, stream in
            if !isRestricted || stream.legID == confirmedID { sendTexts(of: &stream, over: link, on: leg) }
            if core.scheduler.isDue(stream.ackAt) { sendAck(of: &stream, over: link, on: leg) }
        }
    }

    private func sendTexts(of stream: inout MessageStream, over link: Link, on leg: Leg) {
        for due in stream.takeDue(from: link.outbox, at: now, limits: core.limits) {
            let ack = stream.takeAck()
            let moreTexts = due.texts.count > 1 ? Array(due.texts.dropFirst()) : nil
            let message = CallMessage(
                invitationId: leg.invitation.id, peerLegId: stream.legID, seq: UInt32(clamping: due.number),
                ack: ack > 0 ? ack : nil, text: due.texts.first, moreTexts: moreTexts, peer: link.user,
                ackMayWait: due.ackMayWait.ifSet)
            core.session.send(.callMessage, message)
        }
        if let time = stream.repeatAt { core.scheduler.wake(at: time) }
    }

    private func changeStreams(of leg: Leg, _ change: (Link, inout MessageStream) -> Void) {
        for (device, var stream) in leg.streams where leg.roster == nil {
            change(pair, &stream)
            leg.streams[device] = stream
        }
        for link in leg.roster?.links ?? [] {
            guard var stream = link.stream else { continue }
            change(link, &stream)
            link.stream = stream
        }
    }

    // MARK: Ticks

    /// Returns whether the app's view of the call has changed.
    func tick() -> Bool {
        let isOnline = core.session.welcome != nil
        for leg in openLegs {
            if let next = leg.advance(to: now) { core.scheduler.wake(at: next) }
            if let frame = leg.takeFrame(for: core.session.welcome, at: now) { report(frame, of: leg) }
        }
        openLegs.removeAll { $0.end != nil && $0.isSettled }
        if outcome == nil { decideOutcome() }
        for leg in outcome == nil ? legs : [main] where isOnline && leg.end == nil { sendMessages(on: leg) }
        if core.scheduler.isDue(hangUpDeadline) { hangUpDeadline = nil }
        if let deadline = main.settleDeadline, now < deadline { core.scheduler.wake(at: deadline) }
        resolveDescribed()
        let hasChanged = status.end == nil && publish()
        membership.tick()
        earlyOffer.tick()
        return hasChanged
    }

    private func resolveDescribed() {
        guard !isDescribed else { return }
        isDescribed = outcome != nil || legs.allSatisfy(\.invitation.isDescribed)
        if isDescribed { described.resolve(.success(()), on: core.scheduler) }
    }

    private func decideOutcome() {
        let taken = legs.first { $0.answeredAt != nil }
        main = taken ?? legs.first { $0.invitation.state == .accepting } ?? legs[0]
        if let taken, taken.roster != nil {
            outcome = taken.invitation.outcome
            // The other invitations of an open call continue as adds.
            for leg in legs where leg !== taken && leg.end == nil { leg.endUnanswered(at: now) }
        } else if let taken {
            outcome = taken.invitation.outcome
            if taken.invitation.direction == .outgoing { pair.outbox.keepThrough = pair.outbox.lastNumber }
            for mailbox in [inbox, pair.signals] { mailbox.keepOnly(streamID: taken.peerStream?.id) }
        } else if pendingJoins == 0 && legs.allSatisfy({ $0.end != nil }) {
            outcome = legs.max { $0.endedAt < $1.endedAt }?.invitation.outcome
        }
    }

    private func state(hasEnded: Bool) -> Call.State {
        if hasEnded { return .ended }
        if hasHungUp { return .ending }
        if outcome != nil { return .active }
        let states = legs.map(\.invitation.state)
        if states.contains(.accepting) { return .accepting }
        if states.contains(.ringing) { return .ringing }
        if states.contains(.sending) { return .sending }
        return pendingJoins > 0 ? status.state : .ending
    }

    private func addDetails(to new: inout Call.Status) {
        let live = legs.map(\.invitation).filter { $0.outcome == nil }
        new.isCalleeOffline = new.state == .sending && live.allSatisfy(\.isCalleeOffline)
        new.peer = shownAddress ?? new.peer
        new.address = address
        new.isRefusedAsBusy = main.invitation.isRefusedAsBusy
        new.media = media.state
        new.isHeld = media.inputs.isHeld
        new.isMuted = media.inputs.isMuted
        new.isCameraOff = media.inputs.isCameraOff
        new.microphone = media.inputs.microphone
        new.microphoneSilence = media.silence
        new.qualityReason = main.quality?.reason
        new.isPeerHeld = main.isPeerHeld
        new.isJoinable = main.areBothJoinable
        new.isJoined = main.isJoined
        new.peerJoins = main.peerJoins
        new.canAdd = main.canAdd && new.state == .active
        new.groupID = main.roster?.id
        new.isOpen = main.roster?.isOpen ?? false
        new.room = main.room
        new.endsAt = status.endsAt
        guard main.endsAt != publishedLimit else { return }  // The date must not change with each tick.
        publishedLimit = main.endsAt
        new.endsAt = main.endsAt.map { core.scheduler.clock.date.addingTimeInterval(($0 - now) / Duration.seconds(1)) }
    }

    private func publish() -> Bool {
        let scheduler = core.scheduler
        let end = outcome.flatMap { outcome in
            main.finalEnd.map { Call.End($0, outcome: outcome, direction: main.invitation.direction) }
        }
        var new = Call.Status(
            id: key, main.invitation.status, state: state(hasEnded: end != nil), peerState: status.peerState,
            outcome: outcome, end: end)
        addDetails(to: &new)
        if main.answeredAt != nil, main.end == nil, core.session.welcome != nil {
            new.peerState = main.peerState ?? new.peerState
        }
        new.members = membership.members(for: new)
        if end != nil { for link in links { link.close() } }
        if new.peerState == .unsupported { pair.resolveDeliveries(through: .max, as: false) }
        guard new != status else { return false }
        status = new
        updates.send(new, isLast: end != nil, on: scheduler)
        if let outcome { answered.resolve(outcome, on: scheduler) }
        if let end {
            hangUpDeadline = nil
            membership.cancelInvitations()
            inbox.close(on: scheduler)
            ended.resolve(end, on: scheduler)
        }
        return true
    }
}

extension Call.End {
    fileprivate init(_ end: LegEnd, outcome: Outcome, direction: Direction) {
        let isCaller = direction == .outgoing
        let by: Party =
            switch outcome {
            case .accepted: end.by?.text == direction.side ? .local : end.by?.name == nil ? .server : .peer
            case .refused: isCaller ? .peer : .local
            case .canceled(let reason): isCaller ? .local : reason.isElsewhere ? .server : .peer
            case .failed: .server
            }
        self.init(
            reason: Reason(rawValue: end.reason?.name ?? ""), by: by,
            text: (outcome.isAccepted ? end.text : outcome.response) ?? "",
            talkTime: outcome.isAccepted ? .milliseconds(end.talkMs ?? 0) : .zero, isMoved: end.moved ?? false,
            isTimeLimit: end.timeLimit ?? false, nobodyCame: end.nobodyCame ?? false, noMedia: end.noMedia ?? false)
    }
}
