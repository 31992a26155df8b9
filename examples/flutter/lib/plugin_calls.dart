import 'dart:io';

import 'package:flutter_callkit_incoming/entities/entities.dart';
import 'package:flutter_callkit_incoming/flutter_callkit_incoming.dart';
import 'package:ringfleet/ringfleet.dart';

/// Forwards to the plugin flutter_callkit_incoming. It decides nothing. The data of a push travels in `extra`.
final class PluginCalls implements SystemCalls {
  static SystemAction? actionOf(CallEvent? event) => switch (event) {
    CallEventActionCallIncoming(callKitParams: final call) => (kind: SystemActionKind.shown, call: _read(call)),
    CallEventActionCallAccept(callKitParams: final call) => (kind: SystemActionKind.answer, call: _read(call)),
    CallEventActionCallDecline(callKitParams: final call) ||
    CallEventActionCallEnded(callKitParams: final call) => (kind: SystemActionKind.end, call: _read(call)),
    _ => null,
  };

  @override
  Stream<SystemAction> get actions => FlutterCallkitIncoming.onEvent.expand((event) => [?actionOf(event)]);

  @override
  Future<List<SystemCall>> shownCalls() async => [...(await FlutterCallkitIncoming.activeCalls()).map(_read)];

  @override
  Future<void> reportIncoming(SystemCall call) => FlutterCallkitIncoming.showCallkitIncoming(_write(call));

  @override
  Future<void> reportOutgoing(SystemCall call) => FlutterCallkitIncoming.startCall(_write(call));

  @override
  Future<void> reportConnected(String uuid) => FlutterCallkitIncoming.setCallConnected(uuid);

  /// The plugin takes no reason.
  @override
  Future<void> reportEnded(String uuid, SystemEndReason reason) => FlutterCallkitIncoming.endCall(uuid);

  /// iOS lists the call in its phone app by itself.
  @override
  Future<void> reportMissed(SystemCall call) async {
    if (Platform.isAndroid) await FlutterCallkitIncoming.showMissCallNotification(_write(call));
  }

  static SystemCall _read(CallKitParams call) => SystemCall(
    call.id.toLowerCase(),
    peer: call.handle ?? '',
    push: call.extra ?? const {},
    answered: call.isAccepted,
  );

  static CallKitParams _write(SystemCall call) => CallKitParams(
    id: call.uuid,
    nameCaller: call.displayName,
    avatar: call.peerPicture.isEmpty ? null : call.peerPicture,
    type: call.video ? 1 : 0,
    handle: call.peer,
    duration: (call.ringTime ?? const Duration(minutes: 1)).inMilliseconds,
    extra: call.push.map((key, value) => MapEntry('$key', value)),
  );
}
