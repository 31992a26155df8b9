import Foundation

/// The error of a client's methods, and of an invitation that has failed.
public struct RingfleetError: Error, Sendable, Hashable {
    public let code: Code
    /// What has happened and what to do about it, for the developer.
    public let message: String
    /// The rule that was applied, such as `TOKEN_EXPIRED` or `SEND_RATE` (docs/codes.md).
    public let cause: String?
    /// How long to wait before another attempt.
    public let retryAfter: Duration?

    package init(_ code: Code, _ message: String, cause: String? = nil, retryAfter: Duration? = nil) {
        self.code = code
        self.message = message
        self.cause = cause
        self.retryAfter = retryAfter
    }

    /// A name of docs/codes.md. A newer node may name others.
    public struct Code: RawRepresentable, Sendable, Hashable, CustomStringConvertible {
        public let rawValue: String

        public init(rawValue: String) {
            self.rawValue = rawValue
        }

        public var description: String { rawValue }
    }

    static let timeout = RingfleetError(.timeout, "the node did not answer in time")

    /// Whether the node may take the same request later.
    var isTemporary: Bool { code == .limitExceeded || code == .unavailable }
}

extension RingfleetError: LocalizedError, CustomStringConvertible {
    public var description: String { "\(code): \(message)" }
    public var errorDescription: String? { description }
}

extension RingfleetError.Code {
    // Why an invitation has failed.
    public static let remoteOffline = Self(rawValue: "REMOTE_OFFLINE")
    public static let remoteNoResponse = Self(rawValue: "REMOTE_NO_RESPONSE")
    public static let expire = Self(rawValue: "EXPIRE")
    public static let localOffline = Self(rawValue: "LOCAL_OFFLINE")
    public static let acceptFailure = Self(rawValue: "ACCEPT_FAILURE")

    // Why a request was not carried out.
    public static let notLoggedIn = Self(rawValue: "NOT_LOGGED_IN")
    public static let invalidArgument = Self(rawValue: "INVALID_ARGUMENT")
    public static let notStarted = Self(rawValue: "NOT_STARTED")
    public static let alreadyEnd = Self(rawValue: "ALREADY_END")
    public static let alreadyAccept = Self(rawValue: "ALREADY_ACCEPT")
    public static let alreadySent = Self(rawValue: "ALREADY_SENT")
    public static let limitExceeded = Self(rawValue: "LIMIT_EXCEEDED")
    public static let notFound = Self(rawValue: "NOT_FOUND")
    public static let forbidden = Self(rawValue: "FORBIDDEN")
    public static let unavailable = Self(rawValue: "UNAVAILABLE")

    // Why a connection or a session has ended.
    public static let unreachable = Self(rawValue: "UNREACHABLE")
    public static let timeout = Self(rawValue: "TIMEOUT")
    /// The app's token function has thrown.
    public static let token = Self(rawValue: "TOKEN")
    public static let shutdown = Self(rawValue: "SHUTDOWN")
    public static let replaced = Self(rawValue: "REPLACED")
    public static let tokenExpired = Self(rawValue: "TOKEN_EXPIRED")
    public static let remoteLogin = Self(rawValue: "REMOTE_LOGIN")
    public static let loggedOut = Self(rawValue: "LOGGED_OUT")
    public static let unauthorized = Self(rawValue: "UNAUTHORIZED")
    public static let badLogin = Self(rawValue: "BAD_LOGIN")
    public static let tooManyDevices = Self(rawValue: "TOO_MANY_DEVICES")

    private static let endings = [
        4000: "SHUTDOWN", 4001: "SLOW_READER", 4002: "IDLE", 4003: "OVERLOADED", 4004: "LOGIN_TIMEOUT",
        4005: "REPLACED", 4006: "INTERNAL", 4007: "TOKEN_EXPIRED",
        4500: "REMOTE_LOGIN", 4501: "LOGGED_OUT", 4502: "UNAUTHORIZED", 4503: "BAD_FRAME", 4504: "FRAME_TOO_LARGE",
        4505: "RATE_EXCEEDED", 4506: "BAD_VERSION", 4507: "BAD_LOGIN", 4508: "TOO_MANY_DEVICES",
        4509: "ORIGIN_REFUSED",
    ]

    init(ending: Int) {
        self.init(rawValue: Self.endings[ending] ?? String(ending))
    }

    init?(wire: Scalar?) {
        guard let name = wire?.name else { return nil }
        self.init(rawValue: name)
    }
}
