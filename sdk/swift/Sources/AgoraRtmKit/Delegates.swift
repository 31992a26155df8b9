import Foundation

/// The events of an ``AgoraRtmKit``. All methods are optional, and are called on the main queue.
public protocol AgoraRtmDelegate: AnyObject {
    func rtmKit(
        _ kit: AgoraRtmKit, connectionStateChanged state: AgoraRtmConnectionState,
        reason: AgoraRtmConnectionChangeReason)
    func rtmKit(_ kit: AgoraRtmKit, messageReceived message: AgoraRtmMessage, fromPeer peerId: String)
    func rtmKit(_ kit: AgoraRtmKit, peersOnlineStatusChanged onlineStatus: [AgoraRtmPeerOnlineStatus])
    /// The token expires in about a minute. Pass a new one to `renewToken`.
    func rtmKitTokenPrivilegeWillExpire(_ kit: AgoraRtmKit)
    /// The token has expired. The kit reconnects after `renewToken`.
    func rtmKitTokenDidExpire(_ kit: AgoraRtmKit)
}

extension AgoraRtmDelegate {
    public func rtmKit(
        _ kit: AgoraRtmKit, connectionStateChanged state: AgoraRtmConnectionState,
        reason: AgoraRtmConnectionChangeReason
    ) {}
    public func rtmKit(_ kit: AgoraRtmKit, messageReceived message: AgoraRtmMessage, fromPeer peerId: String) {}
    public func rtmKit(_ kit: AgoraRtmKit, peersOnlineStatusChanged onlineStatus: [AgoraRtmPeerOnlineStatus]) {}
    public func rtmKitTokenPrivilegeWillExpire(_ kit: AgoraRtmKit) {}
    public func rtmKitTokenDidExpire(_ kit: AgoraRtmKit) {}
}

/// The events of invitations (docs/spec.md, "Callbacks"). All methods are optional, and are called on the main queue.
public protocol AgoraRtmCallDelegate: AnyObject {
    func rtmCallKit(_ callKit: AgoraRtmCallKit, localInvitationReceivedByPeer invitation: AgoraRtmLocalInvitation)
    func rtmCallKit(
        _ callKit: AgoraRtmCallKit, localInvitationAccepted invitation: AgoraRtmLocalInvitation,
        withResponse response: String?)
    func rtmCallKit(
        _ callKit: AgoraRtmCallKit, localInvitationRefused invitation: AgoraRtmLocalInvitation,
        withResponse response: String?)
    func rtmCallKit(_ callKit: AgoraRtmCallKit, localInvitationCanceled invitation: AgoraRtmLocalInvitation)
    func rtmCallKit(
        _ callKit: AgoraRtmCallKit, localInvitationFailure invitation: AgoraRtmLocalInvitation,
        errorCode: AgoraRtmLocalInvitationErrorCode)
    func rtmCallKit(_ callKit: AgoraRtmCallKit, remoteInvitationReceived invitation: AgoraRtmRemoteInvitation)
    func rtmCallKit(_ callKit: AgoraRtmCallKit, remoteInvitationAccepted invitation: AgoraRtmRemoteInvitation)
    func rtmCallKit(_ callKit: AgoraRtmCallKit, remoteInvitationRefused invitation: AgoraRtmRemoteInvitation)
    func rtmCallKit(_ callKit: AgoraRtmCallKit, remoteInvitationCanceled invitation: AgoraRtmRemoteInvitation)
    func rtmCallKit(
        _ callKit: AgoraRtmCallKit, remoteInvitationFailure invitation: AgoraRtmRemoteInvitation,
        errorCode: AgoraRtmRemoteInvitationErrorCode)
}

extension AgoraRtmCallDelegate {
    public func rtmCallKit(
        _ callKit: AgoraRtmCallKit, localInvitationReceivedByPeer invitation: AgoraRtmLocalInvitation
    ) {}
    public func rtmCallKit(
        _ callKit: AgoraRtmCallKit, localInvitationAccepted invitation: AgoraRtmLocalInvitation,
        withResponse response: String?
    ) {}
    public func rtmCallKit(
        _ callKit: AgoraRtmCallKit, localInvitationRefused invitation: AgoraRtmLocalInvitation,
        withResponse response: String?
    ) {}
    public func rtmCallKit(_ callKit: AgoraRtmCallKit, localInvitationCanceled invitation: AgoraRtmLocalInvitation) {}
    public func rtmCallKit(
        _ callKit: AgoraRtmCallKit, localInvitationFailure invitation: AgoraRtmLocalInvitation,
        errorCode: AgoraRtmLocalInvitationErrorCode
    ) {}
    public func rtmCallKit(_ callKit: AgoraRtmCallKit, remoteInvitationReceived invitation: AgoraRtmRemoteInvitation) {}
    public func rtmCallKit(_ callKit: AgoraRtmCallKit, remoteInvitationAccepted invitation: AgoraRtmRemoteInvitation) {}
    public func rtmCallKit(_ callKit: AgoraRtmCallKit, remoteInvitationRefused invitation: AgoraRtmRemoteInvitation) {}
    public func rtmCallKit(_ callKit: AgoraRtmCallKit, remoteInvitationCanceled invitation: AgoraRtmRemoteInvitation) {}
    public func rtmCallKit(
        _ callKit: AgoraRtmCallKit, remoteInvitationFailure invitation: AgoraRtmRemoteInvitation,
        errorCode: AgoraRtmRemoteInvitationErrorCode
    ) {}
}
