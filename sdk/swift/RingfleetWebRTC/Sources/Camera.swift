import AVFoundation
import WebRTC

/// A video track, and the capturer that feeds it.
@MainActor
final class Camera {
    private static let width: Int32 = 1280
    private static let frameRate = 30.0
    /// A disabled track turns the captured frames black. If the capture stopped at once, the other side would keep
    /// showing the last picture.
    private static let blackTime = Duration.milliseconds(250)

    let track: RTCVideoTrack
    private let capturer: RTCCameraVideoCapturer
    private var position: AVCaptureDevice.Position?
    private var stopping: Task<Void, any Error>?

    init() {
        let source = Connection.factory.videoSource()
        capturer = RTCCameraVideoCapturer(delegate: source)
        track = Connection.factory.videoTrack(with: source, trackId: "camera")
    }

    /// It captures nothing if the device has no camera on that side.
    func start(_ position: AVCaptureDevice.Position) {
        stopping?.cancel()
        track.isEnabled = true
        guard position != self.position else { return }
        stop()
        guard let device = RTCCameraVideoCapturer.captureDevices().first(where: { $0.position == position }),
            let format = RTCCameraVideoCapturer.supportedFormats(for: device).min(by: { misfit($0) < misfit($1) })
        else { return }
        let highestRate = format.videoSupportedFrameRateRanges.map(\.maxFrameRate).max() ?? Self.frameRate
        capturer.startCapture(with: device, format: format, fps: Int(min(highestRate, Self.frameRate)))
        self.position = position
    }

    func blankAndStop() {
        guard track.isEnabled else { return }
        track.isEnabled = false
        stopping = Task {
            try await Task.sleep(for: Self.blackTime)
            if !Task.isCancelled { stop() }
        }
    }

    func stop() {
        guard position != nil else { return }
        position = nil
        capturer.stopCapture()
    }

    private func misfit(_ format: AVCaptureDevice.Format) -> Int32 {
        abs(CMVideoFormatDescriptionGetDimensions(format.formatDescription).width - Self.width)
    }
}
