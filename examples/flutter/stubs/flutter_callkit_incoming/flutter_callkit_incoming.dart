// A stub for the analyzer. It declares only what the example uses.

import 'entities/entities.dart';

abstract class FlutterCallkitIncoming {
  external static Stream<CallEvent?> get onEvent;
  external static Future<void> onBackgroundMessage(Future<void> Function(CallEvent) handler);
  external static Future<List<CallKitParams>> activeCalls();
  external static Future<void> showCallkitIncoming(CallKitParams params);
  external static Future<void> showMissCallNotification(CallKitParams params);
  external static Future<void> startCall(CallKitParams params);
  external static Future<void> setCallConnected(String id);
  external static Future<void> endCall(String id);
  external static Future<String?> getDevicePushTokenVoIP();
  external static Future<bool> canUseFullScreenIntent();
  external static Future<bool> requestFullIntentPermission();
}
