extension Call {
    /// Negotiates a WebRTC connection over the call, restarts ICE when the path is lost, reports the media, pauses it
    /// while a side holds the call, and closes the connection when the call is ending (docs/video.md).
    ///
    /// Both sides call it once, at any stage of the call. Nothing is sent before the call is accepted.
    ///
    /// - Parameters:
    ///   - nodeServers: Whether the connection gets ``iceConfiguration()``. Pass false if it has servers of its own.
    ///   - onError: Is called if the negotiation has failed and stops. The default prints the error and hangs up.
    ///   - makeConnection: Makes a connection with its tracks. It is called at once, and again whenever the other side
    ///     has restarted or moved.
    @MainActor
    public func connect(
        nodeServers: Bool = true, onError: (@MainActor (any Error) -> Void)? = nil,
        makeConnection: @escaping @MainActor () throws -> any PeerConnection
    ) {
        let fail: @MainActor (any Error) -> Void = { error in
            if let onError { return onError(error) }
            print("ringfleet: the WebRTC negotiation has failed: \(error)")
            hangUp()
        }
        guard !isEndingOrEnded else { return }
        guard core.run({ record.divertSignals() }) else {
            return fail(RingfleetError(.invalidArgument, "connect was already called for this call"))
        }
        var signals: Mailbox?
        var negotiation: Negotiation?
        let followPeer: @MainActor () -> Void = {
            guard let current = core.read({ record.signals }), current !== signals else { return }
            signals = current
            negotiation.takeValue()?.close()
            do {
                negotiation = Negotiation(
                    self, try makeConnection(), signals: current, nodeServers: nodeServers, onError: fail)
            } catch {
                fail(error)
            }
        }
        followPeer()
        if nodeServers { Task { _ = try? await iceConfiguration() } }  // This saves a round trip after the accept.
        Task {
            for await _ in updates {
                if isEndingOrEnded { break }
                followPeer()
                negotiation?.followHold()
            }
            negotiation?.close()
        }
    }

    private var isEndingOrEnded: Bool { [.ending, .ended].contains(status.state) }
}
