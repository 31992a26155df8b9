/// All invitations of the device. It sends, reports and keeps what docs/clients/protocol.md demands, and leaves every
/// decision about one invitation to its machine. Invitations+Frames.swift handles the node's frames.
final class Invitations: SessionPart {
    /// Protects against a faulty node. The node enforces the limits of a user.
    static let maxLive = 10_000
    static let maxSettled = 256
    private static let maxLoginReports = 1000
    /// How long an unsettled invitation keeps the client active after the invitation has ended. It equals the node's
    /// default grace.
    private static let grace = Duration.seconds(30)
    /// If the client received nothing for this long before it lost its connection, it assumes that the system had
    /// paused the app.
    private static let longAbsence = Duration.seconds(60)

    unowned let session: Session
    let requests: Requests
    var hasListener: () -> Bool = { false }
    /// Whether a new invitation must wait, because its callee may still be busy with this device.
    var holdsSends: () -> Bool = { false }

    /// The invitations that have not ended, the oldest first.
    var live: [InvitationRecord] = []
    /// The live and the ended invitations that have an id.
    var known: [String: InvitationRecord] = [:]
    /// Offers that wait for a listener. They are not reported, because nothing rings yet.
    var keptOffers: [(view: View, arrival: Duration)] = []
    /// The invitations whose reports did not fit into the Login.
    private var unreported: [InvitationRecord] = []
    private var reportAt: Duration?
    private var lastPosition = 0
    /// When a device without a connection gives up its invitations.
    private var forgetAt: Duration?

    init(session: Session) {
        self.session = session
        requests = Requests(session: session)
    }

    var now: Duration { session.scheduler.now }

    // MARK: What the app does

    func invite(
        _ callee: String, _ terms: InvitationTerms, group: GroupRecord? = nil, followsAddress: Bool = false
    ) -> InvitationRecord {
        let record = InvitationRecord(
            .outgoing, peer: callee, content: terms.content, channelID: terms.channelID, now: now)
        record.group = group
        record.appearance.isVideo = terms.isVideo
        record.isSeparate = group?.isOpen == true
        let address = group?.address
        record.terms = Request(
            key: address?.key(of: callee) ?? record.key.hex, callee: callee, content: terms.content.nonEmpty,
            channelId: terms.channelID.nonEmpty, timers: terms.timers, group: address?.group ?? group?.key.hex,
            video: terms.isVideo.ifSet, conference: terms.opensCall ? nil : group?.isOpen.ifSet,
            open: terms.opensCall.ifSet, grant: address?.grant, followsAddress: followsAddress.ifSet)
        let nodeDefault = Duration(wire: session.lastWelcome?.timers?.noResponseMs)
        record.sendDeadline = now + (terms.noResponse ?? nodeDefault ?? .seconds(30))
        live.append(record)
        _ = record.machine.send()
        if !session.isOpen {
            step(record, refusal: RingfleetError(.notLoggedIn, "an invitation needs a login")) { $0.fail(.notLoggedIn) }
        } else if live.count > Self.maxLive {
            step(record) { $0.fail(.limitExceeded) }
        } else {
            requests.add(.send, about: record, record.terms)
            record.publish(on: session.scheduler)
        }
        return record
    }

    /// `superseded` says that another invitation has taken this one's place, so that the call does not count as missed.
    @discardableResult
    func cancel(_ record: InvitationRecord, superseded: Bool = false) -> RingfleetError.Code? {
        guard record.direction == .outgoing else { return .notFound }
        record.isSuperseded = record.isSuperseded || superseded
        let isUnsent = requests.find(.send, about: record)?.mayHaveArrived == false
        return step(record) { isUnsent ? $0.withdraw(.callerCanceled) : $0.cancel() }
    }

    @discardableResult
    func reply(to record: InvitationRecord, accept: Bool, response: String = "") -> RingfleetError.Code? {
        guard record.direction == .incoming else { return .notFound }
        // A refusal replaces an accept that still waits for the offer.
        if record.isExpected && !accept { record.machine.phase = .ringing }
        var output = record.machine.reply(accept: accept)
        if let error = output.error { return error }
        record.machine.response = response
        if record.isExpected {
            output.request = nil
        } else if accept {
            record.deadline = nil  // The node's answer has the deadline of the accept.
        }
        carryOut(output, for: record)
        return nil
    }

