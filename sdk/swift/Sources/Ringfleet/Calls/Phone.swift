/// All calls and groups of one client, and the rules between calls (docs/clients/protocol-calls.md, "Several calls on
/// one device"): a double tap rings once, and the answer of one call ends the other calls.
final class Phone: SessionPart {
    var allowsCallWaiting = false
    /// The app's options. They are nil if the app has not set them.
    var wantsJoins: Bool?
    var wantsGroups: Bool?
    /// The app's media connects each member, and connects again after a join.
    var handlesGroups = false
    /// The statuses of the calls that have not ended, after each change.
    let changes = Broadcast<[Call.Status]>()

    private unowned let core: Core
    /// Whether the last Login has said that the app knows groups.
    private var hasAnnouncedGroups = false
    /// The calls that have not ended, or whose legs are still reported.
    private var all: [CallRecord] = []
    /// The last incoming calls that are over. A late push must find its call, and not make a new one.
    private var past: [CallRecord] = []
    /// The groups that have live invitations.
    private var groups: [GroupRecord] = []
    private var loginLegs = LoginLegs()

    init(core: Core) {
        self.core = core
    }

    var calls: [CallRecord] { all.filter { $0.status.end == nil } }
    var isEngaged: Bool { all.contains(where: \.isEngaged) }
    var isHangingUp: Bool { all.contains { $0.hangUpDeadline != nil } }
    var isInCall: Bool { isEngaged || isHangingUp }
    var isActive: Bool { all.contains(where: \.isWaiting) }
    var needsConnection: Bool { isActive || !calls.isEmpty }
    var hasMedia: Bool { all.contains { $0.status.state == .active && $0.media.hasConnected } }

    var grace: Duration? { all.contains(where: \.isEngaged) ? core.session.lastWelcome?.callGrace : nil }

    private var legs: [Leg] { all.flatMap(\.openLegs) }

    // MARK: What the app does

    func checkCallee(_ callee: String) throws {
        try Check.user(callee, named: "callee")
        if callee == core.session.user { throw Check.invalid("a user cannot invite itself") }
    }

    /// Returns the users of a list without the caller and without duplicates.
    func callees(of list: [String]) throws -> [String] {
        var seen = Set([core.session.user])
        let callees = list.filter { seen.insert($0).inserted }
        try callees.forEach(checkCallee)
        if callees.isEmpty { throw Check.invalid("a call needs a callee other than the caller") }
        return callees
    }

    /// Invites one callee for a call, which goes on with a team if that callee is an address. If a user of that team
    /// is calling this device, that call is accepted instead.
    func dial(_ callee: String, _ terms: InvitationTerms) -> InvitationRecord {
        let dialed = core.invitations.invite(callee, terms, followsAddress: true)
        dialed.onAddress = { [unowned self, unowned dialed] address in
            guard let call = dialed.call, let users = try? callees(of: address.users) else { return }
            let crosses = { (offer: InvitationRecord) in users.contains(offer.peer) && !offer.isSeparate }
            guard let offer = core.invitations.live.first(where: { $0.isRingingHere && crosses($0) }) else {
                return call.redirect(to: inviteGroup(users, terms, isOpen: false, address: address).members)
            }
            call.hangUp(text: "")
            _ = ring(offer)
            offer.limitVideo(to: terms.isVideo)
            core.invitations.reply(to: offer, accept: true)
        }
        return dialed
    }

    func inviteGroup(
        _ callees: [String], _ terms: InvitationTerms, isOpen: Bool, address: Address? = nil
    ) -> GroupRecord {
        let group = GroupRecord(terms: terms, isOpen: isOpen, address: address)
        for callee in callees { group.invite(callee, with: core.invitations) }
        watch(group)
        return group
    }

    func watch(_ group: GroupRecord) {
        if !groups.contains(where: { $0 === group }) { groups.append(group) }
    }

    /// Returns the call of an incoming invitation, and makes it if there is none.
    func ring(_ invitation: InvitationRecord) -> CallRecord {
        invitation.call ?? add([invitation])
    }

    /// Returns the call with these users. `invite` sends its invitations, unless there is such a call already.
    func call(_ users: Set<String>, video: Bool, isOpen: Bool = false, invite: () -> [InvitationRecord]) -> CallRecord {
        let isFromUsers = { (offer: InvitationRecord) in users.contains(offer.peer) && !offer.isSeparate && !isOpen }
        let existing = calls.first { call in
            guard call.status.outcome == nil, call.status.state != .ending else { return false }
            guard call.main.invitation.opensCall == isOpen else { return false }
            let dialed = call.address.map { [$0] } ?? call.legs.map(\.invitation.peer)
            return call.status.direction == .incoming ? isFromUsers(call.main.invitation) : Set(dialed) == users
        }
        let ringing = core.invitations.live.first { $0.isRingingHere && isFromUsers($0) }
        let call = existing ?? ringing.map(ring) ?? add(invite())
        if call.main.invitation.isRingingHere {
            call.main.invitation.limitVideo(to: video)
            core.invitations.reply(to: call.main.invitation, accept: true)
        }
        return call
    }

