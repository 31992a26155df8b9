import Foundation

extension Client {
    // MARK: Availability

    /// Refuses new calls to the user for a time, or until this session ends. Zero ends it. Callers get the response and
    /// ``Reason/calleeBusy``. A ``Call`` makes the user busy by itself.
    public func setBusy(for time: Duration, response: String = "") throws {
        try core.run { core.busy.set(try Countdown(time, response: response, now: core.scheduler.now)) }
    }

    /// Refuses new calls to the user for a time, 49 days at most. Zero ends it. The setting belongs to the user: it
    /// outlasts the session, and any device or the back end may read and change it.
    public func setDoNotDisturb(for time: Duration, response: String = "") async throws {
        let countdown = try Countdown(time, response: response, now: core.scheduler.clock.now)
        try await ask(Query(kind: .doNotDisturb, countdown: countdown, lane: .doNotDisturb))
    }

    /// Returns the user's do-not-disturb, or nil if it is off.
    public func doNotDisturb() async throws -> DoNotDisturb? {
        let answer = try await ask(Query(kind: .doNotDisturb, lane: .doNotDisturb))
        return Duration(wire: answer.remainingMs).map { DoNotDisturb(remaining: $0, response: answer.response ?? "") }
    }

    /// Returns which of up to 256 users are online. A user is missing if the node does not know, or is not allowed to
    /// tell.
    ///
    /// A call does not need this, because it waits for a callee who comes online.
    public func online(_ users: [String]) async throws -> [String: Bool] {
        try await presence(users, withActivity: false).compactMapValues(\.isOnline)
    }

    /// Like ``online(_:)``, and also says who is in a call or has do-not-disturb, unless `withActivity` is false. A user
    /// is missing only if this user may not invite that user.
    public func presence(_ users: [String], withActivity: Bool = true) async throws -> [String: PresenceDetails] {
        for user in users { try Check.user(user, named: "user") }
        let frame = QueryFrame(users: users, withActivity: withActivity ? true : nil)
        let answer = try await ask(Query(kind: .queryPresence, frame: frame, timeout: .seconds(10), isPatient: false))
        var details: [String: PresenceDetails] = [:]
        for (list, isOnline) in [(answer.online, true), (answer.offline, false), (answer.unknown, nil)] {
            for user in list ?? [] {
                let activity = answer.activities?.first { $0.user == user }
                details[user] = PresenceDetails(
                    isOnline: isOnline, isInCall: activity.map { $0.inCall == true },
                    hasDoNotDisturb: activity.map { $0.doNotDisturb == true })
            }
        }
        return details
    }

    // MARK: Ongoing calls

    /// Returns the calls that ``join(_:)`` can take over, from the user's other devices or from an earlier run of the
    /// app, and the open calls.
    public func ongoingCalls() async throws -> [OngoingCall] {
        let calls = try await queryCalls()
        return core.read { calls.filter { $0.ids.allSatisfy { core.phone.activeCall($0) == nil } } }
    }

    private func queryCalls() async throws -> [OngoingCall] {
        let calls = (try await ask(Query(kind: .queryCalls)).calls ?? []).map(OngoingCall.init)
        return core.read { calls.filter { $0.groupID == nil || core.phone.allowsGroups } }
    }

    /// Takes over one of the ``ongoingCalls()``, and returns it as an active call without content. If this client has
    /// the call, it returns that call. `id` may also be the id of a group.
    ///
    /// - Throws: ``RingfleetError`` with the cause `NOT_JOINABLE`, `NO_SUCH_CALL`, `CALL_MOVED`, `SEND_RATE`,
    ///   `CALL_FULL` or `MEMBER_REMOVED`.
    @discardableResult
    public func join(_ id: String) async throws -> Call {
        if let attempt = core.run({ core.joins.existing(id) }) { return try await attempt.get() }
        let listed = try await queryCalls().first { $0.ids.contains(id) }
        let ids = listed?.ids ?? [id]
        return try await core.run { try ids.compactMap(core.joins.existing).first ?? core.joins.begin(listed) }.get()
    }

    // MARK: Past calls

    /// Returns the last calls that the user has not answered on any device, the newest first, at most 100.
    public func missedCalls() async throws -> [MissedCall] {
        let answer = try await ask(Query(kind: .queryMissed, frame: QueryFrame(byUser: true)))
        return (answer.calls ?? []).map { call in
            MissedCall(
                id: call.invitationId ?? "", peer: call.caller ?? "", channelID: call.channelId ?? "",
                reason: call.reason?.name.map(Reason.init), endedAt: call.endDate, isSeen: call.seen ?? false,
                members: call.pastMembers, endedTimeMs: call.endMs,
                appearance: Appearance(name: call.callerName, link: call.callerPicture, video: call.video))
        }
    }

