import Combine
import Ringfleet
import WebRTC

/// The microphone, the camera and the other side's video of one call.
///
/// `CallMedia(call)` is all that a call needs for its media. It captures nothing while an incoming call rings, and
/// stays alive until the call is ending. With CallKit, a ``WebRTCEngine`` creates it.
@MainActor
public final class CallMedia: ObservableObject {
    /// It follows the call's `isMuted`, and setting it mutes the call.
    @Published public var isMuted = false {
        didSet {
            microphone.track.isEnabled = !isMuted
            if !isFollowing { call.mute(isMuted) }
        }
    }
    /// It begins as true in a video call that was not joined, and follows the call's `isCameraOff`. Turning it on in an
    /// audio call adds video to the call.
    public var isCameraOn: Bool {
        get { call.isCameraOff ? false : call.isVideo || addsVideo }
        set {
            if newValue { addsVideo = true }
            call.setCameraOff(!newValue)
            updateCamera()
        }
    }
    @Published public var usesFrontCamera = true {
        didSet { updateCamera() }
    }
    /// Nil while the camera does not run.
    @Published public private(set) var localVideo: RTCVideoTrack? {
        didSet { updateDisplay() }
    }
    /// It is replaced when the other side restarts or moves. In a group it is the first of ``memberVideos``.
    @Published public private(set) var remoteVideo: RTCVideoTrack?
    /// The videos of the members who send one, by user. A camera that is off and a held call have none.
    @Published public private(set) var memberVideos: [String: RTCVideoTrack] = [:]
    /// Is called if the connection to one member of a group has failed. The default prints the error.
    public var onMemberError: (@MainActor (String, any Error) -> Void)?

    /// The app has turned the camera on, so the call has video even if it is an audio call.
    private var addsVideo = false
    /// A change comes from the call. Writing it back might undo a newer change of another thread.
    private var isFollowing = false
    private var receivedVideos: [String: RemoteVideo] = [:]
    private let call: Call
    private let microphone: Microphone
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
        microphone = Microphone(call)
        followMute()
        if call.isJoined && call.isVideo { call.setCameraOff(true) }
        call.connectMembers(
            nodeServers: ice == nil, onError: { self.fail($0, $1) },
            makeConnection: { try self.makeConnection(to: $0, ice: ice) })
        Task {
            for await _ in call.updates {
                followMute()
                microphone.report()
                updateCamera()
                updateVideos()
            }
        }
    }

    private func followMute() {
        guard isMuted != call.isMuted else { return }
        isFollowing = true
        isMuted = call.isMuted
        isFollowing = false
    }

    private func fail(_ user: String, _ error: any Error) {
        let isGroup = call.groupID != nil
        if isGroup, let onMemberError { return onMemberError(user, error) }
        if !isGroup, let onError { return onError(error) }
        print("ringfleet: the WebRTC negotiation has failed: \(error)")
        if !isGroup { call.hangUp() }
    }

    /// A connection also calls this when it is closed.
    private func show(_ video: RemoteVideo?, of user: String) {
        if connections[user]?.isClosed == true { connections[user] = nil }
        receivedVideos[user] = video
        updateVideos()
    }

    private func updateVideos() {
        var visible: [String: RTCVideoTrack] = [:]
        for member in call.members where !member.isHeld && !call.isHeld {
            guard let video = receivedVideos[member.user] else { continue }
            let isScreen = video.streamID != nil && video.streamID == member.screenStreamID
            if isScreen || !member.isCameraOff { visible[member.user] = video.track }
        }
        memberVideos = visible
        remoteVideo = call.members.compactMap { memberVideos[$0.user] }.first
        updateDisplay()
    }

    private func updateDisplay() {
        let hasVideo = localVideo != nil || remoteVideo != nil
        Display.setShowsVideo(hasVideo && mayCapture, in: call.id)
    }

    private func makeConnection(to user: String, ice: IceConfiguration?) throws -> Connection {
        // An answer starts the audio unit and its microphone, unless the app starts the audio itself. An offer does not.
        let isEarly = call.direction == .outgoing || RTCAudioSession.sharedInstance().useManualAudio
        let connection = try Connection(allowsEarlyNegotiation: isEarly) { [weak self] in self?.show($0, of: user) }
        if let ice { try connection.setIceConfiguration(ice) }
        connection.send(microphone.track)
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
        let camera = camera ?? Camera(call)
        if self.camera == nil {
            for connection in connections.values where !connection.isClosed { connection.send(camera.track) }
        }
        self.camera = camera
        camera.start(usesFrontCamera ? .front : .back)
        localVideo = camera.track
    }
}
