import Foundation
import Ringfleet

/// The caller's view of an invitation. Set its properties, and pass it to ``AgoraRtmCallKit/send(_:completion:)``.
public final class AgoraRtmLocalInvitation: NSObject, @unchecked Sendable {
    struct Fields {
        var calleeId = ""
        var content: String?
        var channelId: String?
        var response: String?
        var state = AgoraRtmLocalInvitationState.idle
        /// Nil until it is sent.
        var sent: Invitation?
    }

    let fields = Locked(Fields())

    public override init() {
        super.init()
    }

    public convenience init(calleeId: String) {
        self.init()
        self.calleeId = calleeId
    }

    public var calleeId: String {
        get { fields.withLock { $0.calleeId } }
        set { fields.withLock { $0.calleeId = newValue } }
    }

    /// At most 8,192 bytes of UTF-8.
    public var content: String? {
        get { fields.withLock { $0.content } }
        set { fields.withLock { $0.content = newValue } }
    }

    /// At most 64 bytes of UTF-8.
    public var channelId: String? {
        get { fields.withLock { $0.channelId } }
        set { fields.withLock { $0.channelId = newValue } }
    }

    public var response: String? { fields.withLock { $0.response } }

    /// The state changes right before the delegate is called.
    public var state: AgoraRtmLocalInvitationState { fields.withLock { $0.state } }
}

/// The callee's view of an invitation.
public final class AgoraRtmRemoteInvitation: NSObject, @unchecked Sendable {
    public let callerId: String
    public let content: String?
    public let channelId: String?

    let invitation: Invitation
    let fields = Locked<(response: String?, state: AgoraRtmRemoteInvitationState)>((nil, .invitationReceived))

    init(_ invitation: Invitation) {
        let status = invitation.status
        self.invitation = invitation
        callerId = status.peer
        content = status.content
        channelId = status.channelID
        super.init()
    }

    /// The text for the caller, of at most 8,192 bytes of UTF-8. Set it before `accept` or `refuse`.
    public var response: String? {
        get { fields.withLock { $0.response } }
        set { fields.withLock { $0.response = newValue } }
    }

    /// The state changes with `accept`, and right before the delegate gets the outcome.
    public var state: AgoraRtmRemoteInvitationState { fields.withLock { $0.state } }
}
