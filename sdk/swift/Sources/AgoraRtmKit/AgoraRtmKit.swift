import Foundation
import Ringfleet

public typealias AgoraRtmLoginBlock = (AgoraRtmLoginErrorCode) -> Void
public typealias AgoraRtmLogoutBlock = (AgoraRtmLogoutErrorCode) -> Void
public typealias AgoraRtmRenewTokenBlock = (String, AgoraRtmRenewTokenErrorCode) -> Void

/// The login, invitations, online status and peer messages of Agora's RTM SDK 1.x, on ringfleet's nodes.
///
/// This module is ringfleet's own work. It is not made or endorsed by Agora, and does not talk to Agora's servers.
/// Completion handlers and delegates are called on the main queue.
public final class AgoraRtmKit: NSObject, @unchecked Sendable {
    /// The client below this layer, for `suspend`, `resume`, `networkChanged` and push registrations.
    public let client: Client
    public let rtmCallKit: AgoraRtmCallKit?

    let subscriptions: Subscriptions
    private let tokens = Tokens()
    private let weakDelegate = Weak()
    private let messageReader = Locked<Task<Void, Never>?>(nil)
    /// The last state that the delegate has received. Only the main queue uses it.
    private var state = AgoraRtmConnectionState.disconnected

    /// - Parameter appId: The address of a node, such as `wss://ring.example.com`. With an app id of Agora the result
    ///   is nil.
    public convenience init?(appId: String, delegate: (any AgoraRtmDelegate)?) {
        guard let url = URL(string: appId) else { return nil }
        self.init(configuration: Client.Configuration(urls: [url]), delegate: delegate)
    }

    /// Takes several addresses, a device id or a transport. `login` supplies the user and the token.
    public init?(configuration: Client.Configuration, delegate: (any AgoraRtmDelegate)?) {
        let kit = Weak()
        let tell: @Sendable (@escaping (any AgoraRtmDelegate, AgoraRtmKit) -> Void) -> Void = { event in
            onMain {
                if let kit = kit.object as? AgoraRtmKit, let delegate = kit.agoraRtmDelegate { event(delegate, kit) }
            }
        }
        let source = TokenSource(
            fetch: { [tokens] _ in await tokens.current() },
            refused: { [tokens] error in
                let hasExpired = error.code == .tokenExpired || error.cause == "TOKEN_EXPIRED"
                if hasExpired ? tokens.expire() : tokens.markRefused() { tell { $0.rtmKitTokenDidExpire($1) } }
                return true
            },
            expiring: { tell { $0.rtmKitTokenPrivilegeWillExpire($1) } })
        guard let client = try? Client(configuration, tokens: source) else { return nil }
        self.client = client
        rtmCallKit = AgoraRtmCallKit(client: client, kit: kit)
        subscriptions = Subscriptions(client: client) { changes in
            tell { $0.rtmKit($1, peersOnlineStatusChanged: changes) }
        }
        super.init()
        kit.object = self
        agoraRtmDelegate = delegate
        client.observeConnection { change in
            onMain { (kit.object as? AgoraRtmKit)?.connectionChanged(change) }
        }
    }

    deinit {
        messageReader.withLock { $0?.cancel() }
        subscriptions.removeAll()
        tokens.set(nil)
        _ = client.beginLogout()
    }

    /// The delegate is held weakly. Peer messages are confirmed only after the first delegate was set.
    public var agoraRtmDelegate: (any AgoraRtmDelegate)? {
        get { weakDelegate.object as? any AgoraRtmDelegate }
        set {
            weakDelegate.object = newValue
            if newValue != nil { readMessages() }
        }
    }

    public func getRtmCall() -> AgoraRtmCallKit? {
        rtmCallKit
    }

    /// - Parameters:
    ///   - token: A JWT whose subject is the user, or nil for a node in development mode.
    ///   - userId: 1 to 255 characters of printable ASCII.
    ///   - completion: Gets `alreadyLogin` during a session. The kit then checks its connection, because an app that a
    ///     push has woken logs in again.
    public func login(byToken token: String?, user userId: String, completion: AgoraRtmLoginBlock? = nil) {
        let completion = Completion(completion)
        guard (try? Check.user(userId, named: "user")) != nil else { return completion(.invalidArgument) }
        guard !client.isLoggedIn && client.connection != .connecting else {
            client.networkChanged()
            return completion(.alreadyLogin)
        }
        tokens.set(token)
        client.beginLogin(as: userId).observe { completion($0.error.map(AgoraRtmLoginErrorCode.init) ?? .ok) }
    }

