import Foundation

/// One device of one user.
///
/// ```swift
/// let client = try Client(url: url, token: { try await api.ringToken() })
/// Task { for await call in client.incomingCalls { show(call) } }
/// try await client.login()
/// let call = try client.call("bob", channelID: "room-7")
/// if await call.answered.isAccepted { join(call.channelID) }
/// ```
///
/// A client may be used from any thread, and none of its methods blocks. It does nothing before ``login()``. From then
/// on it reconnects by itself, and stays alive until ``logout()`` or until the node ends the session.
///
/// The methods throw ``RingfleetError``. Those that wait also throw `CancellationError`, and the request then goes on.
public final class Client: Sendable {
    public typealias TokenProvider = @Sendable () async throws -> String

    public struct Configuration: Sendable {
        /// The addresses of the nodes or of their load balancer, such as `wss://ring.example.com`.
        public var urls: [URL]
        /// Needed without a token. With a token it must be the token's subject.
        public var user: String?
        /// The id of this device. The default is random. An app that gets pushes should store it, so that it is the
        /// same device after each start. Two clients must not use the same id at a time.
        public var device = "swift-" + UUID().hex { didSet { hasRandomDevice = false } }
        /// Fetches a token that your server has signed for the user. It is called for each login, when a token expires
        /// soon, and when a node has refused one. Leave it out for a node in development mode.
        public var token: TokenProvider?
        /// Is called instead of ``token`` after a node has refused a token, until a node accepts a token. Set it if
        /// ``token`` has a cache.
        public var freshToken: TokenProvider?
        /// The name that the other side of a call sees. Only a node in development mode uses it and ``picture``.
        /// Other nodes take both from the token.
        public var name: String?
        public var picture: URL?
        /// Lets calls ring while the user is in a call. Without it the user is busy from the accept to the end, and
        /// the answer of one call ends the other calls.
        public var callWaiting = false
        /// Lets calls outlive a restart of the app and move between devices (docs/apps/long-calls.md). Set it only if
        /// the app handles ``Call/Status/peerJoins``. With nil it is on if ``MediaEngine/handlesGroups`` is true.
        public var joinable: Bool?
        /// Lets calls have more than two users and be transferred (docs/apps/groups.md). It includes ``joinable``.
        /// With nil it is on if ``MediaEngine/handlesGroups`` is true, unless ``joinable`` is false.
        public var groups: Bool?
        public var transport: any Transport = SystemTransport()
        public var clock: any SessionClock = SystemClock()
        private(set) var hasRandomDevice = true

        public init(urls: [URL]) {
            self.urls = urls
        }
    }

    let core: Core

    package init(_ configuration: Configuration, tokens: TokenSource) throws {
        core = try Core(configuration, tokens: tokens)
    }

    public convenience init(_ configuration: Configuration) throws {
        var tokens = TokenSource(fetch: nil, refused: { _ in false })
        if let token = configuration.token ?? configuration.freshToken {
            let fresh = configuration.freshToken ?? token
            tokens = TokenSource(fetch: { try await $0 ? fresh() : token() }, refused: { _ in true })
        }
        try self.init(configuration, tokens: tokens)
    }

    /// ``Configuration`` describes the arguments.
    public convenience init(url: URL, user: String? = nil, device: String? = nil, token: TokenProvider? = nil) throws {
        var configuration = Configuration(urls: [url])
        configuration.user = user
        if let device { configuration.device = device }
        configuration.token = token
        try self.init(configuration)
    }

    // MARK: The session

    /// The user's id. From the login on, it is the id that the node has confirmed.
    public var user: String? { core.read { core.session.user } }

    public var device: String { core.session.device }

    public var connection: ConnectionState { core.read { core.session.state } }

    /// Each later change of ``connection``.
    public var connectionChanges: AsyncStream<ConnectionChange> {
        core.read { core.session.connectionChanges.stream() }
    }

