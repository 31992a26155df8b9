import Foundation

/// The module RingfleetCallKit controls the media of all calls through this protocol.
///
/// The module RingfleetWebRTC implements it. An app with a media server implements it with that server's SDK.
@MainActor
public protocol MediaEngine: AnyObject, Sendable {
    /// Whether the engine connects each member of a group, and connects again when a member has restarted or moved.
    /// That turns on the client's options `groups` and `joinable`, unless the app has set them to false. The default
    /// is false.
    var handlesGroups: Bool { get }

    /// Is called once for each call, which may still ring. Capture nothing while an incoming call rings, and stop the
    /// media when the call is ending.
    func add(_ call: Call)

    /// Mutes or unmutes the microphone of the call with this ``Call/id``.
    func setMuted(_ isMuted: Bool, for id: UUID)

    /// The system has activated or deactivated the app's audio session. Play and record only while it is active.
    func setAudioActive(_ isActive: Bool)
}

extension MediaEngine {
    public var handlesGroups: Bool { false }
}
