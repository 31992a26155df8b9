// The values have the names and the order of agora_rtm. toJson returns the number of its native SDKs.

enum RtmMessageType {
  undefined,
  text,
  raw;

  int toJson() => index;
}

enum RtmConnectionState {
  disconnected,
  connecting,
  connected,
  reconnecting,
  aborted;

  int toJson() => index + 1;
}

enum RtmConnectionChangeReason {
  login,
  loginSuccess,
  loginFailure,
  loginTimeout,
  interrupt,
  logout,
  bannedByServer,
  remoteLogin,
  tokenExpired;

  int toJson() => index + 1;
}

/// No user is ever [unreachable].
enum RtmPeerOnlineState {
  online,
  unreachable,
  offline;

  int toJson() => index;
}

enum RtmPeerSubscriptionOption { onlineStatus }

enum RtmLogFilter { off, info, warn, error, critical, mask }

enum RtmLocalInvitationState {
  idle,
  sentToRemote,
  receivedByRemote,
  acceptedByRemote,

  /// The callee has refused, despite the name.
  refusedByLocal,
  canceled,
  failure;

  int toJson() => index;
}

enum RtmRemoteInvitationState {
  idle,
  invitationReceived,
  acceptSentToLocal,
  refused,
  accepted,
  canceled,
  failure;

  int toJson() => index;
}

enum RtmAreaCode { CN, NA, EU, AS, JP, IN, GLOB }

enum RtmCloudProxyType { noneProxy, tcpProxy }
