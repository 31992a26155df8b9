import Foundation

/// One call on this device: its invitations with their legs, and its messages. ``Call`` is its public handle.
final class CallRecord {
    private static let maxEndText = 256

    let key: UUID
    let answered = Promise<Outcome>()
    let ended = Promise<Call.End>()
    let updates = Broadcast<Call.Status>()
    let inbox = Mailbox()
    /// The messages for `connect`; nil until the app calls it. Each leg that replaces the other side gets a new
    /// mailbox, so that a message never reaches the connection of another leg.
    private(set) var signals: Mailbox?
    var ice: (configuration: IceConfiguration, renewAt: Duration)?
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
    /// What the app was last told.
    private(set) var status: Call.Status
    /// After a hang-up, new invitations wait for the end of this call until this time, because its users are still
    /// busy.
    private(set) var hangUpDeadline: Duration?

    private unowned let core: Core
    private var outbox: Outbox
    /// The pending results of `send`, the oldest first.
    private var deliveries: [(number: Int, promise: Promise<Bool>)] = []
    private(set) var hasHungUp = false
    private var outcome: Outcome?
    /// The time limit that `status` has as a date.
    private var publishedLimit: Duration?

    init(_ first: InvitationRecord, others: [InvitationRecord] = [], core: Core) {
        self.core = core
        key = first.key
        let media = Media()
        self.media = media
        legs = ([first] + others).map { Leg($0, media: media, of: core.phone) }
        openLegs = legs
        main = legs[0]
        outbox = Outbox(first.direction)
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

    /// Whether it has ended, and none of its legs must be reported any more.
    var isOver: Bool { status.end != nil && openLegs.isEmpty }

    /// Whether the call waits for the node to acknowledge a message or a hang-up.
    var isWaiting: Bool {
        main.end == nil ? main.peerStream?.repeatAt != nil : main.settleDeadline.map { now < $0 } ?? false
    }

    // MARK: What the app does

    func send(_ value: String) throws -> Promise<Bool> {
        let text = try core.limits.check(value)
        if hasHungUp || status.end != nil { return Promise(false) }
        try core.limits.admit(text, behind: outbox.backlog(of: main.peerStream))
        outbox.append(text)
        let promise = Promise<Bool>()
        deliveries.append((outbox.lastNumber, promise))
        return promise
    }

    func hangUp(text: String) {
        if hasHungUp || status.end != nil { return }
        hasHungUp = true
        if isEngaged { hangUpDeadline = now + Leg.hangUpWait }
        let text = Check.repaired(text, maxBytes: Self.maxEndText)
        for leg in legs {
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
        main = Leg(invitation, media: media, of: core.phone)
        legs = [main]
        openLegs.append(main)
        invitation.call = self
        outbox.keepThrough = 0
        core.invitations.reply(to: invitation, accept: true)
    }

    func changeMedia(_ change: (Media) -> Void) {
        if hasHungUp || status.end != nil { return }
        let before = (media.state, media.isHeld)
        change(media)
        let isReported = main.answeredAt != nil && core.session.lastWelcome?.maxAbsence != nil
        if isReported && before != (media.state, media.isHeld) { main.needsReport = true }
    }

    // MARK: Messages

    /// Keeps the messages for `connect` out of the app's inbox. Returns false if that is already so.
    func divertSignals() -> Bool {
        guard signals == nil else { return false }
        signals = inbox.split(where: Call.isSignal)
        if outcome != nil { signals?.keepOnly(legID: main.peerStream?.legID) }
        return true
    }

    /// A leg that replaces the other side gets no earlier text, because it would not understand the middle of a
    /// negotiation.
    func receive(_ view: LegView, on leg: Leg) {
        let before = leg.peerJoins
        leg.apply(view, at: now)
        guard leg.peerJoins != before else { return }
        resolveDeliveries(through: .max, as: false)
        outbox = Outbox(.incoming)
        if signals != nil { signals = Mailbox() }
    }

    func receive(_ message: CallMessage, on leg: Leg) {
        // After the answer, other members of a team may still ring for a moment.
        guard outcome == nil ? leg.end == nil : leg === main,
            let entry = leg.streams.first(where: { $0.value.legID == message.peerLegId })
        else { return }
        var stream = entry.value
        defer { leg.streams[entry.key] = stream }
        stream.acknowledge(Int(clamping: message.ack ?? 0), in: &outbox, at: now)
        resolveDeliveries(through: stream.acknowledged, as: true)
        guard let number = message.seq, number > 0 else { return }
        let text = Text(message.text ?? "")
        let mailbox = signals.flatMap { Call.isSignal(text.value) ? $0 : nil } ?? inbox
        if leg.end == nil && number - 1 == stream.received && mailbox.hasRoom(for: text) {
            stream.received = number
            mailbox.add(text, from: leg.invitation.peer, legID: stream.legID, on: core.scheduler)
        }
        let receipt = CallMessage(invitationId: leg.invitation.id, peerLegId: stream.legID, ack: stream.received)
        core.session.send(.callMessage, receipt)
    }

    private func sendMessages(on leg: Leg) {
        for (device, var stream) in leg.streams {
            for (number, text) in stream.takeDue(from: outbox, at: now, mayTransmit: core.limits.mayTransmit) {
                let message = CallMessage(
                    invitationId: leg.invitation.id, peerLegId: stream.legID, seq: UInt32(clamping: number),
                    text: text.value)
                core.session.send(.callMessage, message)
            }
            if let time = stream.repeatAt { core.scheduler.wake(at: time) }
            leg.streams[device] = stream
        }
    }

    private func resolveDeliveries(through last: Int, as isDelivered: Bool) {
        while let first = deliveries.first, first.number <= last {
            deliveries.removeFirst().promise.resolve(isDelivered, on: core.scheduler)
        }
    }

    // MARK: Ticks

    /// Returns whether the app's view of the call has changed.
    func tick() -> Bool {
        let grace = core.session.welcome?.callGrace
        for leg in openLegs {
            if let next = leg.advance(to: now) { core.scheduler.wake(at: next) }
            if let frame = leg.takeFrame(for: core.session.welcome, at: now) { core.session.send(.leg, frame) }
        }
        openLegs.removeAll { $0.end != nil && $0.isSettled }
        if outcome == nil { decideOutcome() }
        for leg in outcome == nil ? legs : [main] where grace != nil && leg.end == nil { sendMessages(on: leg) }
        if core.scheduler.isDue(hangUpDeadline) { hangUpDeadline = nil }
        if let deadline = main.settleDeadline, now < deadline { core.scheduler.wake(at: deadline) }
        return status.end == nil && publish()
    }

    private func decideOutcome() {
        let taken = legs.first { $0.answeredAt != nil }
        main = taken ?? legs.first { $0.invitation.state == .accepting } ?? legs[0]
        if let taken {
            outcome = taken.invitation.outcome
            if taken.invitation.direction == .outgoing { outbox.keepThrough = outbox.lastNumber }
            for mailbox in [inbox, signals] { mailbox?.keepOnly(legID: taken.peerStream?.legID) }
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
        new.isRefusedAsBusy = main.invitation.isRefusedAsBusy
        new.media = media.state
        new.isHeld = media.isHeld
        new.isPeerHeld = main.isPeerHeld
        new.isJoinable = main.areBothJoinable
        new.isJoined = main.isJoined
        new.peerJoins = main.peerJoins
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
        if main.answeredAt != nil, main.end == nil, let welcome = core.session.welcome {
            new.peerState = main.peerState(nodeKnowsCalls: welcome.callGrace != nil) ?? new.peerState
        }
        if end != nil || new.peerState == .unsupported { resolveDeliveries(through: .max, as: false) }
        guard new != status else { return false }
        status = new
        updates.send(new, isLast: end != nil, on: scheduler)
        if let outcome { answered.resolve(outcome, on: scheduler) }
        if let end {
            hangUpDeadline = nil
            outbox.discard()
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
            isTimeLimit: end.timeLimit ?? false)
    }
}
