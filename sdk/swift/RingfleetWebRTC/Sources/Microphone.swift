import AVFoundation
@_spi(Modules) import Ringfleet
import UIKit
import WebRTC

/// The audio track of a call. It tells the call whether the app can use a microphone.
@MainActor
final class Microphone {
    let track = Connection.factory.audioTrack(withTrackId: "microphone")
    private let call: Call
    private var observers: [Observer] = []
    /// Only a change is reported, so that the app's own reports stay.
    private var reported = Call.MicrophoneState.ok

    init(_ call: Call) {
        self.call = call
        track.isEnabled = !call.isMuted
        // The app becomes active when the user has answered the request for permission.
        observers = [UIApplication.didBecomeActiveNotification, AVAudioSession.routeChangeNotification].map {
            Observer($0) { [weak self] in self?.report() }
        }
    }

    func report() {
        let next = state
        if next != reported { call.reportMicrophone(next) }
        reported = next
    }

    private var state: Call.MicrophoneState {
        switch AVCaptureDevice.authorizationStatus(for: .audio) {
        case .authorized: AVAudioSession.sharedInstance().isInputAvailable ? .ok : .missing
        case .notDetermined: .waiting
        default: .blocked
        }
    }
}