    /// The other calls are published first, so that the app never sees two engaged calls.
    private func endAll(except kept: CallRecord) {
        for call in calls where call !== kept && (call.isEngaged || call.status.direction == .outgoing) {
            // An accept that still waits for its offer becomes a refusal, which the user has not chosen.
            if call.main.invitation.isExpected { call.main.invitation.isRefusedAsBusy = true }
            call.hangUp(text: "")
            if call.tick() { changed() }
        }
        core.invitations.live.forEach(core.arrivals.decline)
    }

    private func add(_ invitations: [InvitationRecord]) -> CallRecord {
        let call = CallRecord(invitations[0], others: Array(invitations.dropFirst()), core: core)
        all.append(call)
        changed()
        return call
    }

    private func changed() {
        changes.send(calls.map(\.status), on: core.scheduler)
        core.scheduler.tickAgain()
    }

    // MARK: Joins

    /// Finds a call by the id of its invitation or of its group.
    func activeCall(_ id: String) -> CallRecord? {
        all.first { $0.status.state == .active && [$0.status.invitationID, $0.status.groupID].contains(id) }
    }

    /// Forgets the ended leg of an invitation, so that a new leg can follow. Returns false if it has not ended.
    func releaseLeg(of id: String) -> Bool {
        let earlier = legs.filter { $0.invitation.id == id }
        guard earlier.allSatisfy({ $0.finalEnd != nil }) else { return false }
        for leg in earlier { leg.endSession(at: core.scheduler.now) }
        return true
    }

    /// Adds a call that the node has handed over.
    func addJoined(_ invitation: InvitationRecord, legID: UInt32, talkTime: Duration, inputs: Inputs) -> CallRecord {
        let call = CallRecord(invitation, core: core)
        call.media.inputs = inputs
        call.main.takeSeat(as: legID, answeredAt: core.scheduler.now - talkTime, on: core.session.welcome)
        if !allowsCallWaiting { endAll(except: call) }
        all.append(call)
        if call.tick() { changed() }
        return call
    }

    // MARK: The session

    func receive(_ frame: ServerFrame) {
        guard let id = frame.leg?.invitationId ?? frame.callMessage?.invitationId ?? frame.messageError?.invitationId
        else { return }
        for call in all {
            guard let leg = call.openLegs.first(where: { $0.invitation.id == id }) else { continue }
            if let view = frame.leg { call.receive(view, on: leg) }
            if let message = frame.callMessage { call.receive(message, on: leg) }
            // The stream's timer repeats a message that was rejected, but NOT_FOUND may also mean that the node lacks
            // the leg.
            if RingfleetError.Code(wire: frame.messageError?.error) == .notFound { leg.needsReport = true }
        }
    }

    var allowsGroups: Bool { wantsGroups ?? (handlesGroups && wantsJoins != false) }
    var isJoinable: Bool { allowsGroups || (wantsJoins ?? handlesGroups) }
    var needsNewLogin: Bool { allowsGroups && !hasAnnouncedGroups }
    var isLoginOutdated: Bool { loginLegs.isOutdated }

    func prepare(_ login: inout Login) {
        hasAnnouncedGroups = allowsGroups
        login.groups = allowsGroups.ifSet
        login.inCall = all.contains(where: \.isEngaged).ifSet
        loginLegs.add(legs, to: &login, maxBytes: core.session.maxFrameBytes, at: core.scheduler.now)
    }

    func welcomed(_ welcome: Welcome) {
        loginLegs.welcome(legs, by: welcome)
    }

    func disconnected(since: Duration) {
        for leg in legs { leg.markAway(since: since) }
    }

    func willLogOut() {
        for call in all {
            for leg in call.openLegs {
                call.sendWaitingAcks(on: leg)
                if let frame = leg.logoutFrame(at: core.scheduler.now) { call.report(frame, of: leg) }
            }
        }
    }

    func ended(_ error: RingfleetError, isLogout: Bool) {
        for leg in legs where !leg.invitation.isExpected { leg.endSession(at: core.scheduler.now) }
    }

    func tick() {
        for group in groups { group.tick(core.invitations) }
        groups.removeAll(where: \.isOver)
        for call in all {
            if call.isAboutToEngage && !allowsCallWaiting { endAll(except: call) }
            if call.tick() { changed() }
        }
        past += all.filter { $0.isOver && $0.status.direction == .incoming }
        past.removeFirst(max(past.count - 2 * Invitations.maxSettled, 0))
        all.removeAll(where: \.isOver)
    }
}
