/// A WebRTC connection with its tracks, for ``Call/connect(nodeServers:onError:makeConnection:)``. The module
/// RingfleetWebRTC implements it. At most one of the async methods runs at a time, apart from ``statsEntries()``.
@MainActor
public protocol PeerConnection: AnyObject, Sendable {
    /// All events since the connection was made. It has one reader.
    var events: AsyncStream<PeerConnectionEvent> { get }

    /// Whether `connect` may call ``makeOffer()`` while the own call rings, and ``makeAnswer(to:)`` as soon as the user
    /// has accepted, so that the first word arrives sooner (docs/apps/video.md, "Early offers"). The offer must then
    /// have no candidates. By default it is false, and both methods are called only when the call is active.
    var allowsEarlyNegotiation: Bool { get }

    /// A configuration without servers only demands the relay. The connection then keeps the servers that it has.
    func setIceConfiguration(_ configuration: IceConfiguration) throws

    /// Creates an offer, sets it as the local description, and returns its SDP.
    func makeOffer() async throws -> String

    /// Sets the remote offer. Then creates an answer, sets it as the local description, and returns its SDP.
    func makeAnswer(to offer: String) async throws -> String

    func setAnswer(_ answer: String) async throws

    func add(_ candidate: IceCandidate) async throws

    /// Makes the next offer restart ICE, and causes ``PeerConnectionEvent/negotiationNeeded``.
    func restartIce()

    /// Stops or resumes sending for a hold, and leaves the user's mute unchanged. It is repeated after each
    /// negotiation, because there may be new senders.
    func setPaused(_ isPaused: Bool)

    /// Waits until ``setPaused(_:)`` has taken effect, and returns whether all senders are paused. An answer is sent
    /// before the call is active only if they are. By default it returns false.
    func areSendersPaused() async -> Bool

    /// Returns the result of WebRTC's `getStats`, from which `connect` derives the call's quality. It is called every
    /// 2 seconds while the connection is connected. By default there are no statistics.
    func statsEntries() async -> [WebRTCStatsEntry]

    func close()
}

extension PeerConnection {
    public var allowsEarlyNegotiation: Bool { false }

    public func areSendersPaused() async -> Bool { false }

    public func statsEntries() async -> [WebRTCStatsEntry] { [] }
}

public enum PeerConnectionEvent: Sendable {
    case negotiationNeeded
    case candidate(IceCandidate)
    /// The values of WebRTC's `connectionState`.
    case connecting, connected, disconnected, failed
}

/// WebRTC's `RTCIceCandidateInit`.
public struct IceCandidate: Sendable, Hashable, Codable {
    public let candidate: String
    public let sdpMid: String?
    public let sdpMLineIndex: Int32?

    public init(candidate: String, sdpMid: String?, sdpMLineIndex: Int32?) {
        self.candidate = candidate
        self.sdpMid = sdpMid
        self.sdpMLineIndex = sdpMLineIndex
    }
}
