import 'dart:async';

import 'package:flutter/fake.dart';

import 'entities/entities.dart';
import 'fake.dart';

/// FlutterCallkitIncomingPlugin on Telecom. Most methods only send a broadcast, which takes effect later.
final class FakeAndroid extends FakeScreen {
  /// Fault: the handler runs only in a process that has registered it.
  Future<void> Function(CallEvent)? backgroundHandler;

  /// Runs [backgroundHandler]. A test that models the process sets it, because the plugin has its own engine for that.
  Future<void> Function(Future<void> Function() entryPoint) runInBackground = (entryPoint) => entryPoint();

  /// How many declines keep DeclineService running.
  int declines = 0;

  /// Whether the foreground service runs, which keeps the microphone working in the background.
  bool hasService = false;

  /// Whether Android refuses to start the service. A touch on the call's notification ends that.
  bool refusesServices = false;

  /// Whether CallkitIncomingActivity covers the lock screen. Fault: the plugin's broadcast never closes it.
  bool showsFullScreen = false;

  /// Whether the app has asked for `ACCESS_LOCAL_NETWORK`.
  bool hasLocalNetwork = false;

  @override
  void elapse(Duration time) {
    for (final call in [...calls.values]) {
      if (call.accepted || call.params.duration! > time.inMilliseconds) continue;
      calls.remove(call.id);
      missed[call.id] = call.name;
      showsFullScreen = false;
      send(CallEventActionCallTimeout(call.id));
    }
  }

  @override
  void endProcess() {
    backgroundHandler = null;
    hasService = false;
    declines = 0;
  }

  /// The plugin gives the handle to Telecom as a `tel:` address. This is Android's `EmergencyNumberTracker`.
  static void _addToTelecom(CallKitParams call) {
    final handle = call.handle!;
    if (handle.contains('@')) return;
    final number = handle.replaceAll(RegExp('[^0-9+*#]'), '');
    if (number == '112' || number == '911') FakeApp.current.log.add('Telecom takes $handle for an emergency number');
  }

  @override
  void send(CallEvent? event) {
    if (listener != null) return super.send(event);
    if (backgroundHandler case final handler?) unawaited(runInBackground(() => handler(event!)));
  }

  /// Fault: events have neither `handle` nor `isAccepted`.
  static CallKitParams _inEvent(CallKitParams call) =>
      CallKitParams(id: call.id, nameCaller: call.nameCaller, type: call.type, extra: call.extra);

  @override
  void answer(String id) {
    final call = calls[id]!..rings = false;
    call.accepted = hasService = true;
    refusesServices = showsFullScreen = false;
    send(CallEventActionCallAccept(_inEvent(call.params)));
  }

  @override
  void end(String id) {
    if (calls[id]?.rings ?? false) showsFullScreen = false;
    _end(id);
  }

  void _end(String id) {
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
    _addToTelecom(params);
    calls[params.id] = ScreenCall(params, rings: true);
    showsFullScreen = true;
    send(CallEventActionCallIncoming(_inEvent(params)));
  });

  @override
  void startCall(CallKitParams params) => Timer.run(() {
    _addToTelecom(params);
    if (refusesServices) return; // The plugin logs the exception, and does not list the call.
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
  void endCall(String id) => Timer.run(() => _end(id));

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
    ('declining', {'on': final bool on}) => declines += on ? 1 : -1,
    ('closeFullScreen', _) => showsFullScreen = false,
    ('requestLocalNetwork', _) => hasLocalNetwork = true,
    _ => throw UnsupportedError('$method on Android'),
  };
}
