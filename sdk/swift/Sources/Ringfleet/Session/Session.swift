/// The session of one device: its login, its connections one after the other, and its logout.
final class Session {
    private struct Logout {
        let done = Promise<Void>()
        var deadline: Duration
        var isSent = false
    }

    private static let attemptTime = Duration.seconds(10)
    /// An attempt that is older than this is replaced when the app asks for a reconnect.
    private static let staleAttempt = Duration.seconds(1)
    private static let logoutTime = Duration.seconds(10)
    /// A script's login fails with the first attempt that reaches no node after this time.
    private static let scriptLoginTime = Duration.seconds(15)

    let scheduler: Scheduler
    let transport: any Transport
    let addresses: Addresses
    let tokens: TokenSource
    let device: String
    let connectionChanges = Broadcast<ConnectionChange>()
    var parts: [any SessionPart] = []
    /// A node has refused the last token. This outlasts the session, because the app's cache does, too.
    var wasTokenRefused = false

    private(set) var state = ConnectionState.disconnected
    /// The Welcome of the current connection.
    private(set) var welcome: Welcome?
    /// The last Welcome of this session.
    private(set) var lastWelcome: Welcome?
    /// The servers that have come with the last ring on the current connection.
    private(set) var iceOfRing: DatedIce?
    private(set) var isInBackground = false
    private var requestedUser: String?
    private let name: String?
    private let picture: String?
    /// Only a push has asked for the login that is in progress.
    private var isLoginForPush = false
    /// The login that is in progress continues after a failure.
    private var retriesLogin = true
    private var loginBeganAt = Duration.zero
    /// The message of the last failure that was logged for this login.
    private var loggedFailure: String?
    /// An app waits for its login without a limit. A program that calls `suspend` or `resume` is an app, too.
    private var isApp = Program.isApp
    private var connection: Connection?
    private var liveness = Liveness()
    private var retries = Retries()
    private var pendingLogin: (attempt: Attempt<Void>, user: String?)?
    private var logout: Logout?
    private var missedWelcomes = 0
    /// When the node last said that the Login of this connection waits in its queue.
    private var queuedAt: Duration?
    /// The last Login has said that the client is active.
    private var hasClaimedActive = false
    /// A Hurry was sent on this connection.
    private var hasHurried = false
    /// The device has slept, and the probe that shows whether the connection has survived is unanswered.
    private var isInDoubt = false
    private var lastRequestID = UInt64.random(in: 1..<1 << 52)

    init(_ configuration: Client.Configuration, tokens: TokenSource, scheduler: Scheduler) throws {
        if let user = configuration.user { try Check.user(user, named: "user") }
        try Check.device(configuration.device)
        addresses = try Addresses(configuration.urls)
        transport = configuration.transport
        requestedUser = configuration.user
        device = configuration.device
        name = configuration.name.map { Check.repaired($0, maxBytes: Check.maxName) }
        picture = (configuration.picture?.absoluteString).flatMap { $0.utf8.count <= Check.maxPicture ? $0 : nil }
        self.tokens = tokens
        self.scheduler = scheduler
    }

    /// From the first Welcome on the Login names the user, so that no token can change it.
    var user: String? { lastWelcome?.user?.nonEmpty ?? requestedUser }
    var heardAt: Duration { liveness.heardAt }
    var linger: Duration { Duration(wire: lastWelcome?.timers?.lingerMs) ?? .seconds(300) }
    var maxFrameBytes: Int { Int(clamping: lastWelcome?.maxFrameBytes ?? 131_072) }
    /// Whether the app may send requests.
    var isOpen: Bool { lastWelcome != nil && logout == nil }
    var mayShowOffers: Bool { logout == nil && !isInDoubt }
    var isActive: Bool { logout != nil || parts.contains { $0.isActive } }
    /// Whether the client cannot afford to wait for a socket that does not open.
    var isUrgent: Bool { isActive || parts.contains { $0.grace != nil } }

