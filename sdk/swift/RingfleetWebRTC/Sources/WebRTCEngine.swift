import AVFoundation
import Foundation
import Ringfleet
import WebRTC

/// Gives each call of a `CallKitPhone` its ``CallMedia``, and runs WebRTC's audio only while CallKit allows it.
@MainActor
public final class WebRTCEngine: MediaEngine {
    public let handlesGroups = true
    private let makeMedia: @MainActor (Call) -> CallMedia
    private var media: [UUID: CallMedia] = [:]

    /// Pass a function to set the servers of each call, or to begin with the camera off.
    public init(makeMedia: @escaping @MainActor (Call) -> CallMedia = { CallMedia($0) }) {
        self.makeMedia = makeMedia
        RTCAudioSession.sharedInstance().useManualAudio = true
    }

    /// The media of the call with this id. Nil once the call has ended.
    public subscript(id: UUID) -> CallMedia? { media[id] }

    public func add(_ call: Call) {
        media[call.id] = makeMedia(call)
        Task {
            _ = await call.ended
            media[call.id] = nil
        }
    }

    public func setMuted(_ isMuted: Bool, for id: UUID) {
        media[id]?.isMuted = isMuted
    }

    public func setAudioActive(_ isActive: Bool) {
        let session = RTCAudioSession.sharedInstance()
        if isActive {
            session.audioSessionDidActivate(AVAudioSession.sharedInstance())
        } else {
            session.audioSessionDidDeactivate(AVAudioSession.sharedInstance())
        }
        session.isAudioEnabled = isActive
    }
}