    // MARK: Invitations of pushes

    func expect(_ push: Push, id: String, caller: String) -> InvitationRecord {
        let record = InvitationRecord(
            .incoming, id: id, peer: caller, content: push.content ?? "", channelID: push.channelID ?? "", now: now)
        record.appearance = push.appearance
        record.isSeparate = push.isSeparate
        record.interrupts = push.interrupts
        record.machine.phase = .ringing
        record.isExpected = true
        live.append(record)
        carryOut(Machine.Output(), for: record)
        return record
    }

    /// Ends an invitation of which the node has sent no offer.
    func endExpected(_ record: InvitationRecord, as phase: Phase, _ reason: Reason?, code: RingfleetError.Code? = nil) {
        guard record.isExpected else { return }
        record.isExpected = false
        record.machine.phase = phase
        record.machine.code = code
        record.machine.reason = reason
        record.machine.isSettled = true
        carryOut(Machine.Output(), for: record)
    }

    // MARK: Steps of the machines

    @discardableResult
    func step(
        _ record: InvitationRecord, refusal: RingfleetError? = nil, _ step: (inout Machine) -> Machine.Output
    ) -> RingfleetError.Code? {
        let output = step(&record.machine)
        carryOut(output, for: record, refusal: refusal)
        return output.error
    }

    func carryOut(_ output: Machine.Output, for record: InvitationRecord, refusal: RingfleetError? = nil) {
        if output.error != nil { return }
        let machine = record.machine
        if !record.id.isEmpty && known.updateValue(record, forKey: record.id) !== record {
            lastPosition += 1
            record.position = lastPosition
        }
        if output.report != nil && !machine.isSettled {
            // A node that repeats an offer may have lost the time at which it began to ring, or the accept.
            let isRepeatedOffer = machine.direction == .incoming && !machine.phase.isFinal && !output.isEvent
            let needsFullReport = isRepeatedOffer && requests.find(.accept, about: record) == nil
            send(needsFullReport ? record.fullReport(at: now) : output.report)
        }
        if let kind = output.request, requests.find(kind, about: record) == nil {
            let body = Request(
                invitationId: record.id, response: machine.response.nonEmpty,
                answeredElsewhere: record.isSuperseded.ifSet, busy: record.isRefusedAsBusy.ifSet)
            requests.transmit(requests.add(kind, about: record, body))
        }
        if machine.phase.isFinal && record.outcome == nil {
            record.conclude(at: now, refusal: refusal)
            live.removeAll { $0 === record }
            requests.remove { $0.record === record }
            dropOldest()
        }
        record.publish(on: session.scheduler)
    }

    func send(_ report: Report?) {
        if let report { session.send(.word, report) }
    }

    /// Ended invitations are kept so that their reports can be repeated, and so that a late offer does not ring.
    private func dropOldest() {
        guard known.count > live.count + 2 * Self.maxSettled else { return }
        let over = known.values.compactMap { record -> (id: String, end: Duration)? in
            guard let end = record.endedAt, record.machine.isSettled || now > end + .seconds(600) else { return nil }
            return (record.id, end)
        }
        for old in over.sorted(by: { $0.end < $1.end }).dropLast(Self.maxSettled) { known[old.id] = nil }
    }

    // MARK: The session

    var isActive: Bool {
        !live.isEmpty || known.values.contains { !$0.machine.isSettled && now < ($0.endedAt ?? now) + Self.grace }
    }

    var grace: Duration? {
        guard live.contains(where: { !$0.id.isEmpty }) else { return nil }
        return Duration(wire: session.lastWelcome?.timers?.graceMs) ?? Self.grace
    }

    var logoutReadiness: LogoutReadiness {
        if live.contains(where: { $0.machine.confirmedDevice != nil }) { return .undecided }
        let isUnsettled = { (record: InvitationRecord) in
            record.direction == .incoming && record.machine.phase == .accepted && !record.machine.isSettled
        }
        return known.values.contains(where: isUnsettled) ? .unsettled : .ready
    }

