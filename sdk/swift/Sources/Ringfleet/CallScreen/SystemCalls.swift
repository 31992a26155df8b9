import Foundation

/// The system's call screen, to which a ``CallCoordinator`` reports. The module RingfleetCallKit implements it.
///
/// The user's actions on that screen go to the coordinator's `answer`, `hold`, `mute`, `end` and `reset`.
@MainActor
public protocol SystemCalls: AnyObject, Sendable {
    /// Shows an incoming call. It must tell the system before it returns. `completion` gets false if the system
    /// refuses, for example because it already has the call or the caller is blocked.
    func reportIncoming(_ id: UUID, from caller: String, completion: @escaping @MainActor @Sendable (Bool) -> Void)

    /// Starts an outgoing call, which keeps the app running. `completion` gets false if the system refuses.
    ///
    /// It also comes for an incoming call that is active and not on the screen, because that call must not ring.
    func reportOutgoing(_ id: UUID, to callee: String, completion: @escaping @MainActor @Sendable (Bool) -> Void)

    /// An outgoing call was accepted.
    func reportConnected(_ id: UUID)

    /// The user has accepted an incoming call in the app, and not on the system's screen.
    func reportAnswered(_ id: UUID)

    /// A call has ended, and the user has not ended it on the system's screen.
    func reportEnded(_ id: UUID, reason: SystemEndReason)

    /// Shows an incoming call with its caller's name. By default it calls ``reportIncoming(_:from:completion:)``, and
    /// it has the same rules.
    func reportIncoming(_ call: SystemCall, completion: @escaping @MainActor @Sendable (Bool) -> Void)

    /// The description of a call on the screen has changed. An outgoing call gets its name, picture and video this way.
    /// By default it does nothing.
    func reportUpdated(_ call: SystemCall)

    /// The user has missed a call, which the system may never have shown. By default it does nothing.
    func reportMissed(_ call: SystemCall)

    /// The app has held or resumed a call, and not the system's screen. By default it does nothing.
    func reportHeld(_ id: UUID, isHeld: Bool)

    /// The app has muted or unmuted a call, or has joined a muted call. By default it does nothing.
    func reportMuted(_ id: UUID, isMuted: Bool)
}

extension SystemCalls {
    public func reportIncoming(_ call: SystemCall, completion: @escaping @MainActor @Sendable (Bool) -> Void) {
        reportIncoming(call.id, from: call.peer, completion: completion)
    }

    public func reportUpdated(_ call: SystemCall) {}

    public func reportMissed(_ call: SystemCall) {}

    public func reportHeld(_ id: UUID, isHeld: Bool) {}

    public func reportMuted(_ id: UUID, isMuted: Bool) {}
}

/// What the system's screen shows of a call.
public struct SystemCall: Identifiable, Sendable, Hashable {
    /// The ``Call/id``.
    public let id: UUID
    public let peer: String
    let appearance: Appearance

    /// The other user's name, as plain text.
    public var peerName: String? { appearance.name }
    public var peerPicture: URL? { appearance.picture }
    public var isVideo: Bool { appearance.isVideo }
    /// ``peerName``, or else ``peer``. For a ringing or missed group it also counts the other users, as in "Alice +2".
    /// After the push of a transfer it begins with the user who waits, as in "Bob (Alice)".
    public var displayName: String {
        var name = peerName ?? peer
        var others = appearance.others ?? 0
        if let waiting = appearance.waiting, others > 0 {
            name = "\(waiting) (\(name))"
            others -= 1
        }
        return others > 0 ? "\(name) +\(others)" : name
    }
}

extension SystemCall {
    /// Describes an audio call without a name.
    public init(id: UUID, peer: String) {
        self.init(id: id, peer: peer, appearance: Appearance())
    }

    init(_ call: Call.Status) {
        var appearance = call.appearance
        if call.outcome?.isAccepted == true { appearance.others = nil }  // The count would be out of date.
        self.init(id: call.id, peer: call.peer, appearance: appearance)
    }
}

/// The reasons of CallKit's `CXCallEndedReason`.
public enum SystemEndReason: Sendable {
    case failed, remoteEnded, unanswered, answeredElsewhere, declinedElsewhere

    init(_ call: Call.Status) {
        switch call.outcome {
        case _ where call.end?.isMoved == true: self = .answeredElsewhere
        case .accepted?: self = (call.end?.reason ?? .hungUp) == .hungUp ? .remoteEnded : .failed
        case .canceled(.answeredElsewhere)?: self = .answeredElsewhere
        case .canceled(.rejectedElsewhere)?: self = .declinedElsewhere
        case .canceled?: self = call.direction == .incoming ? .unanswered : .remoteEnded
        case .failed(_, .expired?)?, .failed(_, .noResponse?)?, .failed(_, .calleeOffline?)?: self = .unanswered
        case _ where call.direction == .incoming && (call.isRefusedAsBusy || call.outcome?.reason == .calleeBusy):
            self = .unanswered
        case .failed?: self = .failed
        case .refused?, nil: self = .remoteEnded
        }
    }
}
