// A test plays the user and the system through this library.

import 'dart:async';

import 'package:flutter/fake.dart';
import 'package:flutter/foundation.dart';

import 'entities/entities.dart';
import 'fake_android.dart';
import 'fake_ios.dart';

export 'fake_android.dart';
export 'fake_ios.dart';

/// A call as the user sees it.
final class ScreenCall {
  ScreenCall(this.params, {required this.rings}) : name = params.nameCaller;

  final CallKitParams params;
  String? name;
  bool rings;
  bool accepted = false, connected = false, muted = false, held = false, speaker = false;

  /// The reason that CallKit's call log gets.
  String? endReason;

  String get id => params.id;

  /// Fault: the handle contains all of `extra` by default.
  String get callKitHandle => params.ios?.normalHandle == 1 ? '${params.handle}' : '${params.handle} ${params.extra}';

  CallKitParams get stored => CallKitParams(
    id: id,
    nameCaller: params.nameCaller,
    handle: params.handle ?? '',
    type: params.type,
    extra: params.extra,
    isAccepted: accepted,
  );
}

/// The native side of the plugin, together with the system.
abstract base class FakeScreen {
  FakeScreen() {
    FakeApp.current.channels['ringfleet_call_screen'] = (method, arguments) => switch (method) {
      'ringback' => ringback = arguments['on']! as bool,
      'keepDisplayOn' => keepsDisplayOn = arguments['on']! as bool,
      _ => native(method, arguments),
    };
  }

  static FakeScreen get current =>
      FakeApp.current.plugin<FakeScreen>(() => defaultTargetPlatform == TargetPlatform.iOS ? FakeIos() : FakeAndroid());

  /// The app's calls on the screen, by id.
  final calls = <String, ScreenCall>{};

  /// The names in the notices of missed calls, by id.
  final missed = <String, String?>{};
  void Function(CallEvent?)? listener;
  String voipToken = '';
  bool ringback = false;
  bool keepsDisplayOn = false;

  /// Fault: an event is lost while Dart does not listen.
  void send(CallEvent? event) {
    if (listener != null) Timer.run(() => listener?.call(event));
  }

  /// Fires the ring timers of the plugin that are due after [time].
  void elapse(Duration time);

  /// Drops the state that the native code has only in memory.
  void endProcess();

  // The user does these.
  void answer(String id);
  void end(String id);
  void hold(String id, bool on);

  // Dart calls these.
  List<CallKitParams> activeCalls();
  void showIncoming(CallKitParams params);
  void startCall(CallKitParams params);
  void setConnected(String id);
  void endCall(String id);
  void muteCall(String id, bool on);
  void holdCall(String id, bool on);
  void hide(String id) {}

  /// Models the channel of RingfleetCallScreenPlugin.
  Object? native(String method, Map<String, Object?> arguments);
}