    /// Marks these missed calls and all older missed calls as seen, for all devices of the user.
    ///
    /// - Throws: ``RingfleetError`` with the code `unavailable` if the node keeps no calls.
    public func markMissedCallsSeen(_ calls: [MissedCall]) async throws {
        guard let newest = calls.map(\.endedTimeMs).max() else { return }
        try await ask(Query(kind: .queryMissed, frame: QueryFrame(byUser: true, markSeenMs: String(newest))))
    }

    /// Deletes up to 100 calls from the missed and recent calls, for all devices of the user.
    ///
    /// - Throws: ``RingfleetError`` with the code `unavailable` if the node keeps no calls.
    public func deleteCalls(_ ids: [String]) async throws {
        guard !ids.isEmpty else { return }
        try await ask(Query(kind: .queryMissed, frame: QueryFrame(deleteIds: ids)))
    }

    /// Like ``deleteCalls(_:)``, for all calls up to a time. Pass the `endedAt` of the newest call that you show.
    public func clearCallLog(until: Date) async throws {
        guard until.timeIntervalSince1970 > 0 else { return }
        let ms = UInt64((min(until, .distantFuture).timeIntervalSince1970 * 1000).rounded())
        try await ask(Query(kind: .queryMissed, frame: QueryFrame(clearUntilMs: String(ms))))
    }

    /// Returns a page of the calls from and to the user, on all devices. It needs nodes that keep a history.
    public func recentCalls(next: String? = nil) async throws -> RecentCalls {
        let answer = try await ask(Query(kind: .queryHistory, frame: QueryFrame(pageToken: next)))
        let calls = (answer.calls ?? []).map { call in
            PastCall(
                id: call.invitationId ?? "", direction: Direction(side: call.side), peer: call.peer ?? "",
                channelID: call.channelId ?? "", group: call.group?.nonEmpty, isAccepted: call.accepted ?? false,
                isMissed: call.missed ?? false, reason: call.reason?.name.map(Reason.init), endedAt: call.endDate,
                talkTime: .milliseconds(call.talkMs ?? 0), members: call.pastMembers,
                appearance: Appearance(name: call.peerName, link: call.peerPicture, video: call.video))
        }
        return RecentCalls(calls: calls, next: answer.nextPageToken?.nonEmpty)
    }

    // MARK: Messages without a call

    /// The texts that users send with ``sendMessage(_:to:)``. Each text goes to one reader. The client takes texts from
    /// the first use of this property on, and keeps up to 512 that are unread.
    public var messages: AsyncStream<Message> {
        core.run {
            let inbox = core.peerMessages.inbox ?? Mailbox()
            core.peerMessages.inbox = inbox
            return inbox.stream
        }
    }

    /// Sends a text to the connected devices of a user. The nodes need `--peer-messages`.
    ///
    /// - Returns: True when a device has the text, and false if the user is offline. The text is not stored.
    /// - Throws: ``RingfleetError`` in all other cases, for example after 10 seconds without a confirmation.
    @discardableResult
    public func sendMessage(_ text: String, to user: String) async throws -> Bool {
        try await beginMessage(text, to: user).get()
    }

    // MARK: Push

    /// The apps that a device may register for. Empty without a session, and if the nodes send no pushes.
    public var pushApps: [PushApp] {
        let apps = core.read { core.session.lastWelcome?.pushApps ?? [] }
        return apps.map { PushApp(name: $0.name ?? "", provider: $0.provider ?? "") }
    }

    /// Lets the nodes wake this device for the user's calls. Call it after each login, and when the token changes. The
    /// registration outlasts the logout. It waits 30 seconds for a connection and for the nodes' database.
    public func registerPush(_ registration: PushRegistration) async throws {
        let frame = QueryFrame(app: registration.app, token: registration.token, sandbox: registration.sandbox.ifSet)
        try await ask(Query(kind: .registerPush, frame: frame, lane: .push))
        core.run { core.ownsPushRegistration = true }
    }

    /// Removes one registration of the user, or without an argument all that were made under this ``device``. When the
    /// user signs out, wait for it before ``logout()``.
    ///
    /// - Throws: ``RingfleetError`` with the code `invalidArgument` if there is no token, ``device`` is random, and
    ///   this client has registered nothing. The registration of an earlier start then has another device id.
    public func unregisterPush(_ registration: PushRegistration? = nil) async throws {
        let frame = QueryFrame(app: registration?.app, token: registration?.token.nonEmpty)
        try await ask(Query(kind: .unregisterPush, frame: frame, lane: .push))
        if frame.token != nil || core.read({ core.ownsPushRegistration }) { return }
        throw RingfleetError(
            .invalidArgument,
            "unregisterPush cannot find a registration from an earlier start of the app, because the device id is "
                + "random: pass the registration, or give the client a stored device id")
    }

    @discardableResult
    private func ask(_ query: Query) async throws -> QueryAnswer {
        try await core.run { core.queries.ask(query) }.get()
    }
}
