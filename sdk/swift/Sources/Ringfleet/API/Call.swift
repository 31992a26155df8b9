import Foundation

/// A call: an invitation, and the messages and the hang-up that follow it (docs/apps/calls.md).
///
/// The properties of ``Status`` are also properties of the call, such as `call.state`. The methods return at once, and
/// have no effect in a state in which they make no sense.
@dynamicMemberLookup
public struct Call: Identifiable, Hashable, @unchecked Sendable {
    public enum State: String, Sendable {
        /// The states of the invitation.
        case sending, ringing, accepting
        case active
        /// This side has hung up, and waits for the node.
        case ending
        case ended
    }

    /// The other side of an active call.
    public enum PeerState: String, Sendable {
        case connected, reconnecting
        /// The other app or its node knows only invitations. Messages do not arrive, and the call lasts until this side
        /// hangs up.
        case unsupported
    }

    /// The media from the other side, according to ``Call/reportMedia(isConnected:)``.
    public enum MediaState: String, Sendable {
        case connecting
        /// It has not connected within 15 seconds after the answer. It still may, and the call goes on.
        case failed
        case connected
        /// It was connected, and is not now.
        case stopped
    }

    /// A call at one moment.
    public struct Status: Identifiable, Sendable, Hashable {
        /// The ``Call/id``.
        public let id: UUID
        /// The id in events and in the API. An outgoing call gets it when the node has accepted the Send.
        public let invitationID: String?
        /// An outgoing call becomes incoming if it crosses a call of the other user and that call is the one that
        /// continues. So the two sides of an answered call always have different directions.
        public let direction: Direction
        /// The other user. Until somebody accepts, it is the ``address``, or else the first member of a team.
        public internal(set) var peer: String
        /// What the user has dialed, once the node has said that it is an address such as "support".
        public internal(set) var address: String?
        public let content: String
        public let channelID: String
        public let state: State
        /// No device of the callee is connected, so nothing rings yet. In a team it holds for each live invitation.
        public internal(set) var isCalleeOffline = false
        /// Nil until the call is answered and the node has reported the state of the other side.
        public internal(set) var peerState: PeerState?
        /// The outcome of the invitation.
        public let outcome: Outcome?
        public let end: End?
        /// Nil until the app reports its media.
        public internal(set) var media: MediaState?
        public internal(set) var isHeld = false
        public internal(set) var isPeerHeld = false
        /// Whether this user has turned the microphone off. A join keeps it, like ``isHeld`` and ``isCameraOff``.
        public internal(set) var isMuted = false
        public internal(set) var isCameraOff = false
        /// The last state that ``Call/reportMicrophone(_:)`` has got.
        public internal(set) var microphone = MicrophoneState.ok
        /// The last value that ``Call/reportMicrophoneSilence(_:)`` has got. It is nil during this user's mute or hold,
        /// and while ``microphone`` is not `ok`.
        public internal(set) var microphoneSilence: MicrophoneSilence?
        public internal(set) var qualityReason: QualityReason?
        /// When the call reaches its time limit. Nil without a limit, and until the answer.
        public internal(set) var endsAt: Date?
        /// Whether the apps of both sides have set ``Client/Configuration/joinable``.
        public internal(set) var isJoinable = false
        /// How often the other side has restarted or has moved to another device. Each time the media must be connected
        /// again. `call.peerJoins` grows before ``Call/messages`` has a text of the new device.
        public internal(set) var peerJoins = 0
        /// The other users. A call of two has one.
        public internal(set) var members: [Member] = []
        /// Whether the call is active, and all its apps have set ``Client/Configuration/groups``.
        public internal(set) var canAdd = false
        /// The id that all members and the back end have for a group. Nil in a call of two.
        public internal(set) var groupID: String?
        /// Whether everybody who was invited may join, leave and return while the call lasts.
        public internal(set) var isOpen = false
        /// The call's room, if the nodes use LiveKit. The token is renewed during the call.
        public internal(set) var room: Room?
        /// The call comes from ``Client/join(_:)``.
        public internal(set) var isJoined = false
        var isRefusedAsBusy = false
        let appearance: Appearance

        /// The other user's name, as plain text. A caller learns it when the call rings.
        public var peerName: String? { appearance.name }
        public var peerPicture: URL? { appearance.picture }
        public var isVideo: Bool { appearance.isVideo }
        /// Set if this call is a transfer of this user that has come back. ``peer`` waits in it.
        public var returned: Returned? { appearance.returned }
        /// It is poor while an answered call has a ``qualityReason``. ``media`` says whether there is any media.
        public var quality: Quality { qualityReason == nil ? .good : .poor }

        /// The `call_uuid` of events and of the API.
        public var callUUID: UUID? { invitationID.flatMap(UUID.init(invitationID:)) }

        init(
            id: UUID, _ invitation: Invitation.Status, state: State, peerState: PeerState? = nil,
            outcome: Outcome? = nil, end: End? = nil
        ) {
            self.id = id
            invitationID = invitation.invitationID
            direction = invitation.direction
            peer = invitation.peer
            appearance = invitation.appearance
            content = invitation.content
            channelID = invitation.channelID
            self.state = state
            self.peerState = peerState
            self.outcome = outcome
            self.end = end
        }
    }

    /// How a call has ended.
    public struct End: Sendable, Hashable {
        /// A newer node may name other reasons.
        public struct Reason: RawRepresentable, Sendable, Hashable, CustomStringConvertible {
            public let rawValue: String

