import Foundation

/// A call of the user that ``Client/join(_:)`` can take over.
public struct OngoingCall: Identifiable, Sendable, Hashable {
    /// The id of the call's invitation.
    public let id: String
    public let direction: Direction
    public let peer: String
    public let channelID: String
    public let talkTime: Duration
    /// The device that has the call.
    public let device: String
    /// False if the app on that device is disconnected, was closed or was restarted.
    public let isConnected: Bool
    let legID: UInt32?
    let appearance: Appearance
    let roster: RosterView?

    /// The other user's name, as plain text.
    public var peerName: String? { appearance.name }
    public var peerPicture: URL? { appearance.picture }
    public var isVideo: Bool { appearance.isVideo }
    /// Nil for a call of two.
    public var groupID: String? { roster?.callId }
    public var isOpen: Bool { roster?.open ?? false }
    /// The other users of a group. It is empty for a call of two.
    public var members: [Call.Member] { roster?.members?.map(\.member) ?? [] }

    /// The ids that ``Client/join(_:)`` accepts.
    var ids: [String] { [id, groupID].compactMap { $0 } }

    init(_ call: QueryAnswer.Entry) {
        id = call.invitationId ?? ""
        direction = Direction(side: call.side)
        peer = call.peer ?? ""
        channelID = call.channelId ?? ""
        talkTime = .milliseconds(call.talkMs ?? 0)
        device = call.device ?? ""
        isConnected = call.connected ?? false
        roster = call.roster
        legID = call.legId
        appearance = Appearance(name: call.peerName, link: call.peerPicture, video: call.video)
    }
}
