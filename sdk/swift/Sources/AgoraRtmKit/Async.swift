// The old SDK is written in Objective-C, so Swift gives each of its methods with a completion handler an async form.

extension AgoraRtmKit {
    @discardableResult
    public func login(byToken token: String?, user userId: String) async -> AgoraRtmLoginErrorCode {
        await withCheckedContinuation { continuation in
            login(byToken: token, user: userId) { continuation.resume(returning: $0) }
        }
    }

    @discardableResult
    public func logout() async -> AgoraRtmLogoutErrorCode {
        await withCheckedContinuation { continuation in
            logout { continuation.resume(returning: $0) }
        }
    }

    @discardableResult
    public func renewToken(_ token: String) async -> (String, AgoraRtmRenewTokenErrorCode) {
        await withCheckedContinuation { continuation in
            renewToken(token) { continuation.resume(returning: ($0, $1)) }
        }
    }

    @discardableResult
    public func queryPeersOnlineStatus(_ peerIds: [String]) async -> (
        [AgoraRtmPeerOnlineStatus]?, AgoraRtmQueryPeersOnlineErrorCode
    ) {
        await withCheckedContinuation { continuation in
            queryPeersOnlineStatus(peerIds) { continuation.resume(returning: ($0, $1)) }
        }
    }

    @discardableResult
    public func subscribePeersOnlineStatus(_ peerIds: [String]) async -> AgoraRtmPeerSubscriptionStatusErrorCode {
        await withCheckedContinuation { continuation in
            subscribePeersOnlineStatus(peerIds) { continuation.resume(returning: $0) }
        }
    }

    @discardableResult
    public func unsubscribePeersOnlineStatus(_ peerIds: [String]) async -> AgoraRtmPeerSubscriptionStatusErrorCode {
        await withCheckedContinuation { continuation in
            unsubscribePeersOnlineStatus(peerIds) { continuation.resume(returning: $0) }
        }
    }

    @discardableResult
    public func send(_ message: AgoraRtmMessage, toPeer peerId: String) async -> AgoraRtmSendPeerMessageErrorCode {
        await withCheckedContinuation { continuation in
            send(message, toPeer: peerId) { continuation.resume(returning: $0) }
        }
    }

    @discardableResult
    public func send(
        _ message: AgoraRtmMessage, toPeer peerId: String, sendMessageOptions options: AgoraRtmSendMessageOptions
    ) async -> AgoraRtmSendPeerMessageErrorCode {
        await withCheckedContinuation { continuation in
            send(message, toPeer: peerId) { continuation.resume(returning: $0) }
        }
    }
}

extension AgoraRtmCallKit {
    @discardableResult
    public func send(_ invitation: AgoraRtmLocalInvitation) async -> AgoraRtmInvitationApiCallErrorCode {
        await withCheckedContinuation { continuation in
            send(invitation) { continuation.resume(returning: $0) }
        }
    }

    @discardableResult
    public func cancel(_ invitation: AgoraRtmLocalInvitation) async -> AgoraRtmInvitationApiCallErrorCode {
        await withCheckedContinuation { continuation in
            cancel(invitation) { continuation.resume(returning: $0) }
        }
    }

    @discardableResult
    public func accept(_ invitation: AgoraRtmRemoteInvitation) async -> AgoraRtmInvitationApiCallErrorCode {
        await withCheckedContinuation { continuation in
            accept(invitation) { continuation.resume(returning: $0) }
        }
    }

    @discardableResult
    public func refuse(_ invitation: AgoraRtmRemoteInvitation) async -> AgoraRtmInvitationApiCallErrorCode {
        await withCheckedContinuation { continuation in
            refuse(invitation) { continuation.resume(returning: $0) }
        }
    }
}