    /// Logs in, and tries again while no node can be reached or the token function fails. ``connectionChanges`` reports
    /// each failure with the state `connecting`, and the log gets each new cause. The attempts pause while the app is
    /// in the background. During a session it does the same as ``networkChanged()``.
    ///
    /// An app waits until the login succeeds. A program without an app bundle tries for at least 15 seconds. When an
    /// attempt fails after that time, its error is thrown, so that a script with a wrong URL ends. A login that a node
    /// rejects for good throws at once.
    public func login() async throws {
        try await core.run { core.session.login() }.get()
    }

    /// Does the same as ``login()`` without waiting.
    package func beginLogin() {
        core.run { _ = core.session.login() }
    }

    /// Turns on the options `groups` and `joinable`, unless the app has set them.
    package func handleGroups() {
        core.run { core.phone.handlesGroups = true }
    }

    /// Ends the session and its calls. Push registrations stay.
    public func logout() async {
        await beginLogout().value
    }

    /// Checks the connection now, and replaces it if it is dead. It ends no call, and does nothing without a session.
    public func networkChanged() {
        core.run { core.session.reconnect() }
    }

    /// Says that the app is in the background. The client then closes its connection whenever no call or request needs
    /// it, so that the nodes send a push at once instead of writing to an app that does not run.
    public func suspend() {
        core.run { core.session.setInBackground(true) }
    }

    /// Says that the app is in the foreground again. The client reconnects at once.
    public func resume() {
        core.run { core.session.setInBackground(false) }
    }

    // MARK: Calls

    /// The calls that have not ended, the oldest first.
    public var calls: [Call] { core.read { core.phone.calls.map { Call(core, $0) } } }

    /// Yields the statuses of ``calls`` at once, and after each change. A slow reader gets only the latest list.
    package var callChanges: AsyncStream<[Call.Status]> {
        core.read { core.phone.changes.stream(startingWith: [core.phone.calls.map(\.status)], limit: 1) }
    }

    /// Yields the calls that ring now, and then each new call. While nobody reads this stream or
    /// ``incomingInvitations``, calls
    /// wait for a reader, and callers are not told that it rings.
    public var incomingCalls: AsyncStream<Call> {
        core.run {
            core.arrivals.calls.stream(startingWith: core.arrivals.ringing.map { Call(core, core.phone.ring($0)) })
        }
    }

    /// The calls that are refused without ringing from now on.
    public var turnedAway: AsyncStream<TurnedAway> { core.read { core.arrivals.turnedAway.stream() } }

    /// Calls a user. It throws only for invalid arguments: every other failure is the call's outcome.
    ///
    /// If a call to that user is not answered yet, it returns that call. If a call of that user rings here, it accepts
    /// and returns that call.
    ///
    /// - Parameters:
    ///   - callee: The user's id.
    ///   - content: A text for the callee, of at most 8,192 bytes of UTF-8.
    ///   - channelID: The name of the media channel, of at most 64 bytes of UTF-8. The node does not interpret it.
    ///   - expire: How long it may ring, from 1 to 600 seconds. The node's default is 60.
    ///   - noResponse: The time for a device of the callee to show it, from 1 to 600 seconds. The node's default is 30.
    public func call(
        _ callee: String, content: String = "", channelID: String = "", expire: Duration? = nil,
        noResponse: Duration? = nil
    ) throws -> Call {
        try call(callee, video: false, content: content, channelID: channelID, expire: expire, noResponse: noResponse)
    }

    /// Does the same as the method without `video`, and tells the other side whether this is a video call.
    public func call(
        _ callee: String, video: Bool, content: String = "", channelID: String = "", expire: Duration? = nil,
        noResponse: Duration? = nil
    ) throws -> Call {
        let terms = try InvitationTerms(
            isVideo: video, content: content, channelID: channelID, expire: expire, noResponse: noResponse)
        return try core.run {
            try core.phone.checkCallee(callee)
            return Call(core, core.phone.call([callee], video: video) { [core.phone.dial(callee, terms)] })
        }
    }

    /// Calls a team, whose first member to accept takes the call. Duplicates and the client's own user are left out.
    public func call(
        _ team: [String], content: String = "", channelID: String = "", expire: Duration? = nil,
        noResponse: Duration? = nil
    ) throws -> Call {
        try call(team, video: false, content: content, channelID: channelID, expire: expire, noResponse: noResponse)
    }

