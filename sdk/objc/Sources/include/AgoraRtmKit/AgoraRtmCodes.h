// The states and codes of Agora's RTM SDK 1.x, with its names and numbers. Some of them never occur here, and exist so
// that an app's `switch` compiles.

#import <Foundation/Foundation.h>

typedef NS_ENUM(NSInteger, AgoraRtmLocalInvitationState) {
    AgoraRtmLocalInvitationStateIdle = 0,
    AgoraRtmLocalInvitationStateSentToRemote = 1,
    AgoraRtmLocalInvitationStateReceivedByRemote = 2,
    AgoraRtmLocalInvitationStateAcceptedByRemote = 3,
    AgoraRtmLocalInvitationStateRefusedByRemote = 4,
    AgoraRtmLocalInvitationStateCanceled = 5,
    AgoraRtmLocalInvitationStateFailure = 6,
};

typedef NS_ENUM(NSInteger, AgoraRtmRemoteInvitationState) {
    AgoraRtmRemoteInvitationStateIdle = 0,
    AgoraRtmRemoteInvitationStateInvitationReceived = 1,
    AgoraRtmRemoteInvitationStateAcceptSentToLocal = 2,
    AgoraRtmRemoteInvitationStateRefused = 3,
    AgoraRtmRemoteInvitationStateAccepted = 4,
    AgoraRtmRemoteInvitationStateCanceled = 5,
    AgoraRtmRemoteInvitationStateFailure = 6,
};

typedef NS_ENUM(NSInteger, AgoraRtmLocalInvitationErrorCode) {
    AgoraRtmLocalInvitationErrorOk = 0,
    AgoraRtmLocalInvitationErrorRemoteOffline = 1,
    AgoraRtmLocalInvitationErrorRemoteNoResponse = 2,
    AgoraRtmLocalInvitationErrorExpire = 3,
    AgoraRtmLocalInvitationErrorNotLoggedIn = 4,
};

typedef NS_ENUM(NSInteger, AgoraRtmRemoteInvitationErrorCode) {
    AgoraRtmRemoteInvitationErrorOk = 0,
    AgoraRtmRemoteInvitationErrorLocalOffline = 1,
    AgoraRtmRemoteInvitationErrorAcceptFailure = 2,
    AgoraRtmRemoteInvitationErrorExpire = 3,
};

/// The codes from 100 on are ringfleet's (docs/codes.md).
typedef NS_ENUM(NSInteger, AgoraRtmInvitationApiCallErrorCode) {
    AgoraRtmInvitationApiCallErrorOk = 0,
    AgoraRtmInvitationApiCallErrorInvalidAugment = 1,
    AgoraRtmInvitationApiCallErrorNotStarted = 2,
    AgoraRtmInvitationApiCallErrorAlreadyEnd = 3,
    AgoraRtmInvitationApiCallErrorAlreadyAccept = 4,
    AgoraRtmInvitationApiCallErrorAlreadySent = 5,
    AgoraRtmInvitationApiCallErrorLimitExceeded = 100,
    AgoraRtmInvitationApiCallErrorNotFound = 101,
    AgoraRtmInvitationApiCallErrorForbidden = 102,
    AgoraRtmInvitationApiCallErrorUnavailable = 103,
};

typedef NS_ENUM(NSInteger, AgoraRtmConnectionState) {
    AgoraRtmConnectionStateDisconnected = 1,
    AgoraRtmConnectionStateConnecting = 2,
    AgoraRtmConnectionStateConnected = 3,
    AgoraRtmConnectionStateReconnecting = 4,
    AgoraRtmConnectionStateAborted = 5,
};

typedef NS_ENUM(NSInteger, AgoraRtmConnectionChangeReason) {
    AgoraRtmConnectionChangeReasonLogin = 1,
    AgoraRtmConnectionChangeReasonLoginSuccess = 2,
    AgoraRtmConnectionChangeReasonLoginFailure = 3,
    AgoraRtmConnectionChangeReasonLoginTimeout = 4,
    AgoraRtmConnectionChangeReasonInterrupted = 5,
    AgoraRtmConnectionChangeReasonLogout = 6,
    AgoraRtmConnectionChangeReasonBannedByServer = 7,
    AgoraRtmConnectionChangeReasonRemoteLogin = 8,
    AgoraRtmConnectionChangeReasonTokenExpired = 9,
};

typedef NS_ENUM(NSInteger, AgoraRtmLoginErrorCode) {
    AgoraRtmLoginErrorOk = 0,
    AgoraRtmLoginErrorUnknown = 1,
    AgoraRtmLoginErrorRejected = 2,
    AgoraRtmLoginErrorInvalidArgument = 3,
    AgoraRtmLoginErrorInvalidAppId = 4,
    AgoraRtmLoginErrorInvalidToken = 5,
    AgoraRtmLoginErrorTokenExpired = 6,
    AgoraRtmLoginErrorNotAuthorized = 7,
    AgoraRtmLoginErrorAlreadyLogin = 8,
    AgoraRtmLoginErrorTimeout = 9,
    AgoraRtmLoginErrorLoginTooOften = 10,
    AgoraRtmLoginErrorLoginNotInitialized = 101,
};

