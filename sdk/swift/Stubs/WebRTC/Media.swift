import AVFoundation
import Foundation
import UIKit

public protocol RTCSSLCertificateVerifier: NSObjectProtocol {
    func verify(_ derCertificate: Data) -> Bool
}

public final class RTCPeerConnectionFactory {
    public init(encoderFactory: RTCDefaultVideoEncoderFactory?, decoderFactory: RTCDefaultVideoDecoderFactory?) {}

    public func audioTrack(withTrackId id: String) -> RTCAudioTrack { RTCAudioTrack() }
    public func videoSource() -> RTCVideoSource { RTCVideoSource() }
    public func videoTrack(with source: RTCVideoSource, trackId: String) -> RTCVideoTrack { RTCVideoTrack() }

    public func peerConnection(
        with configuration: RTCConfiguration, constraints: RTCMediaConstraints,
        certificateVerifier: any RTCSSLCertificateVerifier, delegate: (any RTCPeerConnectionDelegate)?
    ) -> RTCPeerConnection? {
        let connection = RTCPeerConnection(configuration, delegate: delegate)
        connection.certificateVerifier = certificateVerifier
        return connection.setConfiguration(configuration) ? connection : nil
    }
}

public class RTCMediaStreamTrack {
    public var kind: String { self is RTCVideoTrack ? "video" : "audio" }
    public var isEnabled = true { didSet { Backend.updateMicrophones() } }
}

public final class RTCAudioTrack: RTCMediaStreamTrack {}

public final class RTCVideoTrack: RTCMediaStreamTrack {
    public func add(_ renderer: RTCMTLVideoView) {}
    public func remove(_ renderer: RTCMTLVideoView) {}
}

public final class RTCVideoSource {}

public final class RTCMTLVideoView: UIView {
    public var videoContentMode = ContentMode.scaleAspectFill
}

public struct RTCRtpReceiver {
    public let track: RTCMediaStreamTrack?
}

public final class RTCRtpSender {
    let track: RTCMediaStreamTrack
    private unowned let connection: RTCPeerConnection
    private(set) var isActive = true

    init(_ track: RTCMediaStreamTrack, of connection: RTCPeerConnection) {
        self.track = track
        self.connection = connection
    }

    /// The getter returns a copy, so a change has no effect until it is assigned.
    public var parameters: RTCRtpParameters {
        get {
            let copy = RTCRtpParameters()
            copy.encodings[0].isActive = isActive
            return copy
        }
        set {
            isActive = newValue.encodings[0].isActive
            connection.command(Line(name: "setActive", on: isActive))
        }
    }
}

public final class RTCCameraVideoCapturer {
    /// Only in the fake: a description of each capture that runs.
    nonisolated(unsafe) public private(set) static var running: [UUID: String] = [:]
    public let captureSession = AVCaptureSession()
    private let id = UUID()

    public init(delegate: RTCVideoSource) {}

    public static func captureDevices() -> [AVCaptureDevice] { [.back, .front].map(AVCaptureDevice.init) }
    public static func supportedFormats(for device: AVCaptureDevice) -> [AVCaptureDevice.Format] { device.formats }

    public func startCapture(with device: AVCaptureDevice, format: AVCaptureDevice.Format, fps: Int) {
        let width = CMVideoFormatDescriptionGetDimensions(format.formatDescription).width
        Self.running[id] = "\(device.position) \(width) \(fps)"
    }

    public func stopCapture() { Self.running[id] = nil }
}

public final class RTCAudioSession {
    private static let shared = RTCAudioSession()

    public var useManualAudio = false
    public var isAudioEnabled = false { didSet { Backend.updateMicrophones() } }
    public private(set) var isActive = false
    var canPlayOrRecord: Bool { !useManualAudio || (isAudioEnabled && isActive) }

    public static func sharedInstance() -> RTCAudioSession { shared }

    public func audioSessionDidActivate(_ session: AVAudioSession) { isActive = true }
    public func audioSessionDidDeactivate(_ session: AVAudioSession) { isActive = false }
}
