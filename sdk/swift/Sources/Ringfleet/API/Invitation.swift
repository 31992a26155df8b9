import Foundation

/// One attempt to start a call, from the send to its outcome. Use it if your app itself handles what follows the
/// accept, and ``Call`` otherwise.
///
/// The properties of ``Status`` are also properties of the invitation, such as `invitation.state`. The methods return
/// at once, and have no effect in a state or a direction in which they make no sense.
@dynamicMemberLookup
public struct Invitation: Identifiable, Hashable, @unchecked Sendable {
    public enum State: String, Sendable {
        /// No device of the callee shows it yet.
        case sending
        case ringing
        /// The callee has accepted, and the two devices are confirming it.
        case accepting
        /// This side has canceled or refused, and the node is about to confirm it.
        case ending
        case accepted, refused, canceled, failed
    }

    /// An invitation at one moment.
    public struct Status: Sendable, Hashable {
        /// The id in events and in the API. An outgoing invitation gets it when the node has accepted the Send.
        public let invitationID: String?
        public let direction: Direction
        /// The other user.
        public let peer: String
        public let content: String
        public let channelID: String
        public let state: State
        /// No device of the callee is connected, so nothing rings yet. A device that connects in time will ring.
        public let isCalleeOffline: Bool
        public let outcome: Outcome?
        package let phase: Phase
        let appearance: Appearance

        /// The other user's name, as plain text. A caller learns it when the call rings.
        public var peerName: String? { appearance.name }
        public var peerPicture: URL? { appearance.picture }
        public var isVideo: Bool { appearance.isVideo }

        /// The `call_uuid` of events and of the API.
        public var callUUID: UUID? { invitationID.flatMap(UUID.init(invitationID:)) }
    }

    let core: Core
    let record: InvitationRecord

    init(_ core: Core, _ record: InvitationRecord) {
        self.core = core
        self.record = record
    }

    /// Exists from the start and never changes, so it suits lists and CallKit. For an incoming invitation it equals
    /// ``Status/callUUID``.
    public var id: UUID { record.key }

    public var status: Status { core.read { record.status } }

    public subscript<Value>(dynamicMember property: KeyPath<Status, Value>) -> Value {
        status[keyPath: property]
    }

    /// Yields the current status, and then each change. The stream finishes after the outcome.
    public var updates: AsyncStream<Status> {
        core.read { record.updates.stream(startingWith: [record.status], isOver: record.outcome != nil) }
    }

    /// Waits for the outcome. Canceling the task neither cancels the invitation nor ends the wait.
    public var ended: Outcome {
        get async { await record.ended.value }
    }

    /// The time until the state ends by itself, if it is known.
    public var remaining: Duration? {
        core.read { record.outcome == nil ? record.deadline.map { max($0 - core.scheduler.clock.now, .zero) } : nil }
    }

    /// Accepts an incoming invitation. Begin the call only when ``ended`` is ``Outcome/accepted(response:)``, because
    /// the caller may have canceled in the same moment.
    public func accept() {
        _ = reply(accept: true, response: "")
    }

    /// Accepts with a text for the caller.
    ///
    /// - Throws: ``RingfleetError`` if the text has more than 8,192 bytes of UTF-8, or has U+0000.
    public func accept(response: String) throws {
        try Check.text(response, named: "response")
        _ = reply(accept: true, response: response)
    }

    /// Refuses an incoming invitation. A response of more than 8,192 bytes is cut.
    public func refuse(response: String = "") {
        _ = reply(accept: false, response: response)
    }

    /// Withdraws an outgoing invitation. It may still end as accepted if the callee was faster.
    public func cancel() {
        _ = tryCancel()
    }

    public static func == (left: Invitation, right: Invitation) -> Bool {
        left.record === right.record
    }

    public func hash(into hasher: inout Hasher) {
        hasher.combine(id)
    }
}

/// One invitation for each of several users. The first to accept takes the call, unless the group is open.
public struct GroupInvitation: @unchecked Sendable {
    let core: Core
    let record: GroupRecord

    /// In the order in which the users were added.
    public var invitations: [Invitation] {
        core.read { record.members.map { Invitation(core, $0) } }
    }

    /// The state of the invitation that has progressed furthest. If all have ended without an accept, it is the state
    /// of the one that ended last.
    public var state: Invitation.State { core.read { record.state } }

    /// The invitation of the user who has taken the call, or was the first to join.
    public var accepted: Invitation? {
        core.read { record.accepted.map { Invitation(core, $0) } }
    }

    /// Waits until all invitations have ended for the first time, and returns ``accepted``.
    public var ended: Invitation? {
        get async {
            await record.ended.value
            return accepted
        }
    }

    /// Invites one more user, or invites a user again after that user's invitation has ended.
    ///
    /// - Returns: Nil if the call is taken, or has ended without an accept. An open group that somebody has joined
    ///   always takes more users.
    @discardableResult
    public func add(_ callee: String) throws -> Invitation? {
        try core.run {
            try core.phone.checkCallee(callee)
            core.phone.watch(record)
            return record.add(callee, to: core.invitations).map { Invitation(core, $0) }
        }
    }

    /// Withdraws the invitation of one user.
    public func remove(_ callee: String) {
        core.run {
            for member in record.members where member.peer == callee { core.invitations.cancel(member) }
        }
    }

    /// Withdraws the invitations of all users who have not answered.
    public func cancel() {
        core.run {
            for member in record.members { core.invitations.cancel(member) }
        }
    }
}
