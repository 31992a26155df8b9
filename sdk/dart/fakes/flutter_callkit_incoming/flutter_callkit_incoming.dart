import 'dart:async';

import 'entities/entities.dart';
import 'fake.dart';

abstract class FlutterCallkitIncoming {
  static FakeScreen get _screen => FakeScreen.current;

  /// Fault: each use makes a new stream, whose listener replaces the earlier listener.
  static Stream<CallEvent?> get onEvent {
    final events = StreamController<CallEvent?>.broadcast(sync: true);
    events.onListen = () => _screen.listener = events.add;
    events.onCancel = () => _screen.listener = null;
    return events.stream;
  }

  static Future<void> onBackgroundMessage(Future<void> Function(CallEvent) handler) =>
      Future(() => (_screen as FakeAndroid).backgroundHandler = handler);
  static Future<List<CallKitParams>> activeCalls() => Future(_screen.activeCalls);
  static Future<void> showCallkitIncoming(CallKitParams params) => Future(() => _screen.showIncoming(params));
  static Future<void> hideCallkitIncoming(CallKitParams params) => Future(() => _screen.hide(params.id));
  static Future<void> showMissCallNotification(CallKitParams params) =>
      Future(() => _screen.missed[params.id] = params.nameCaller);
  static Future<void> startCall(CallKitParams params) => Future(() => _screen.startCall(params));
  static Future<void> setCallConnected(String id) => Future(() => _screen.setConnected(id));
  static Future<void> muteCall(String id, {bool isMuted = true}) => Future(() => _screen.muteCall(id, isMuted));
  static Future<void> holdCall(String id, {bool isOnHold = true}) => Future(() => _screen.holdCall(id, isOnHold));
  static Future<void> endCall(String id) => Future(() => _screen.endCall(id));
  static Future<String?> getDevicePushTokenVoIP() => Future(() => _screen.voipToken);
  static Future<bool> requestNotificationPermission(Object? data) async => true;
  static Future<bool> canUseFullScreenIntent() async => true;
  static Future<bool> requestFullIntentPermission() async => true;
}
