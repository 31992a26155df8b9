/// How an invitation has ended. Each invitation ends once, and as accepted on both sides or on neither.
public enum Outcome: Sendable, Hashable {
    /// The call may begin. The response is the callee's text, and may be empty.
    case accepted(response: String)
    /// The reason is ``Reason/calleeBusy`` if nothing has rung because the callee is busy.
    case refused(response: String, reason: Reason?)
    /// The caller has canceled, or another device or callee has answered.
    case canceled(Reason)
    /// A time limit has ended the invitation, or the node has not taken it.
    case failed(RingfleetError, reason: Reason?)

    public var isAccepted: Bool {
        if case .accepted = self { true } else { false }
    }

    /// The callee's text, if the callee has accepted or refused.
    public var response: String? {
        switch self {
        case .accepted(let response), .refused(let response, _): response
        case .canceled, .failed: nil
        }
    }

    public var reason: Reason? {
        switch self {
        case .accepted: nil
        case .canceled(let reason): reason
        case .refused(_, let reason), .failed(_, let reason): reason
        }
    }
}

/// The detailed cause of an outcome (docs/codes.md). A newer node may name others.
public struct Reason: RawRepresentable, Sendable, Hashable, CustomStringConvertible {
    public let rawValue: String

    public init(rawValue: String) {
        self.rawValue = rawValue
    }

    public var description: String { rawValue }

    public static let callerCanceled = Reason(rawValue: "CALLER_CANCELED")
    public static let callerLoggedOut = Reason(rawValue: "CALLER_LOGGED_OUT")
    public static let callerGone = Reason(rawValue: "CALLER_GONE")
    public static let calleeOffline = Reason(rawValue: "CALLEE_OFFLINE")
    public static let noResponse = Reason(rawValue: "NO_RESPONSE")
    public static let expired = Reason(rawValue: "EXPIRED")
    public static let callerOffline = Reason(rawValue: "CALLER_OFFLINE")
    public static let acceptNotConfirmed = Reason(rawValue: "ACCEPT_NOT_CONFIRMED")
    public static let calleeLost = Reason(rawValue: "CALLEE_LOST")
    public static let answeredElsewhere = Reason(rawValue: "ANSWERED_ELSEWHERE")
    public static let rejectedElsewhere = Reason(rawValue: "REJECTED_ELSEWHERE")
    public static let outcomeForgotten = Reason(rawValue: "OUTCOME_FORGOTTEN")
    public static let calleeBusy = Reason(rawValue: "CALLEE_BUSY")

    var isElsewhere: Bool { self == .answeredElsewhere || self == .rejectedElsewhere }
}

/// Which side of a call this device is.
public enum Direction: String, Sendable {
    case outgoing, incoming

    var side: String { self == .outgoing ? "SIDE_CALLER" : "SIDE_CALLEE" }

    init(side: Scalar?) {
        self = side?.text == Direction.outgoing.side ? .outgoing : .incoming
    }
}
