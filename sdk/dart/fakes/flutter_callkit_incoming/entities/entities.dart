class CallKitParams {
  const CallKitParams({
    required this.id,
    this.nameCaller,
    this.avatar,
    this.handle,
    this.type,
    this.duration,
    this.isAccepted = false,
    this.missedCallNotification,
    this.extra,
    this.ios,
  });

  final String id;
  final String? nameCaller, avatar, handle;
  final int? type, duration;
  final bool isAccepted;
  final NotificationParams? missedCallNotification;
  final Map<String, dynamic>? extra;
  final IOSParams? ios;
}

class NotificationParams {
  const NotificationParams({this.showNotification, this.isShowCallback});

  final bool? showNotification, isShowCallback;
}

class IOSParams {
  const IOSParams({
    this.normalHandle,
    this.supportsDTMF,
    this.supportsGrouping,
    this.supportsUngrouping,
    this.configureAudioSession,
  });

  final int? normalHandle;
  final bool? supportsDTMF, supportsGrouping, supportsUngrouping, configureAudioSession;
}

sealed class CallEvent {}

sealed class _WithCall extends CallEvent {
  _WithCall(this.callKitParams);

  final CallKitParams callKitParams;
}

class CallEventActionDidUpdateDevicePushTokenVoip extends CallEvent {}

class CallEventActionCallIncoming extends _WithCall {
  CallEventActionCallIncoming(super.callKitParams);
}

class CallEventActionCallStart extends _WithCall {
  CallEventActionCallStart(super.callKitParams);
}

class CallEventActionCallAccept extends _WithCall {
  CallEventActionCallAccept(super.callKitParams);
}

class CallEventActionCallDecline extends _WithCall {
  CallEventActionCallDecline(super.callKitParams);
}

class CallEventActionCallEnded extends _WithCall {
  CallEventActionCallEnded(super.callKitParams);
}

class CallEventActionCallTimeout extends CallEvent {
  CallEventActionCallTimeout(this.id);

  final String id;
}

class CallEventActionCallToggleHold extends CallEvent {
  CallEventActionCallToggleHold(this.id, this.isOnHold);

  final String id;
  final bool isOnHold;
}

class CallEventActionCallToggleMute extends CallEvent {
  CallEventActionCallToggleMute(this.id, this.isMuted);

  final String id;
  final bool isMuted;
}

class CallEventActionCallToggleAudioSession extends CallEvent {
  CallEventActionCallToggleAudioSession(this.isActive);

  final bool isActive;
}
