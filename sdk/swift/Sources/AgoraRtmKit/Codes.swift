// The states and codes of Agora's RTM SDK 1.x, with its names and numbers. Some of them never occur here, and exist so
// that an app's `switch` compiles.

public enum AgoraRtmLocalInvitationState: Int, Sendable {
    case idle, sentToRemote, receivedByRemote, acceptedByRemote, refusedByRemote, canceled, failure
}

public enum AgoraRtmRemoteInvitationState: Int, Sendable {
    case idle, invitationReceived, acceptSentToLocal, refused, accepted, canceled, failure
}

public enum AgoraRtmLocalInvitationErrorCode: Int, Sendable {
    case ok, remoteOffline, remoteNoResponse, expire, notLoggedIn
}

public enum AgoraRtmRemoteInvitationErrorCode: Int, Sendable {
    case ok, localOffline, acceptFailure, expire
}

/// The result of `send`, `cancel`, `accept` and `refuse`. The codes from 100 on are ringfleet's (docs/codes.md).
public enum AgoraRtmInvitationApiCallErrorCode: Int, Sendable {
    /// The old SDK has this misspelling.
    case invalidAugment = 1
    case notStarted, alreadyEnd, alreadyAccept, alreadySent
    case limitExceeded = 100
    case notFound, forbidden, unavailable
    case ok = 0
}

public enum AgoraRtmConnectionState: Int, Sendable {
    case disconnected = 1
    case connecting, connected, reconnecting, aborted
}

public enum AgoraRtmConnectionChangeReason: Int, Sendable {
    case login = 1
    case loginSuccess, loginFailure, loginTimeout, interrupted, logout, bannedByServer, remoteLogin, tokenExpired
}

public enum AgoraRtmLoginErrorCode: Int, Sendable {
    case ok, unknown, rejected, invalidArgument, invalidAppId, invalidToken, tokenExpired, notAuthorized
    case alreadyLogin, timeout, loginTooOften
    case loginNotInitialized = 101
}

public enum AgoraRtmLogoutErrorCode: Int, Sendable {
    case ok, rejected
    case notInitialized = 101
    case notLoggedIn
}

public enum AgoraRtmRenewTokenErrorCode: Int, Sendable {
    case ok, failure, invalidArgument, rejected, tooOften, tokenExpired, invalidToken
    case notInitialized = 101
    case notLoggedIn
}

public enum AgoraRtmPeerOnlineState: Int, Sendable {
    case online, unreachable, offline
}

public enum AgoraRtmQueryPeersOnlineErrorCode: Int, Sendable {
    case ok, failure, invalidArgument, rejected, timeout, tooOften
    case notInitialized = 101
    case notLoggedIn
}

// swift-format-ignore: AlwaysUseLowerCamelCase
/// Swift imports these codes of the old SDK under their full names, because they have no common prefix.
public enum AgoraRtmPeerSubscriptionStatusErrorCode: Int, Sendable {
    case AgoraRtmPeerSubscriptionStatusErrorOk
    case AgoraRtmPeerSubscriptionStatusErrorFailure
    case AgoraRtmPeerSubscriptionStatusErrorInvalidArgument
    case AgoraRtmPeerSubscriptionStatusErrorRejected
    case AgoraRtmPeerSubscriptionStatusErrorTimeout
    case AgoraRtmPeerSubscriptionStatusErrorTooOften
    case PEER_SUBSCRIPTION_STATUS_ERR_OVERFLOW
    case AgoraRtmPeerSubscriptionStatusErrorNotInitialized = 101
    case AgoraRtmPeerSubscriptionStatusErrorNotLoggedIn
}

public enum AgoraRtmSendPeerMessageErrorCode: Int, Sendable {
    case ok, failure, timeout, peerUnreachable, cachedByServer, tooOften, invalidUserId, invalidMessage
    /// The old SDK has this misspelling.
    case imcompatibleMessage
    case notInitialized = 101
    case notLoggedIn
}

public enum AgoraRtmMessageType: Int, Sendable {
    case undefined, text, raw
}

public enum AgoraRtmLogFilter: Int, Sendable {
    case off = 0
    case critical = 0x08
    case error = 0x0C
    case warn = 0x0E
    case info = 0x0F

    /// All levels. Its number differs from the old SDK's 0x80F, which has no effect because the kit writes no log.
    public static let mask = Self.info
}
