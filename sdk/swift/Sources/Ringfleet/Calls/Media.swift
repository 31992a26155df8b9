/// What the app has reported about the media of a call. All legs of the call share it.
final class Media {
    private static let connectTime = Duration.seconds(15)

    var inputs = Inputs()
    var isCameraStopped = false
    var reportedSilence: Call.MicrophoneSilence?
    private(set) var state: Call.MediaState?
    /// When the app reported the state.
    private(set) var since = Duration.zero

    var hasConnected: Bool { state == .connected || state == .stopped }
    var wire: String? { state.map { hasConnected ? "MEDIA_" + $0.rawValue.uppercased() : "MEDIA_CONNECTING" } }

    /// A silent microphone is no trouble while the user does not want to be heard, or while it has a worse trouble.
    var silence: Call.MicrophoneSilence? {
        inputs.isMuted || inputs.isHeld || inputs.microphone != .ok ? nil : reportedSilence
    }

    /// The inputs that the others see.
    var sentInputs: Inputs {
        var sent = inputs
        if isCameraStopped { sent.isCameraOff = true }
        sent.silence = silence
        return sent
    }

    func report(isConnected: Bool, at now: Duration) {
        let next: Call.MediaState = isConnected ? .connected : hasConnected ? .stopped : state ?? .connecting
        if next != state { (state, since) = (next, now) }
    }

    /// Lets media fail that has not connected in time. Returns the next deadline.
    func advance(to now: Duration, answeredAt: Duration) -> Duration? {
        guard state == .connecting else { return nil }
        let failsAt = max(answeredAt, since) + Self.connectTime
        if now < failsAt { return failsAt }
        state = .failed
        return nil
    }
}
