import Combine
import Ringfleet
import WebRTC

/// The microphone, the camera and the other side's video of one call.
///
/// `CallMedia(call)` is all that a call needs for its media. It captures nothing while an incoming call rings, and
/// stays alive until the call is ending. With CallKit, a ``WebRTCEngine`` creates it.
@MainActor
public final class CallMedia: ObservableObject {
    /// With CallKit, use `CallKitPhone.setMuted` instead, so that the call screen shows the change.
    @Published public var isMuted = false {
        didSet { microphone.isEnabled = !isMuted }
    }
    /// It begins as true in a video call. Turning it on in an audio call adds video to the call.
    public var isCameraOn: Bool {
        get { cameraChoice ?? call.isVideo }
        set {
            cameraChoice = newValue
            updateCamera()
        }
    }
    @Published public var usesFrontCamera = true {
        didSet { updateCamera() }
    }
    /// Nil while the camera does not run.
    @Published public private(set) var localVideo: RTCVideoTrack?
    /// It is replaced when the other side restarts or moves. In a group it is the first of ``memberVideos``.
    @Published public private(set) var remoteVideo: RTCVideoTrack?
    /// The videos of the members who send one, by user.
    @Published public private(set) var memberVideos: [String: RTCVideoTrack] = [:]
    /// Is called if the connection to one member of a group has failed. The default prints the error.
    public var onMemberError: (@MainActor (String, any Error) -> Void)?

    /// Nil until the app chooses. A ringing video call becomes an audio call if the user takes it with an audio call.
    @Published private var cameraChoice: Bool?
    private let call: Call
    private let microphone: RTCAudioTrack
    private var camera: Camera?
    private var connections: [String: Connection] = [:]
    private let onError: (@MainActor (any Error) -> Void)?

    /// - Parameters:
    ///   - call: A call in any state, which has no media yet.
    ///   - ice: The app's own servers, which replace the node's.
    ///   - onError: Is called if the negotiation has failed. The default prints the error and hangs up. In a group,
    ///     ``onMemberError`` is called instead.
    @discardableResult
    public init(_ call: Call, ice: IceConfiguration? = nil, onError: (@MainActor (any Error) -> Void)? = nil) {
        self.call = call
        self.onError = onError
        microphone = Connection.factory.audioTrack(withTrackId: "microphone")
        call.connectMembers(
            nodeServers: ice == nil, onError: { self.fail($0, $1) },
            makeConnection: { try self.makeConnection(to: $0, ice: ice) })
        Task {
            for await _ in call.updates { updateCamera() }
        }
    }

    private func fail(_ user: String, _ error: any Error) {
        let isGroup = call.groupID != nil
        if isGroup, let onMemberError { return onMemberError(user, error) }
        if !isGroup, let onError { return onError(error) }
        print("ringfleet: the WebRTC negotiation has failed: \(error)")
        if !isGroup { call.hangUp() }
    }

    /// A connection also calls this when it is closed.
    private func show(_ video: RTCVideoTrack?, of user: String) {
        if connections[user]?.isClosed == true { connections[user] = nil }
        memberVideos[user] = video
        remoteVideo = call.members.compactMap { memberVideos[$0.user] }.first
    }

    private func makeConnection(to user: String, ice: IceConfiguration?) throws -> Connection {
        let connection = try Connection { [weak self] in self?.show($0, of: user) }
        if let ice { try connection.setIceConfiguration(ice) }
        connection.send(microphone)
        if let camera { connection.send(camera.track) }
        connections[user] = connection
        return connection
    }

    /// A held call releases the camera, because another call may need it.
    private var mayCapture: Bool {
        let status = call.status
        switch status.state {
        case .sending, .ringing: return status.direction == .outgoing
        case .accepting, .active: return !status.isHeld
        default: return false
        }
    }

    private func updateCamera() {
        guard mayCapture, isCameraOn else {
            if mayCapture { camera?.blankAndStop() } else { camera?.stop() }
            localVideo = nil
            return
        }
        let camera = camera ?? Camera()
        if self.camera == nil {
            for connection in connections.values where !connection.isClosed { connection.send(camera.track) }
        }
        self.camera = camera
        camera.start(usesFrontCamera ? .front : .back)
        localVideo = camera.track
    }
}