    /// The app's login is not retried in the background, because it might end a call on the user's other device.
    var isLoginPaused: Bool { awaitsLoginRetry && isInBackground && !isLoginForPush }

    private var awaitsLoginRetry: Bool { retriesLogin && state == .connecting && connection == nil }
    private var isLoginWanted: Bool { !isLoginForPush || parts.contains(where: \.wantsLogin) }
    private var now: Duration { scheduler.now }
    private var logoutReadiness: LogoutReadiness { parts.map(\.logoutReadiness).min() ?? .ready }

    func nextRequestID() -> String {
        lastRequestID += 1
        return String(lastRequestID)
    }

    /// Drops the frame if there is no connection. Each part repeats what it needs after the next Welcome.
    func send(_ kind: FrameKind, _ body: some Encodable) {
        if welcome != nil { connection?.send(kind.encode(body)) }
    }

    // MARK: What the app does

    /// If a logout is in progress, the login begins after it.
    @discardableResult
    func login(as user: String? = nil, retrying: Bool = true) -> Attempt<Void> {
        isLoginForPush = false
        if pendingLogin == nil { retriesLogin = retrying }
        if isLoginPaused { hurryLogin() }
        if let pendingLogin { return pendingLogin.attempt }
        if isOpen {
            reconnect()
            return Attempt(.success(()))
        }
        let attempt = Attempt<Void>()
        pendingLogin = (attempt, user)
        if logout == nil { beginLogin() }
        return attempt
    }

    /// Logs in unless there is a session. The login is given up if the call is over when the socket opens.
    func loginForPush() {
        if isLoginPaused { hurryLogin() }
        guard state == .disconnected else { return }
        login()
        isLoginForPush = true
    }

    func logOut() -> Promise<Void> {
        let error = RingfleetError(.loggedOut, "logout() was called")
        guard lastWelcome != nil else {
            end(error, byApp: true)
            return Promise(())
        }
        pendingLogin.takeValue()?.attempt.resolve(.failure(error), on: scheduler)
        let logout = logout ?? Logout(deadline: now + Self.logoutTime)
        self.logout = logout
        return logout.done
    }

    /// Makes sure that there is a working connection, without the usual waits.
    func reconnect() {
        if awaitsLoginRetry && !isLoginPaused { hurryLogin() }
        guard state == .connected || state == .reconnecting else { return }
        if welcome != nil {
            if !liveness.isProbing { probe() }
        } else if connection.map({ now > $0.beganAt + Self.staleAttempt }) ?? true {
            closeConnection()
            retries.reset()
            connect()
        }
    }

    func setInBackground(_ isInBackground: Bool) {
        self.isInBackground = isInBackground
        isApp = true
        if !isInBackground { reconnect() }
    }

    // MARK: Time

    func wokeUp() {
        for part in parts { part.wokeUp() }
        if welcome != nil {
            isInDoubt = true
            probe()
        } else {
            tellDisconnected()
        }
    }

    func tick() {
        if welcome != nil && logout == nil && parts.contains(where: \.needsNewLogin) { replaceConnection() }
        if welcome == nil, let connection, scheduler.isDue((queuedAt ?? connection.beganAt) + Self.attemptTime) {
            lost(Loss(error: .timeout))
        }
        if !isLoginPaused && scheduler.isDue(retries.nextAt) { connect() }
        connection?.tick()
        for part in parts { part.tick() }
        hurryInQueue()
        tickLogout()
        tickBackground()
        guard welcome != nil else { return }
        switch liveness.tick(isActive: isActive, on: scheduler) {
        case .ping(let number):
            send(.ping, ["number": number])
        case .giveUp(let wasProbe):
            lost(Loss(error: .timeout))
            if wasProbe { reconnect() }
        case nil:
            break
        }
    }

