import 'dart:async';

import 'package:flutter/services.dart';
import 'package:flutter_callkit_incoming/entities/entities.dart';
import 'package:flutter_callkit_incoming/flutter_callkit_incoming.dart';
import 'package:ringfleet/ringfleet.dart';

/// Calls RingfleetCallScreenPlugin, the native part of this package.
Future<Object?> callNative(String method, [Map<String, Object?> arguments = const {}]) =>
    const MethodChannel('ringfleet_call_screen').invokeMethod<Object?>(method, arguments);

/// The data of a push travels in `extra`.
SystemCall readCall(CallKitParams call) => SystemCall(
  call.id.toLowerCase(),
  peer: call.handle ?? '',
  peerName: call.nameCaller ?? '',
  peerPicture: call.avatar ?? '',
  video: call.type == 1,
  push: call.extra ?? const {},
  answered: call.isAccepted,
);

/// The use of flutter_callkit_incoming that is the same on iOS and Android.
abstract base class PluginCalls implements SystemCalls, SystemCallUpdates {
  /// A call that is not on the screen after this many polls was refused.
  static const _polls = 50;
  static const _pollInterval = Duration(milliseconds: 100);

  final _actions = StreamController<SystemAction>.broadcast(sync: true);

  /// The calls that were seen on the screen and have not ended, by UUID.
  final shown = <String, SystemCall>{};

  /// Completes when a call that was reported appears on the screen.
  final _appeared = <String, Completer<bool>>{};

  /// Called in the main isolate, once [actions] has a listener.
  Future<void> start();

  CallKitParams describe(SystemCall call);

  // A subclass overrides only the settings that its system has.
  Future<void> setMuted(String uuid, {required bool on}) async {}
  Future<void> setHeld(String uuid, {required bool on}) async {}
  Future<void> setSpeaker(String uuid, {required bool on}) async {}

  @override
  Stream<SystemAction> get actions => _actions.stream;

  void handle(CallEvent? event) {
    switch (event) {
      case CallEventActionCallIncoming(:final callKitParams) || CallEventActionCallStart(:final callKitParams):
        _actions.add((kind: SystemActionKind.shown, call: _note(callKitParams)));
      case CallEventActionCallAccept(:final callKitParams):
        _actions.add((kind: SystemActionKind.answer, call: _note(callKitParams)));
      default:
    }
  }

  void endedOnScreen(SystemCall call) {
    shown.remove(call.uuid);
    _actions.add((kind: SystemActionKind.end, call: call));
  }

  /// On iOS the plugin also lists cellular calls, calls of other apps and calls that are ending. They have only an id.
  @override
  Future<List<SystemCall>> shownCalls() async => [
    for (final call in await FlutterCallkitIncoming.activeCalls())
      if (call.handle != null) _note(call),
  ];

  @override
  Future<void> reportIncoming(SystemCall call) => _show(call, FlutterCallkitIncoming.showCallkitIncoming);

  @override
  Future<void> reportOutgoing(SystemCall call) => _show(call, FlutterCallkitIncoming.startCall);

  /// The plugin reports success before the system has decided, so this waits until the call appears. It also polls,
  /// because a background isolate gets no events.
  Future<void> _show(SystemCall call, Future<void> Function(CallKitParams) report) async {
    final appeared = _appeared[call.uuid] ??= Completer();
    try {
      await report(describe(call));
      for (var i = 0; i < _polls; i++) {
        await shownCalls();
        if (await appeared.future.timeout(_pollInterval, onTimeout: () => false)) return;
      }
      throw Exception('the system has refused the call');
    } finally {
      _appeared.remove(call.uuid);
    }
  }

  SystemCall _note(CallKitParams params) {
    final call = readCall(params);
    _appeared.remove(call.uuid)?.complete(true);
    return shown[call.uuid] = call;
  }
}