typedef NS_ENUM(NSInteger, AgoraRtmLogoutErrorCode) {
    AgoraRtmLogoutErrorOk = 0,
    AgoraRtmLogoutErrorRejected = 1,
    AgoraRtmLogoutErrorNotInitialized = 101,
    AgoraRtmLogoutErrorNotLoggedIn = 102,
};

typedef NS_ENUM(NSInteger, AgoraRtmRenewTokenErrorCode) {
    AgoraRtmRenewTokenErrorOk = 0,
    AgoraRtmRenewTokenErrorFailure = 1,
    AgoraRtmRenewTokenErrorInvalidArgument = 2,
    AgoraRtmRenewTokenErrorRejected = 3,
    AgoraRtmRenewTokenErrorTooOften = 4,
    AgoraRtmRenewTokenErrorTokenExpired = 5,
    AgoraRtmRenewTokenErrorInvalidToken = 6,
    AgoraRtmRenewTokenErrorNotInitialized = 101,
    AgoraRtmRenewTokenErrorNotLoggedIn = 102,
};

typedef NS_ENUM(NSInteger, AgoraRtmPeerOnlineState) {
    AgoraRtmPeerOnlineStateOnline = 0,
    AgoraRtmPeerOnlineStateUnreachable = 1,
    AgoraRtmPeerOnlineStateOffline = 2,
};

typedef NS_ENUM(NSInteger, AgoraRtmQueryPeersOnlineErrorCode) {
    AgoraRtmQueryPeersOnlineErrorOk = 0,
    AgoraRtmQueryPeersOnlineErrorFailure = 1,
    AgoraRtmQueryPeersOnlineErrorInvalidArgument = 2,
    AgoraRtmQueryPeersOnlineErrorRejected = 3,
    AgoraRtmQueryPeersOnlineErrorTimeout = 4,
    AgoraRtmQueryPeersOnlineErrorTooOften = 5,
    AgoraRtmQueryPeersOnlineErrorNotInitialized = 101,
    AgoraRtmQueryPeersOnlineErrorNotLoggedIn = 102,
};

typedef NS_ENUM(NSInteger, AgoraRtmPeerSubscriptionStatusErrorCode) {
    AgoraRtmPeerSubscriptionStatusErrorOk = 0,
    AgoraRtmPeerSubscriptionStatusErrorFailure = 1,
    AgoraRtmPeerSubscriptionStatusErrorInvalidArgument = 2,
    AgoraRtmPeerSubscriptionStatusErrorRejected = 3,
    AgoraRtmPeerSubscriptionStatusErrorTimeout = 4,
    AgoraRtmPeerSubscriptionStatusErrorTooOften = 5,
    AgoraRtmPeerSubscriptionStatusErrorOverflow = 6,
    AgoraRtmPeerSubscriptionStatusErrorNotInitialized = 101,
    AgoraRtmPeerSubscriptionStatusErrorNotLoggedIn = 102,
};

typedef NS_ENUM(NSInteger, AgoraRtmSendPeerMessageErrorCode) {
    AgoraRtmSendPeerMessageErrorOk = 0,
    AgoraRtmSendPeerMessageErrorFailure = 1,
    AgoraRtmSendPeerMessageErrorTimeout = 2,
    AgoraRtmSendPeerMessageErrorPeerUnreachable = 3,
    AgoraRtmSendPeerMessageErrorCachedByServer = 4,
    AgoraRtmSendPeerMessageErrorTooOften = 5,
    AgoraRtmSendPeerMessageErrorInvalidUserId = 6,
    AgoraRtmSendPeerMessageErrorInvalidMessage = 7,
    AgoraRtmSendPeerMessageErrorImcompatibleMessage = 8,
    AgoraRtmSendPeerMessageErrorNotInitialized = 101,
    AgoraRtmSendPeerMessageErrorNotLoggedIn = 102,
};

typedef NS_ENUM(NSInteger, AgoraRtmMessageType) {
    AgoraRtmMessageTypeUndefined = 0,
    AgoraRtmMessageTypeText = 1,
    AgoraRtmMessageTypeRaw = 2,
    AgoraRtmMessageTypeFile = 3,
    AgoraRtmMessageTypeImage = 4,
};

typedef NS_ENUM(NSInteger, AgoraRtmLogFilter) {
    AgoraRtmLogFilterOff = 0,
    AgoraRtmLogFilterCritical = 0x08,
    AgoraRtmLogFilterError = 0x0C,
    AgoraRtmLogFilterWarn = 0x0E,
    AgoraRtmLogFilterInfo = 0x0F,
    AgoraRtmLogFilterMask = 0x80F,
};