    /// Tells the node if the client has become active since its Login, or if a leg in that Login has changed.
    private func hurryInQueue() {
        guard welcome == nil, queuedAt != nil, !hasHurried else { return }
        let becameActive = !hasClaimedActive && isActive
        guard becameActive || parts.contains(where: \.isLoginOutdated) else { return }
        hasHurried = true
        connection?.send(FrameKind.hurry.encode(Empty()))
    }

    private func tickLogout() {
        guard let pending = logout else { return }
        let isUndecided = logoutReadiness == .undecided
        if !pending.isSent && !isUndecided && welcome != nil {
            logout?.isSent = true
            for part in parts { part.willLogOut() }
            send(.logout, Empty())
        }
        guard scheduler.isDue(pending.deadline) else { return }
        if isUndecided {
            logout?.deadline = now + .seconds(1)
        } else {
            end(RingfleetError(.loggedOut, "logout() was called"))
        }
    }

    private func tickBackground() {
        guard lastWelcome != nil else { return }
        let mayLeave = isInBackground && logout == nil && !parts.contains { $0.needsConnection }
        if mayLeave && state != .suspended {
            closeConnection()
            retries.reset()
            setState(.suspended)
            tellDisconnected()
        } else if !mayLeave && state == .suspended {
            setState(.reconnecting)
            connect()
        }
    }

    private func probe() {
        send(.ping, ["number": liveness.probe(at: now)])
    }

    // MARK: Connections

    private func beginLogin() {
        requestedUser = pendingLogin?.user ?? requestedUser
        (loginBeganAt, loggedFailure) = (now, nil)
        setState(.connecting)
        connect()
    }

    private func hurryLogin() {
        retries.reset()
        connect()
    }

    private func connect() {
        retries.nextAt = nil
        connection = Connection(session: self)
        connection?.start()
        scheduler.tickAgain()
    }

    private func closeConnection() {
        if connection?.isOpen == true && welcome == nil { retries.abandonedLogin(at: now) }
        connection.takeValue()?.close()
        welcome = nil
        iceOfRing = nil
        queuedAt = nil
        hasHurried = false
        isInDoubt = false
        liveness.closed()
    }

    private func tellDisconnected() {
        let since = min(now, liveness.noticedBy)  // It is earlier if the program was not running.
        for part in parts { part.disconnected(since: since) }
    }

    func opened(after time: Duration, token: String?) {
        if state == .connecting && !isLoginWanted {
            setState(.disconnected)  // The app gets no error, because it has not asked for this login.
            return end(RingfleetError(.notLoggedIn, "the call of the push has ended before the login"))
        }
        liveness.opened(after: time)
        tellDisconnected()
        var login = Login(user: user, device: device, token: token, name: name, picture: picture)
        if let lastWelcome {
            login.resume = true
            login.stamp = lastWelcome.stamp?.text
            login.missedWelcomes = missedWelcomes > 0 ? missedWelcomes : nil
            missedWelcomes += 1
        }
        hasClaimedActive = isActive
        login.active = hasClaimedActive.ifSet
        for part in parts { part.prepare(&login) }
        connection?.send(FrameKind.login.encode(login))
    }

    func receive(_ frame: ServerFrame) {
        if let ending = frame.ending {
            let code = Int(clamping: ending.code ?? 0)
            let error = RingfleetError(
                .init(ending: code), ending.message ?? "the node has ended the connection", cause: ending.cause,
                retryAfter: Duration(wire: ending.retryAfterMs))
            return lost(Loss(error: error, ending: (4000..<5000).contains(code) ? code : nil))
        }
        if liveness.heard(frame, at: now) && isInDoubt {
            isInDoubt = false
            for part in parts { part.connectionSurvivedSleep() }
        }
        if frame.queued != nil { queuedAt = now }
        if let welcome = frame.welcome { return receive(welcome) }
        if let ice = frame.ice, ice.requestId?.name == nil { iceOfRing = DatedIce(ice, at: now) }
        for part in parts where welcome != nil { part.receive(frame) }
    }

