import Foundation

public enum ConnectionState: String, Sendable {
    /// There is no session.
    case disconnected
    /// The first login is in progress.
    case connecting
    case connected
    /// The connection was lost. Calls go on, and requests wait.
    case reconnecting
    /// The client has closed its connection after ``Client/suspend()``. The session goes on.
    case suspended
}

public struct ConnectionChange: Sendable, Hashable {
    public let state: ConnectionState
    /// Why the connection was lost or the session has ended, unless the app has asked for it.
    public let error: RingfleetError?
}

/// A text of another user.
public struct Message: Sendable, Hashable {
    public let text: String
    public let sender: String
}

/// A call that was refused without ringing, because the user is busy or does not want to be disturbed.
public struct TurnedAway: Identifiable, Sendable, Hashable {
    /// The id of the invitation.
    public let id: String
    public let peer: String
    public let content: String
    public let channelID: String
    let appearance: Appearance

    /// The other user's name, as plain text.
    public var peerName: String? { appearance.name }
    public var peerPicture: URL? { appearance.picture }
    public var isVideo: Bool { appearance.isVideo }
}

/// Two invitations that have crossed, and have become one call.
public struct Crossing: Sendable, Hashable {
    /// The other user's invitation, which the client has accepted.
    public let incoming: Invitation
    /// This user's invitation, which the client has canceled.
    public let own: Invitation
}

/// The presence and activity of a user. A property is nil if the node could not find out. ``isInCall`` and
/// ``hasDoNotDisturb`` are always nil unless the nodes run with `--presence-activity`.
public struct PresenceDetails: Sendable, Hashable {
    public let isOnline: Bool?
    /// A device of the user is in an answered call, also on hold or with call waiting.
    public let isInCall: Bool?
    /// The user has do-not-disturb, or a device of the user has said that it is busy.
    public let hasDoNotDisturb: Bool?
}

/// The user's do-not-disturb, while it is on.
public struct DoNotDisturb: Sendable, Hashable {
    public let remaining: Duration
    /// The text that callers receive.
    public let response: String
}

/// A call to the user that has ended without an answer.
public struct MissedCall: Identifiable, Sendable, Hashable {
    /// The id of the invitation.
    public let id: String
    public let peer: String
    public let channelID: String
    public let reason: Reason?
    public let endedAt: Date
    /// A device of the user has called ``Client/markMissedCallsSeen(_:)`` for this call or a newer call.
    public let isSeen: Bool
    /// The other users of a group call, each with only a user id, a name and a picture. Empty for a call of two.
    public let members: [Call.Member]
    /// The node's exact value of `endedAt`.
    let endedTimeMs: UInt64
    let appearance: Appearance

    /// The other user's name, as plain text.
    public var peerName: String? { appearance.name }
    public var peerPicture: URL? { appearance.picture }
    public var isVideo: Bool { appearance.isVideo }
}

/// A call from or to the user that no longer rings.
public struct PastCall: Identifiable, Sendable, Hashable {
    /// The id of the invitation.
    public let id: String
    public let direction: Direction
    public let peer: String
    public let channelID: String
    /// The same for all callees of one call to a team.
    public let group: String?
    public let isAccepted: Bool
    /// The call was to the user, and nobody has accepted or declined it.
    public let isMissed: Bool
    /// Why it was neither accepted nor declined.
    public let reason: Reason?
    /// When it stopped ringing.
    public let endedAt: Date
    /// Zero until the call has ended, and if neither app uses calls.
    public let talkTime: Duration
    /// The other users of a group call, each with only a user id, a name and a picture. Empty for a call of two.
    public let members: [Call.Member]
    let appearance: Appearance

    /// The other user's name, as plain text.
    public var peerName: String? { appearance.name }
    public var peerPicture: URL? { appearance.picture }
    public var isVideo: Bool { appearance.isVideo }
}

/// A page of the user's history.
public struct RecentCalls: Sendable, Hashable {
    /// The newest first, at most 50.
    public let calls: [PastCall]
    /// Pass it to ``Client/recentCalls(next:)`` for the older calls. Nil if there are none.
    public let next: String?
}

/// An app of the nodes' push settings.
public struct PushApp: Sendable, Hashable {
    public let name: String
    /// For example `apns-voip` or `apns-alert`.
    public let provider: String
}

/// How the nodes can wake this device.
public struct PushRegistration: Sendable, Hashable {
    /// The name of a ``PushApp``.
    public var app: String
    /// For APNs the device token in hexadecimal.
    public var token: String
    /// The token belongs to the sandbox of APNs, because the app is a debug build.
    public var sandbox: Bool

    public init(app: String, token: String, sandbox: Bool = false) {
        self.app = app
        self.token = token
        self.sandbox = sandbox
    }

    /// Takes the token as PushKit and UIKit deliver it.
    public init(app: String, token: Data, sandbox: Bool = false) {
        let digits = token.map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }
        self.init(app: app, token: digits.joined(), sandbox: sandbox)
    }
}