    public func logout(completion: AgoraRtmLogoutBlock? = nil) {
        let completion = Completion(completion)
        guard client.connection != .disconnected else { return completion(.notLoggedIn) }
        subscriptions.removeAll()
        client.beginLogout().observe { completion(.ok) }
    }

    public func renewToken(_ token: String, completion: AgoraRtmRenewTokenBlock? = nil) {
        let completion = Completion(
            completion.map { block in { (code: AgoraRtmRenewTokenErrorCode) in block(token, code) } })
        guard client.isLoggedIn else { return completion(.notLoggedIn) }
        guard !token.isEmpty else { return completion(.invalidArgument) }
        client.beginRenewal(token).observe { [tokens, client] result in
            guard let error = result.error else {
                tokens.set(token)
                if client.connection == .reconnecting { client.networkChanged() }
                return completion(.ok)
            }
            let isTooOften = error.retryAfter != nil || error.code == .limitExceeded
            completion(isTooOften ? .tooOften : error.cause == "TOKEN_EXPIRED" ? .tokenExpired : .invalidToken)
        }
    }

    // The kit writes no log and has no parameters. These methods do nothing, and return 0 for success.

    @discardableResult
    public func setLogFile(_ logFile: String) -> Int32 { 0 }

    @discardableResult
    public func setLogFileSize(_ fileSize: Int32) -> Int32 { 0 }

    @discardableResult
    public func setLogFilters(_ filter: AgoraRtmLogFilter) -> Int32 { 0 }

    @discardableResult
    public func setParameters(_ parameters: String) -> Int32 { 0 }

    public static func getSDKVersion() -> String { "ringfleet" }

    private func readMessages() {
        guard messageReader.withLock({ $0 == nil }) else { return }
        let messages = client.messages
        let reader = Task { @MainActor [weak self] in
            for await message in messages {
                guard let self else { return }
                agoraRtmDelegate?.rtmKit(self, messageReceived: .decode(message.text), fromPeer: message.sender)
            }
        }
        messageReader.withLock { other in
            other?.cancel()
            other = reader
        }
    }

    private func connectionChanged(_ change: ConnectionChange) {
        let reason: AgoraRtmConnectionChangeReason
        let old = state
        switch (change.state, change.error) {
        case (.connecting, _):
            (state, reason) = (.connecting, .login)
        case (.connected, _):
            (state, reason) = (.connected, .loginSuccess)
        case (.reconnecting, _), (.suspended, _):
            (state, reason) = (.reconnecting, .interrupted)
        case (.disconnected, nil):
            (state, reason) = (.disconnected, .logout)
        case (.disconnected, let error?) where old == .connecting:
            (state, reason) = (.disconnected, AgoraRtmLoginErrorCode(error) == .timeout ? .loginTimeout : .loginFailure)
        case (.disconnected, let error?):
            let reasons: [RingfleetError.Code: AgoraRtmConnectionChangeReason] = [
                .remoteLogin: .remoteLogin, .unauthorized: .tokenExpired,
            ]
            (state, reason) = (.aborted, reasons[error.code] ?? .bannedByServer)
        }
        if state == .aborted { subscriptions.removeAll() }
        if state != old { agoraRtmDelegate?.rtmKit(self, connectionStateChanged: state, reason: reason) }
    }
}

extension AgoraRtmLoginErrorCode {
    fileprivate init(_ error: RingfleetError) {
        switch error.code {
        case .unauthorized: self = error.cause == "TOKEN_EXPIRED" ? .tokenExpired : .invalidToken
        case .timeout, .unreachable: self = .timeout
        case .badLogin: self = .invalidArgument
        default: self = .rejected
        }
    }
}

extension Result {
    var error: Failure? {
        if case .failure(let error) = self { error } else { nil }
    }
}
