/// A STUN or TURN server. Neither its description nor a `dump` shows the credential.
public struct IceServer: Sendable, Hashable, CustomStringConvertible, CustomReflectable {
    public let urls: [String]
    public let username: String?
    public let credential: String?

    public init(urls: [String], username: String? = nil, credential: String? = nil) {
        self.urls = urls
        self.username = username
        self.credential = credential
    }

    public var description: String { "IceServer(\(urls.joined(separator: ", ")))" }
    public var customMirror: Mirror { Mirror(self, children: ["urls": urls]) }
}

/// The servers with which two devices find a path for their media.
public struct IceConfiguration: Sendable, Hashable {
    public let servers: [IceServer]
    /// The media must pass a TURN server, which hides the users' IP addresses from each other.
    public let relayOnly: Bool

    public init(servers: [IceServer], relayOnly: Bool = false) {
        self.servers = servers
        self.relayOnly = relayOnly
    }
}

/// The content of an Ice frame, which is used for half of its credential's lifetime.
struct DatedIce {
    let configuration: IceConfiguration
    let renewAt: Duration

    init(_ frame: QueryAnswer, at time: Duration) {
        let servers = (frame.servers ?? []).map {
            IceServer(urls: $0.urls ?? [], username: $0.username?.nonEmpty, credential: $0.credential?.nonEmpty)
        }
        configuration = IceConfiguration(servers: servers, relayOnly: frame.relayOnly ?? false)
        renewAt = time + .milliseconds(frame.ttlMs ?? 0) / 2
    }
}

extension Call {
    /// Returns the node's STUN and TURN servers, with a short-lived credential. The list is empty if the node has none.
    /// The call keeps the result for half of the credential's lifetime, so ask again before each ICE restart.
    ///
    /// The back end can demand the relay for one call, so this also waits until the node has described the call.
    ///
    /// - Throws: ``RingfleetError`` without a session, or if no node answers within 30 seconds.
    public func iceConfiguration() async throws -> IceConfiguration {
        let configuration = try await nodeConfiguration()
        guard try await mustUseRelay() else { return configuration }
        return IceConfiguration(servers: configuration.servers, relayOnly: true)
    }

    /// Waits until the node has described the call, and returns whether the back end has demanded the relay for it.
    func mustUseRelay() async throws -> Bool {
        try await core.read { record.described }.get()
        return core.read { record.mustUseRelay }
    }

    private func nodeConfiguration() async throws -> IceConfiguration {
        // The servers of a ring arrive before the view that describes the call.
        if core.read({ core.session.welcome?.iceWithRings == true }) { _ = try await mustUseRelay() }
        let now = core.scheduler.clock.now
        let kept = core.run {
            record.ice = [record.ice, core.session.iceOfRing].compactMap { $0 }.first { now < $0.renewAt }
            return record.ice
        }
        if let kept { return kept.configuration }
        let ice = DatedIce(try await core.run { core.queries.ask(Query(kind: .queryIce)) }.get(), at: now)
        core.run { record.ice = ice }
        return ice.configuration
    }
}