    /// Does the same as the method without `video`, and tells the other side whether this is a video call.
    public func call(
        _ team: [String], video: Bool, content: String = "", channelID: String = "", expire: Duration? = nil,
        noResponse: Duration? = nil
    ) throws -> Call {
        let terms = try InvitationTerms(
            isVideo: video, content: content, channelID: channelID, expire: expire, noResponse: noResponse)
        return try core.run {
            let callees = try core.phone.callees(of: team)
            let call = core.phone.call(Set(callees), video: video) {
                core.phone.inviteGroup(callees, terms, isOpen: false).members
            }
            return Call(core, call)
        }
    }

    /// Returns the call that a push announces, at once. It can be accepted and hung up before there is a connection.
    ///
    /// The client tells the caller that it rings, and ends the call if it is already over. It reconnects at once.
    /// Without a session it logs in if that logs no other device out, or when the user accepts.
    /// ``incomingCalls`` has each call once, whether its push or the connection was first.
    ///
    /// - Throws: ``RingfleetError`` if the push is not a ring.
    @discardableResult
    public func expect(_ push: Push) throws -> Call {
        try core.run { Call(core, core.phone.ring(try core.pushes.expect(push))) }
    }

    // MARK: Invitations without calls

    /// The invitations that have not ended, the oldest first.
    public var invitations: [Invitation] {
        core.read {
            core.invitations.live.filter { $0.isAnnounced || !$0.isRingingHere }.map { Invitation(core, $0) }
        }
    }

    /// The same as ``incomingCalls``, for an app that uses only invitations.
    public var incomingInvitations: AsyncStream<Invitation> {
        core.run { core.arrivals.invitations.stream(startingWith: core.arrivals.ringing.map { Invitation(core, $0) }) }
    }

    /// Invites a user. The arguments and the errors are the same as for a call.
    public func invite(
        _ callee: String, content: String = "", channelID: String = "", expire: Duration? = nil,
        noResponse: Duration? = nil
    ) throws -> Invitation {
        try invite(callee, video: false, content: content, channelID: channelID, expire: expire, noResponse: noResponse)
    }

    /// Does the same as the method without `video`, and tells the other side whether this is a video call.
    public func invite(
        _ callee: String, video: Bool, content: String = "", channelID: String = "", expire: Duration? = nil,
        noResponse: Duration? = nil
    ) throws -> Invitation {
        let terms = try InvitationTerms(
            isVideo: video, content: content, channelID: channelID, expire: expire, noResponse: noResponse)
        return try core.run {
            try core.phone.checkCallee(callee)
            return Invitation(core, core.invitations.invite(callee, terms))
        }
    }

    /// Invites several users. At most one accept counts, and the other invitations end as canceled with
    /// ``Reason/answeredElsewhere``. With `open` all may join.
    public func inviteGroup(
        _ callees: [String], open: Bool = false, content: String = "", channelID: String = "", expire: Duration? = nil,
        noResponse: Duration? = nil
    ) throws -> GroupInvitation {
        try inviteGroup(
            callees, open: open, video: false, content: content, channelID: channelID, expire: expire,
            noResponse: noResponse)
    }

    /// Does the same as the method without `video`, and tells the other side whether this is a video call.
    public func inviteGroup(
        _ callees: [String], open: Bool = false, video: Bool, content: String = "", channelID: String = "",
        expire: Duration? = nil, noResponse: Duration? = nil
    ) throws -> GroupInvitation {
        let terms = try InvitationTerms(
            isVideo: video, content: content, channelID: channelID, expire: expire, noResponse: noResponse)
        return try core.run {
            let group = core.phone.inviteGroup(try core.phone.callees(of: callees), terms, isOpen: open)
            return GroupInvitation(core: core, record: group)
        }
    }

    /// While the stream is read, two users who invite each other at the same time get one accepted invitation. A
    /// ``Call`` does that by itself.
    ///
    /// The invitation of the user whose id sorts first goes on. The other user's client cancels its own invitation,
    /// accepts the incoming one, and yields both.
    public func joinCrossing() -> AsyncStream<Crossing> {
        core.run { core.arrivals.joined.stream() }
    }
}