    func prepare(_ login: inout Login) {
        guard login.resume == true else { return }
        let unsettled = known.values
            .filter { !$0.machine.isSettled && now <= ($0.endedAt ?? now) + session.linger }
            .sorted { $0.isDecisive == $1.isDecisive ? $0.position < $1.position : $0.isDecisive }
        let fieldNames = 64
        var room = session.maxFrameBytes - login.json.count - fieldNames
        var reports: [Report] = []
        unreported = []
        for record in unsettled {
            guard let report = record.fullReport(at: now) else { continue }
            let size = report.json.count + 1
            if reports.count < Self.maxLoginReports && size <= room {
                reports.append(report)
                room -= size
            } else {
                unreported.append(record)
            }
        }
        login.words = reports.isEmpty ? nil : reports
        login.moreWords = (!unreported.isEmpty).ifSet
    }

    func welcomed(_ welcome: Welcome) {
        forgetAt = nil
        connectionSurvivedSleep()
        sendUnreported(100)
        requests.welcomed()
    }

    func wokeUp() {
        for record in live { record.hasSlept = true }
    }

    func connectionSurvivedSleep() {
        for record in live { record.hasSlept = false }
    }

    /// Ends the invitations that expired during a sleep, so that they neither ring here nor are resent to ring
    /// elsewhere.
    func disconnected(since: Duration) {
        keptOffers = []  // The node offers again what still rings.
        if session.state == .connected { forgetAt = now + session.linger }
        for record in live where !record.isExpected {
            let absence = now - max(session.heardAt, record.beganAt)
            guard record.hasSlept || absence > Self.longAbsence else { continue }
            record.isOverdue = record.sendDeadline.map { $0 <= now } ?? false
            let isOffer = record.direction == .incoming && record.machine.phase == .ringing
            if isOffer, let deadline = record.deadline, deadline <= now {
                step(record) { $0.fail(.expire, .expired) }
            } else if absence > session.linger {
                step(record) { $0.forget() }
            }
        }
    }

    func tick() {
        let scheduler = session.scheduler
        if session.state == .suspended { forgetAt = nil }
        if scheduler.isDue(forgetAt) {
            forgetAt = nil
            for record in live where !record.isExpected { step(record) { $0.forget() } }
        }
        for send in requests.firstSends where send.record.isUnsupported(by: session.welcome) {
            step(send.record, refusal: RingfleetError(callCause: "GROUPS_UNSUPPORTED")) { $0.fail(.forbidden) }
        }
        for send in requests.firstSends where !send.record.machine.isEnding {
            guard scheduler.isDue(send.record.sendDeadline) else { continue }
            send.hasTimedOut = true
            if send.mayHaveArrived { cancel(send.record) } else { step(send.record) { $0.fail(.unavailable) } }
        }
        requests.tick(holdingSends: holdsSends())
        if session.welcome != nil && scheduler.isDue(reportAt) { sendUnreported(50) }
        showKeptOffers()
        // A client in the background disconnects when it is no longer active.
        for record in known.values where !record.machine.isSettled && session.isInBackground {
            if let end = record.endedAt, now < end + Self.grace { scheduler.wake(at: end + Self.grace) }
        }
    }

    private func sendUnreported(_ count: Int) {
        for record in unreported.prefix(count) {
            if let report = record.fullReport(at: now), report.sent == nil { send(report) }
        }
        unreported = Array(unreported.dropFirst(count))
        reportAt = unreported.isEmpty ? nil : now + .seconds(1)
    }

    /// An invitation that only a push has announced ends only with a logout, because it may ring before there is a
    /// session.
    func ended(_ error: RingfleetError, isLogout: Bool) {
        for record in live where isLogout || !record.isExpected {
            record.isExpected = false
            let wasOffer = record.direction == .incoming && record.machine.phase == .ringing
            if record.direction == .outgoing && record.machine.confirmedDevice == nil {
                step(record) { $0.withdraw(isLogout ? .callerLoggedOut : .callerGone) }
            } else {
                step(record) { $0.forget() }
            }
            if wasOffer { known[record.id] = nil }  // It may ring again after another login.
        }
        keptOffers = []
        unreported = []
        forgetAt = nil
    }
}
