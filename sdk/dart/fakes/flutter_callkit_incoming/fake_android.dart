import 'dart:async';

import 'entities/entities.dart';
import 'fake.dart';

/// FlutterCallkitIncomingPlugin on Telecom. Most methods only send a broadcast, which takes effect later.
final class FakeAndroid extends FakeScreen {
  /// Fault: the handler runs only in a process that has registered it.
  Future<void> Function(CallEvent)? backgroundHandler;

  /// Whether the foreground service runs, which keeps the microphone working in the background.
  bool hasService = false;

  @override
  void send(CallEvent? event) => listener != null ? super.send(event) : unawaited(backgroundHandler?.call(event!));

  /// Fault: events have neither `handle` nor `isAccepted`.
  static CallKitParams _inEvent(CallKitParams call) =>
      CallKitParams(id: call.id, nameCaller: call.nameCaller, type: call.type, extra: call.extra);

  @override
  void answer(String id) {
    final call = calls[id]!..rings = false;
    call.accepted = hasService = true;
    send(CallEventActionCallAccept(_inEvent(call.params)));
  }

  @override
  void end(String id) {
    final call = calls.remove(id);
    if (call == null) return;
    if (!call.accepted) return send(CallEventActionCallDecline(_inEvent(call.params)));
    hasService = false; // Fault: another call may still need the service.
    send(CallEventActionCallEnded(_inEvent(call.params)));
  }

  @override
  void hold(String id, bool on) => send(CallEventActionCallToggleHold(id, calls[id]!.held = on));

  @override
  List<CallKitParams> activeCalls() => [for (final call in calls.values) call.stored];

  @override
  void showIncoming(CallKitParams params) => Timer.run(() {
    calls[params.id] = ScreenCall(params, rings: true);
    send(CallEventActionCallIncoming(_inEvent(params)));
  });

  @override
  void startCall(CallKitParams params) => Timer.run(() {
    final call = calls[params.id] ??= ScreenCall(params, rings: false);
    call.name = params.nameCaller;
    call.accepted = hasService = true;
    send(CallEventActionCallStart(_inEvent(params)));
  });

  /// Fault: it shows the first name again, and neither stops the ringtone nor starts the service.
  @override
  void setConnected(String id) => Timer.run(() {
    final call = calls[id]?..connected = true;
    call?.name = call.params.nameCaller;
  });

  @override
  void endCall(String id) => Timer.run(() => end(id));

  @override
  void hide(String id) => calls[id]?.rings = false;

  // Fault: these two only send an event back.
  @override
  void muteCall(String id, bool on) => send(CallEventActionCallToggleMute(id, on));

  @override
  void holdCall(String id, bool on) => send(CallEventActionCallToggleHold(id, on));

  @override
  Object? native(String method, Map<String, Object?> arguments) => switch ((method, arguments)) {
    ('hold', {'id': final String id, 'on': final bool on}) => calls[id]?.held = on,
    ('speaker', {'id': final String id, 'on': final bool on}) => calls[id]?.speaker = on,
    _ => throw UnsupportedError('$method on Android'),
  };
}
