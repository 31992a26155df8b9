import Foundation
import Ringfleet

public typealias AgoraRtmQueryPeersOnlineBlock = ([AgoraRtmPeerOnlineStatus]?, AgoraRtmQueryPeersOnlineErrorCode) ->
    Void
public typealias AgoraRtmSubscriptionRequestBlock = (AgoraRtmPeerSubscriptionStatusErrorCode) -> Void

public final class AgoraRtmPeerOnlineStatus: NSObject, @unchecked Sendable {
    public let peerId: String
    public let isOnline: Bool
    /// Agora's SDK lacks this property and the next. They are false in a subscription, and unless the nodes run with
    /// `--presence-activity`.
    public let isInCall: Bool
    public let hasDoNotDisturb: Bool

    /// `details` is nil for a user whom this user may not ring.
    init(peerId: String, details: PresenceDetails?) {
        self.peerId = peerId
        isOnline = details != nil && details?.isOnline != false
        isInCall = details?.isInCall == true
        hasDoNotDisturb = details?.hasDoNotDisturb == true
        super.init()
    }

    /// It is never `unreachable`.
    public var state: AgoraRtmPeerOnlineState { isOnline ? .online : .offline }
}

extension AgoraRtmKit {
    /// A user whose state the node does not know counts as online, because an invitation may still reach that user.
    public func queryPeersOnlineStatus(_ peerIds: [String], completion: AgoraRtmQueryPeersOnlineBlock? = nil) {
        let completion = Completion(
            completion.map { block in
                { (result: ([AgoraRtmPeerOnlineStatus]?, AgoraRtmQueryPeersOnlineErrorCode)) in
                    block(result.0, result.1)
                }
            })
        Task { [client] in
            do {
                let presence = try await client.presence(peerIds)
                let statuses = peerIds.map { AgoraRtmPeerOnlineStatus(peerId: $0, details: presence[$0]) }
                completion((statuses, .ok))
            } catch {
                let codes: [RingfleetError.Code?: AgoraRtmQueryPeersOnlineErrorCode] = [
                    .notLoggedIn: .notLoggedIn, .invalidArgument: .invalidArgument, .timeout: .timeout,
                    .limitExceeded: .tooOften,
                ]
                completion((nil, codes[(error as? RingfleetError)?.code] ?? .failure))
            }
        }
    }

    /// Subscribes to at most 512 users. The kit polls every 5 seconds, so it misses changes that last less than that.
    public func subscribePeersOnlineStatus(_ peerIds: [String], completion: AgoraRtmSubscriptionRequestBlock? = nil) {
        let completion = Completion(completion)
        guard peerIds.allSatisfy({ (try? Check.user($0, named: "peer")) != nil }), !peerIds.isEmpty else {
            return completion(.AgoraRtmPeerSubscriptionStatusErrorInvalidArgument)
        }
        guard client.isLoggedIn else { return completion(.AgoraRtmPeerSubscriptionStatusErrorNotLoggedIn) }
        guard subscriptions.add(peerIds) else { return completion(.PEER_SUBSCRIPTION_STATUS_ERR_OVERFLOW) }
        completion(.AgoraRtmPeerSubscriptionStatusErrorOk)
    }

    public func unsubscribePeersOnlineStatus(_ peerIds: [String], completion: AgoraRtmSubscriptionRequestBlock? = nil) {
        subscriptions.remove(peerIds)
        Completion(completion)(.AgoraRtmPeerSubscriptionStatusErrorOk)
    }
}

/// Nodes keep no subscriptions, so the kit asks at intervals and reports the changes.
final class Subscriptions: Sendable {
    private struct State {
        var users: Set<String> = []
        var reported: [String: Bool] = [:]
        var poller: Task<Void, Never>?
    }

    private static let maxUsers = 512
    private static let usersPerQuery = 256
    /// A newly subscribed user is queried within one step. Waiting for the step keeps a loop of subscriptions below the
    /// node's rate limit.
    private static let step = Duration.seconds(1)
    private static let stepsPerRound = 5

    private let client: Client
    private let report: @Sendable ([AgoraRtmPeerOnlineStatus]) -> Void
    private let state = Locked(State())

    init(client: Client, report: @escaping @Sendable ([AgoraRtmPeerOnlineStatus]) -> Void) {
        self.client = client
        self.report = report
    }

    /// Returns false, and adds no user, if there would be too many subscriptions.
    func add(_ users: [String]) -> Bool {
        state.withLock { state in
            guard state.users.union(users).count <= Self.maxUsers else { return false }
            state.users.formUnion(users)
            for user in users { state.reported[user] = nil }
            state.poller = state.poller ?? Task { await self.poll() }
            return true
        }
    }

    func remove(_ users: [String]) {
        state.withLock { state in
            state.users.subtract(users)
            for user in users { state.reported[user] = nil }
            if state.users.isEmpty { state.poller.takeValue()?.cancel() }
        }
    }

    func removeAll() {
        remove(state.withLock { Array($0.users) })
    }

    private func poll() async {
        for step in 0... {
            let isRound = step.isMultiple(of: Self.stepsPerRound)
            let users = state.withLock { state in state.users.filter { isRound || state.reported[$0] == nil }.sorted() }
            // A query would wake a suspended client.
            for start in stride(from: 0, to: users.count, by: Self.usersPerQuery) where client.connection == .connected
            {
                await ask(Array(users[start...].prefix(Self.usersPerQuery)))
            }
            guard (try? await Task.sleep(for: Self.step)) != nil else { return }
        }
    }

    /// A query that fails changes nothing, and the next round repeats it.
    private func ask(_ users: [String]) async {
        guard let presence = try? await client.presence(users, withActivity: false) else { return }
        let changes = state.withLock { state in
            users.compactMap { user -> AgoraRtmPeerOnlineStatus? in
                let isUnknown = presence[user] != nil && presence[user]?.isOnline == nil
                guard state.users.contains(user), !isUnknown else { return nil }
                let status = AgoraRtmPeerOnlineStatus(peerId: user, details: presence[user])
                return state.reported.updateValue(status.isOnline, forKey: user) != status.isOnline ? status : nil
            }
        }
        if !changes.isEmpty { report(changes) }
    }
}