    private func receive(_ new: Welcome) {
        if let user = lastWelcome?.user, let other = new.user, other != user {
            let message = "the token is for \(other.debugDescription), but this session is of \(user.debugDescription)"
            return end(RingfleetError(.unauthorized, message, cause: "TOKEN_OTHER_USER"))
        }
        lastWelcome = new
        missedWelcomes = 0
        guard welcome == nil else { return }
        welcome = new
        wasTokenRefused = false
        retries.welcomed(at: now)
        liveness.welcomed(new, at: now)
        setState(.connected)
        if logout == nil { pendingLogin.takeValue()?.attempt.resolve(.success(()), on: scheduler) }
        for part in parts { part.welcomed(new) }
    }

    func lost(_ loss: Loss) {
        let wasWelcomed = welcome != nil
        let isFirstLogin = state == .connecting
        closeConnection()
        tellDisconnected()
        if loss.error.code == .tokenExpired || loss.error.code == .unauthorized { wasTokenRefused = true }
        if loss.error.code == .tokenExpired { _ = tokens.refused(loss.error) }
        let mayFetch = isOpen
        // A 401 may come from a proxy's passing fault, or from a cookie that the app is about to renew.
        let sparesCall = loss.isHTTP401 && parts.contains { $0.grace != nil }
        let isSpared = sparesCall || parts.contains(where: \.hasMedia)
        let isFinal = retries.isFinal(loss, wasWelcomed: wasWelcomed, isSpared: isSpared, at: now) { [tokens] in
            mayFetch && (tokens.refused(loss.error) || loss.isHTTP401)
        }
        let hasLoggedOut = wasWelcomed && logout?.isSent == true && logoutReadiness == .ready
        let isRetried = isFirstLogin && retriesLogin && isLoginWanted
        let hasTime = isApp || now < loginBeganAt + Self.scriptLoginTime
        let loginFails = isFirstLogin && loss.ending == nil && !(isRetried && hasTime)
        if isFinal || hasLoggedOut || loginFails { return end(loss.error) }

        logout?.isSent = false
        retries.schedule(after: loss, at: now, notBefore: addresses.freeAt, graces: parts.compactMap(\.grace))
        scheduler.tickAgain()
        // After a shutdown another node usually takes the client at once. If not, the next error is reported.
        let isHandOver = wasWelcomed && loss.error.code == .shutdown && loss.error.retryAfter != nil
        if !isFirstLogin && !isHandOver { setState(.reconnecting, loss.error) }
        if isRetried { reportAttempt(loss.error) }
    }

    /// The log is for a developer who has no listener. It leaves out a failure that only repeats the last one.
    private func reportAttempt(_ error: RingfleetError) {
        if error.message != loggedFailure { Program.warn("the login is being retried: \(error.message)") }
        loggedFailure = error.message
        connectionChanges.send(ConnectionChange(state: state, error: error), on: scheduler)
    }

    /// Resumes the session on a new connection. The app hears of that only if the next attempt fails.
    private func replaceConnection() {
        let error = RingfleetError(.shutdown, "the client replaces its connection", retryAfter: .milliseconds(1))
        lost(Loss(error: error, ending: 4000))
    }

    private func end(_ error: RingfleetError, byApp: Bool = false) {
        let logout = logout.takeValue()
        let byApp = byApp || logout != nil
        closeConnection()
        lastWelcome = nil
        retries = Retries()
        let isLogout = byApp || error.code == .remoteLogin || error.code == .loggedOut
        for part in parts { part.ended(error, isLogout: isLogout) }
        setState(.disconnected, byApp ? nil : error)
        logout?.done.resolve((), on: scheduler)
        if logout == nil {
            pendingLogin.takeValue()?.attempt.resolve(.failure(error), on: scheduler)
        } else if pendingLogin != nil {
            beginLogin()
        }
    }

    private func setState(_ new: ConnectionState, _ error: RingfleetError? = nil) {
        guard new != state else { return }
        state = new
        connectionChanges.send(ConnectionChange(state: new, error: error), on: scheduler)
        scheduler.tickAgain()
    }
}
