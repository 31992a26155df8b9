#if os(iOS) || RINGFLEET_STUBS
import AVFoundation
import Foundation
@_spi(Modules) import Ringfleet

/// The app's audio session during calls: its category, the speaker and the ringback. Only CallKit activates it.
@MainActor
final class AudioSession {
    weak var phone: CallKitPhone?

    private let session = AVAudioSession.sharedInstance()
    private let media: any MediaEngine
    private let ringback: Data?
    private var player: AVAudioPlayer?
    private var routeChanges: Observer?
    private var isActive = false
    private var isRinging = false
    /// The system forgets the override of the route during an interruption, so the choice is kept here.
    private var wantsSpeaker = false {
        didSet { phone?.isSpeakerOn = wantsSpeaker }
    }
    /// A video call has begun. It gets the speaker unless there is a headset, which only an active session shows.
    private var beginsVideo = false

    init(media: any MediaEngine, ringback: Data?) {
        self.media = media
        self.ringback = ringback
        routeChanges = Observer(
            AVAudioSession.routeChangeNotification, read: { Self.speakerChoice(in: $0) },
            handler: { [weak self] choice in
                guard let self, isActive else { return }
                if let choice { wantsSpeaker = choice } else { applyRoute() }
            })
    }

    /// Sets the category before CallKit has a call. Otherwise CallKit may never activate the session.
    ///
    /// Video calls get the same mode, because in `videoChat` the speaker cannot be turned off.
    func prepare() {
        if isActive { return }
        attempt { try session.setCategory(.playAndRecord, mode: .voiceChat, options: .allowBluetooth) }
    }

    func beginCall(isVideo: Bool) {
        prepare()
        beginsVideo = isVideo
        applyRoute()
    }

    func follow(_ calls: [Call.Status]) {
        isRinging = calls.contains { $0.direction == .outgoing && $0.state == .ringing }
        updateRingback()
        if calls.isEmpty { setSpeaker(false) }
    }

    func setActive(_ isActive: Bool) {
        guard isActive != self.isActive else { return }
        self.isActive = isActive
        media.setAudioActive(isActive)
        applyRoute()
        updateRingback()
    }

    func setSpeaker(_ isOn: Bool) {
        (wantsSpeaker, beginsVideo) = (isOn, false)
        applyRoute()
    }

    private nonisolated static func plays(on port: AVAudioSession.Port) -> Bool {
        AVAudioSession.sharedInstance().currentRoute.outputs.contains { $0.portType == port }
    }

    private func applyRoute() {
        guard isActive else { return }
        if beginsVideo && Self.plays(on: .builtInReceiver) { wantsSpeaker = true }
        beginsVideo = false
        guard wantsSpeaker != Self.plays(on: .builtInSpeaker) else { return }
        attempt { try session.overrideOutputAudioPort(wantsSpeaker ? .speaker : .none) }
    }

    /// Whether a change of the route, for example on the call screen or with a headset, has chosen the speaker. Nil if
    /// a media library has set the category, which drops the override against the user's will.
    private nonisolated static func speakerChoice(in change: Notification) -> Bool? {
        let reason = change.userInfo?[AVAudioSessionRouteChangeReasonKey] as? UInt
        return reason == AVAudioSession.RouteChangeReason.categoryChange.rawValue ? nil : plays(on: .builtInSpeaker)
    }

    private func updateRingback() {
        guard isActive, isRinging, let ringback else {
            player?.stop()
            player = nil
            return
        }
        guard player == nil else { return }
        attempt { player = try AVAudioPlayer(data: ringback) }
        player?.numberOfLoops = -1
        player?.play()
    }

    private func attempt(_ action: () throws -> Void) {
        do { try action() } catch { phone?.error = error }
    }
}
#endif
