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
    /// It is replaced when the other side restarts or moves.
    @Published public private(set) var remoteVideo: RTCVideoTrack?

    /// Nil until the app chooses. A ringing video call becomes an audio call if the user takes it with an audio call.
    @Published private var cameraChoice: Bool?
    private let call: Call
    private let microphone: RTCAudioTrack
    private var camera: Camera?
    private weak var connection: Connection?

    /// - Parameters:
    ///   - call: A call in any state, which has no media yet.
    ///   - ice: The app's own servers, which replace the node's.
    ///   - onError: Is called if the negotiation has failed. The default prints the error and hangs up.
    @discardableResult
    public init(_ call: Call, ice: IceConfiguration? = nil, onError: (@MainActor (any Error) -> Void)? = nil) {
        self.call = call
        microphone = Connection.factory.audioTrack(withTrackId: "microphone")
        call.connect(nodeServers: ice == nil, onError: onError) { try self.makeConnection(ice: ice) }
        Task {
            for await _ in call.updates { updateCamera() }
        }
    }

    private func makeConnection(ice: IceConfiguration?) throws -> Connection {
        let connection = try Connection { [weak self] in self?.remoteVideo = $0 }
        if let ice { try connection.setIceConfiguration(ice) }
        connection.send(microphone)
        if let camera { connection.send(camera.track) }
        self.connection = connection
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
        if self.camera == nil { connection?.send(camera.track) }
        self.camera = camera
        camera.start(usesFrontCamera ? .front : .back)
        localVideo = camera.track
    }
}
