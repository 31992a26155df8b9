// A stub for the analyzer. It declares only what the example uses.

class CallKitParams {
  external CallKitParams({
    required String id,
    String? nameCaller,
    String? avatar,
    int? type,
    String? handle,
    int? duration,
    Map<String, dynamic>? extra,
  });

  external String get id;
  external String? get handle;
  external bool get isAccepted;
  external Map<String, dynamic>? get extra;
}

sealed class CallEvent {}

abstract class CallEventActionDidUpdateDevicePushTokenVoip extends CallEvent {}

abstract class CallEventActionCallIncoming extends CallEvent {
  CallKitParams get callKitParams;
}

abstract class CallEventActionCallAccept extends CallEvent {
  CallKitParams get callKitParams;
}

abstract class CallEventActionCallDecline extends CallEvent {
  CallKitParams get callKitParams;
}

abstract class CallEventActionCallEnded extends CallEvent {
  CallKitParams get callKitParams;
}