            public init(rawValue: String) {
                self.rawValue = rawValue
            }

            public var description: String { rawValue }

            public static let hungUp = Reason(rawValue: "HUNG_UP")
            public static let loggedOut = Reason(rawValue: "LOGGED_OUT")
            public static let lost = Reason(rawValue: "LOST")
            /// The call's outcome has the details.
            public static let notAccepted = Reason(rawValue: "NOT_ACCEPTED")
            public static let limitExceeded = Reason(rawValue: "LIMIT_EXCEEDED")
        }

        public enum Party: String, Sendable {
            /// This device.
            case local = "self"
            case peer
            /// Your back end, or a time limit of the invitation.
            case server
        }

        public let reason: Reason
        /// Who has hung up, has logged out or was lost.
        public let by: Party
        /// The text that was passed to ``Call/hangUp(text:)``. It may be empty.
        public let text: String
        /// The time from the answer to the end, not counting a final period in which a device was disconnected.
        public let talkTime: Duration
        /// The call continues on another device of this user.
        public let isMoved: Bool
        /// The call has reached ``Status/endsAt``.
        public let isTimeLimit: Bool
        /// The user has waited alone for somebody who rang, for example after a transfer, and nobody came.
        public let nobodyCame: Bool
        /// The server has ended the call, because no member had media for its no-media timeout.
        public let noMedia: Bool
    }

    /// The result of ``Call/send(_:)``.
    public struct Receipt: Sendable {
        let promise: Promise<Bool>

        /// Waits until a device of the other side has the text. It is false if the call ends first, or if the other
        /// side is ``PeerState/unsupported``, restarts or moves. In a group it is true when all receivers have it.
        public var isDelivered: Bool {
            get async { await promise.value }
        }
    }

    let core: Core
    let record: CallRecord

    init(_ core: Core, _ record: CallRecord) {
        self.core = core
        self.record = record
    }

    /// Exists from the start and never changes, so it suits lists and CallKit. For a call that has rung here it equals
    /// ``Status/callUUID``.
    public var id: UUID { record.key }

    public var status: Status { core.read { record.status } }

    public subscript<Value>(dynamicMember property: KeyPath<Status, Value>) -> Value {
        status[keyPath: property]
    }

    /// Yields the current status, and then each change. The stream finishes after the end.
    public var updates: AsyncStream<Status> {
        core.read { record.updates.stream(startingWith: [record.status], isOver: record.status.end != nil) }
    }

    /// The invitation with the peer.
    public var invitation: Invitation { core.read { Invitation(core, record.main.invitation) } }

    /// One invitation for each member of a team, otherwise only ``invitation``.
    public var invitations: [Invitation] { core.read { record.legs.map { Invitation(core, $0.invitation) } } }

    /// The time since the answer. It stops at the end.
    public var talkTime: Duration { core.read { record.main.talkTime(at: core.scheduler.clock.now) } }

    /// Waits for the outcome of the invitation, also if nobody accepts. Canceling the task neither hangs up nor ends
    /// the wait.
    public var answered: Outcome {
        get async { await record.answered.value }
    }

    /// Waits for the end, which comes after ``answered``. Canceling the task neither hangs up nor ends the wait.
    public var ended: End {
        get async { await record.ended.value }
    }

    /// The texts of the other side, in order, beginning with the first that is unread. Each text goes to one reader.
    /// Until the answer they may come from each device that rings. The stream finishes after the end.
    public var messages: AsyncStream<Message> { record.inbox.stream }

    /// Accepts an incoming call. Begin the media only when ``answered`` is ``Outcome/accepted(response:)``, because the
    /// caller may have hung up in the same moment.
    public func accept() {
        invitation.accept()
    }

    /// Accepts with a text for the caller.
    ///
    /// - Throws: ``RingfleetError`` if the text has more than 8,192 bytes of UTF-8, or has U+0000.
    public func accept(response: String) throws {
        try invitation.accept(response: response)
    }

    /// Sends a text of at most 32,768 bytes to the other side, also while it rings. Texts arrive in order and once.
    /// In a group it goes to all ``Status/members`` who are in the call.
    ///
    /// - Throws: ``RingfleetError`` with the cause `MESSAGE_TEXT`, `MESSAGE_RATE` or `MESSAGE_BACKLOG`. Then the text
    ///   was not sent.
    @discardableResult
    public func send(_ text: String) throws -> Receipt {
        try core.run { Receipt(promise: try record.send(text, over: record.links)) }
    }

    /// Says whether the media from the other side is connected, which it also is during mute and hold. Report false
    /// when you begin to connect, and then each change. Connected media keeps the call during an outage
    /// (docs/apps/long-calls.md).
    public func reportMedia(isConnected: Bool) {
        core.run { record.reportMedia(isConnected: isConnected, from: nil) }
    }

    /// Tells the other side whether the user has put the call on hold. Without `connect`, the app pauses its
    /// media itself.
    public func hold(_ isHeld: Bool) {
        core.run { record.changeMedia { $0.inputs.isHeld = isHeld } }
    }

    /// Cancels, refuses or hangs up, depending on the state. The other side gets the first 256 bytes of the text,
    /// unless the call is canceled.
    public func hangUp(text: String = "") {
        core.run { record.hangUp(text: text) }
    }

    public static func == (left: Call, right: Call) -> Bool {
        left.record === right.record
    }

    public func hash(into hasher: inout Hasher) {
        hasher.combine(id)
    }
}
