import Foundation

/// The system's call screen, as a ``CallCoordinator`` uses it. On iOS it forwards to CallKit (examples/ios).
///
/// What the user does on that screen goes the other way, to the coordinator's `answer`, `end` and `reset`.
@MainActor
public protocol SystemCalls: AnyObject, Sendable {
    /// Shows an incoming call. It must tell the system before it returns. `completion` gets false if the system
    /// refuses, for example because it already has the call or the caller is blocked.
    func reportIncoming(_ id: UUID, from caller: String, completion: @escaping @MainActor @Sendable (Bool) -> Void)

    /// Starts an outgoing call, which keeps the app running. `completion` gets false if the system refuses.
    func reportOutgoing(_ id: UUID, to callee: String, completion: @escaping @MainActor @Sendable (Bool) -> Void)

    /// An outgoing call was accepted.
    func reportConnected(_ id: UUID)

    /// The user has accepted an incoming call in the app, and not on the system's screen.
    func reportAnswered(_ id: UUID)

    /// A call has ended, and the user has not ended it on the system's screen.
    func reportEnded(_ id: UUID, reason: SystemEndReason)
}

/// The reasons of CallKit's `CXCallEndedReason`.
public enum SystemEndReason: Sendable {
    case failed, remoteEnded, unanswered, answeredElsewhere, declinedElsewhere

    init(_ call: Call.Status) {
        switch call.outcome {
        case .accepted?: self = call.end?.reason == .lost ? .failed : .remoteEnded
        case .canceled(.answeredElsewhere)?: self = .answeredElsewhere
        case .canceled(.rejectedElsewhere)?: self = .declinedElsewhere
        case .canceled?: self = call.direction == .incoming ? .unanswered : .remoteEnded
        case .failed(_, .expired?)?, .failed(_, .noResponse?)?, .failed(_, .calleeOffline?)?: self = .unanswered
        case .failed?: self = .failed
        case .refused?, nil: self = .remoteEnded
        }
    }
}
