import AVFoundation
@_spi(Modules) import Ringfleet
import UIKit
import WebRTC

/// A video track, and the capturer that feeds it. It tells the call when the system refuses or stops the capture.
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
    private let call: Call
    private var observers: [Observer] = []
    /// The capture has failed or is interrupted, for example because the app is in the background.
    private var isHalted = false

    init(_ call: Call) {
        self.call = call
        let source = Connection.factory.videoSource()
        capturer = RTCCameraVideoCapturer(delegate: source)
        track = Connection.factory.videoTrack(with: source, trackId: "camera")
        let changes = [
            AVCaptureSession.wasInterruptedNotification, AVCaptureSession.interruptionEndedNotification,
            AVCaptureSession.runtimeErrorNotification, AVCaptureSession.didStartRunningNotification,
            UIApplication.didBecomeActiveNotification,
        ]
        observers = changes.map { Observer($0) { [weak self] in self?.followSession() } }
    }

    /// It captures nothing if the device has no camera on that side.
    func start(_ position: AVCaptureDevice.Position) {
        stopping?.cancel()
        track.isEnabled = true
        guard position != self.position else { return }
        defer { report() }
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

    private func followSession() {
        guard position != nil else { return }
        isHalted = capturer.captureSession.isInterrupted || !capturer.captureSession.isRunning
        report()
    }

    private func report() {
        let isAllowed = AVCaptureDevice.authorizationStatus(for: .video) == .authorized
        call.reportCameraStopped(isHalted || position == nil || !isAllowed)
    }

    private func misfit(_ format: AVCaptureDevice.Format) -> Int32 {
        abs(CMVideoFormatDescriptionGetDimensions(format.formatDescription).width - Self.width)
    }
}
