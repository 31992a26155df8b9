extension Call {
    /// Negotiates a WebRTC connection over the call, restarts ICE when the path is lost, reports the media, pauses it
    /// while a side holds the call, and closes the connection when the call is ending (docs/apps/video.md).
    ///
    /// Both sides call it once, at any stage of the call. No media is sent before the call is accepted. The
    /// negotiation also waits for that, unless the connection has ``PeerConnection/allowsEarlyNegotiation``.
    ///
    /// An app with the option `groups` uses ``connectMembers(nodeServers:onError:makeConnection:)`` instead. In a group
    /// this method connects no further member, and reports an error with the cause `GROUPS_UNSUPPORTED`.
    ///
    /// - Parameters:
    ///   - nodeServers: Whether the connection gets ``iceConfiguration()``. Pass false if it has servers of its own.
    ///     It then gets a configuration only if the back end demands the relay, and that has no servers.
    ///   - onError: Is called if the negotiation has failed and stops. The default prints the error and hangs up a
    ///     call of two.
    ///   - makeConnection: Makes a connection with its tracks. It is called at once, and again whenever the other side
    ///     has restarted or moved, or a crossing call has made an early offer useless.
    @MainActor
    public func connect(
        nodeServers: Bool = true, onError: (@MainActor (any Error) -> Void)? = nil,
        makeConnection: @escaping @MainActor () throws -> any PeerConnection
    ) {
        let connector = Connector(self, nodeServers: nodeServers, isPairOnly: true) { _ in try makeConnection() }
        if let onError { connector.onError = { onError($1) } }
        connector.start()
    }

    /// Does the same as ``connect(nodeServers:onError:makeConnection:)`` with one connection for each member, in a call
    /// of two and in a group. A connection is closed when its member leaves.
    ///
    /// - Parameters:
    ///   - nodeServers: Whether the connections get ``iceConfiguration()``.
    ///   - onError: Gets the member and the error. A failure in a group affects only that member's connection.
    ///   - makeConnection: Makes the connection to a user. It is called after ``Status/members`` has listed that user,
    ///     and again whenever the user has restarted, moved or come back. In a team or a group it waits for the answer.
    @MainActor
    public func connectMembers(
        nodeServers: Bool = true, onError: (@MainActor (String, any Error) -> Void)? = nil,
        makeConnection: @escaping @MainActor (String) throws -> any PeerConnection
    ) {
        let connector = Connector(self, nodeServers: nodeServers, isPairOnly: false, makeConnection: makeConnection)
        connector.onError = onError
        connector.start()
    }
}
