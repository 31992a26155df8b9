import Foundation

/// Forwards between an ``AgoraRtmCallKit`` and its counterpart in Objective-C.
final class CallKitBridge: AgoraRtmCallDelegate {
    private let calls: AgoraRtmCallKit
    private let listener: Listener

    /// The counterpart keeps a sent invitation until its last event, so it needs those events even without a delegate.
    /// Incoming invitations still wait for the request `listen`.
    init(_ calls: AgoraRtmCallKit, listener: @escaping Listener) {
        self.calls = calls
        self.listener = listener
        calls.weakDelegate.object = self
    }

    func perform(_ request: Request, on invitation: AnyObject?, _ complete: @escaping (Answer) -> Void) {
        switch (request.method, invitation) {
        case ("listen", _):
            calls.callDelegate = self
        case ("send", let local as AgoraRtmLocalInvitation):
            local.calleeId = request.user ?? ""
            local.content = request.content
            local.channelId = request.channelId
            calls.send(local) { complete(Answer($0)) }
        case ("cancel", let local as AgoraRtmLocalInvitation):
            calls.cancel(local) { complete(Answer($0)) }
        case ("accept", let remote as AgoraRtmRemoteInvitation):
            remote.response = request.response
            calls.accept(remote) { complete(Answer($0)) }
        case ("refuse", let remote as AgoraRtmRemoteInvitation):
            remote.response = request.response
            calls.refuse(remote) { complete(Answer($0)) }
        default:  // Objective-C lets an app pass nil as the invitation.
            Completion(complete)(Answer(AgoraRtmInvitationApiCallErrorCode.invalidAugment))
        }
    }

    func rtmCallKit(_: AgoraRtmCallKit, localInvitationReceivedByPeer local: AgoraRtmLocalInvitation) {
        tell("receivedByPeer", local)
    }

    func rtmCallKit(_: AgoraRtmCallKit, localInvitationAccepted local: AgoraRtmLocalInvitation, withResponse: String?) {
        tell("accepted", local)
    }

    func rtmCallKit(_: AgoraRtmCallKit, localInvitationRefused local: AgoraRtmLocalInvitation, withResponse: String?) {
        tell("refused", local)
    }

    func rtmCallKit(_: AgoraRtmCallKit, localInvitationCanceled local: AgoraRtmLocalInvitation) {
        tell("canceled", local)
    }

    func rtmCallKit(
        _: AgoraRtmCallKit, localInvitationFailure local: AgoraRtmLocalInvitation,
        errorCode: AgoraRtmLocalInvitationErrorCode
    ) {
        tell("failure", local, code: errorCode.rawValue)
    }

    func rtmCallKit(_: AgoraRtmCallKit, remoteInvitationReceived remote: AgoraRtmRemoteInvitation) {
        _ = Unmanaged.passRetained(remote)  // The listener owns this handle.
        tell("received", remote)
    }

    func rtmCallKit(_: AgoraRtmCallKit, remoteInvitationAccepted remote: AgoraRtmRemoteInvitation) {
        tell("accepted", remote)
    }

    func rtmCallKit(_: AgoraRtmCallKit, remoteInvitationRefused remote: AgoraRtmRemoteInvitation) {
        tell("refused", remote)
    }

    func rtmCallKit(_: AgoraRtmCallKit, remoteInvitationCanceled remote: AgoraRtmRemoteInvitation) {
        tell("canceled", remote)
    }

    func rtmCallKit(
        _: AgoraRtmCallKit, remoteInvitationFailure remote: AgoraRtmRemoteInvitation,
        errorCode: AgoraRtmRemoteInvitationErrorCode
    ) {
        tell("failure", remote, code: errorCode.rawValue)
    }

    private func tell(_ event: String, _ invitation: AnyObject, code: Int? = nil) {
        Answer(event: event, code: code).withJSON { listener($0, Unmanaged.passUnretained(invitation).toOpaque()) }
    }
}
