import 'dart:async';

import 'package:flutter_callkit_incoming/entities/entities.dart';
import 'package:flutter_callkit_incoming/flutter_callkit_incoming.dart';
import 'package:ringfleet/ringfleet.dart';

import 'plugin_calls.dart';

/// CallKit. RingfleetCallScreenPlugin.swift reports the VoIP pushes, with the same settings as [describe].
final class IosCalls extends PluginCalls {
  /// The client ends the ringing. The plugin's own timer must never fire, because it also ends an answered call once a
  /// second call was declined.
  static const _never = Duration(days: 20);

  /// A push that has rung before Dart started, and that is no longer on the screen, was declined.
  @override
  Future<void> start() async {
    final pushes = await callNative('takeEarlyPushes') as Map<Object?, Object?>;
    for (final MapEntry(key: uuid, value: push) in pushes.entries) {
      shown['$uuid'] ??= SystemCall('$uuid', push: push! as Map<Object?, Object?>);
    }
    await _findEnded();
    // The event is lost if the user has answered before Dart started.
    if (shown.values.any((call) => call.answered)) await callNative('repeatActivation');
  }

  @override
  CallKitParams describe(SystemCall call) => CallKitParams(
    id: call.uuid,
    nameCaller: call.displayName,
    handle: call.peer,
    type: call.video ? 1 : 0,
    duration: _never.inMilliseconds,
    extra: call.push.cast(),
    missedCallNotification: const NotificationParams(showNotification: false),
    ios: const IOSParams(
      // Otherwise the plugin copies `extra`, with the push's signed links, into the handle, which the call log keeps.
      normalHandle: 1,
      supportsDTMF: false,
      supportsGrouping: false,
      supportsUngrouping: false,
      // The plugin would otherwise activate the audio session, which is CallKit's job.
      configureAudioSession: false,
    ),
  );

  @override
  void handle(CallEvent? event) => switch (event) {
    // These events may name the newest call in place of the call that has ended. A reset of CallKit arrives as null.
    CallEventActionCallDecline() || CallEventActionCallEnded() || null => unawaited(_findEnded()),
    _ => super.handle(event),
  };

  Future<void> _findEnded() async {
    final before = {...shown.keys};
    final now = {for (final call in await shownCalls()) call.uuid};
    for (final uuid in before.difference(now)) {
      if (shown[uuid] case final call?) endedOnScreen(call);
    }
  }

  @override
  Future<void> reportIncoming(SystemCall call) => callNative('prepareAudio').then((_) => super.reportIncoming(call));

  @override
  Future<void> reportOutgoing(SystemCall call) => callNative('prepareAudio').then((_) => super.reportOutgoing(call));

  /// The plugin's `setCallConnected` would replace the settings for the audio session by its defaults.
  @override
  Future<void> reportConnected(String uuid) => callNative('connected', {'id': uuid});

  /// The plugin's `endCall` takes no reason, and may end the newest pushed call in place of this call.
  @override
  Future<void> reportEnded(String uuid, SystemEndReason reason) {
    shown.remove(uuid);
    return callNative('end', {'id': uuid, 'reason': reason.name});
  }

  /// iOS lists an unanswered call in its phone app by itself.
  @override
  Future<void> reportMissed(SystemCall call) async {}

  @override
  Future<void> reportUpdated(SystemCall call) =>
      callNative('update', {'id': call.uuid, 'name': call.displayName, 'video': call.video});

  /// After a hold the plugin assumes that the call is not muted, so its `muteCall` would not unmute it.
  @override
  Future<void> setMuted(String uuid, {required bool on}) => callNative('mute', {'id': uuid, 'on': on});

  @override
  Future<void> setHeld(String uuid, {required bool on}) => FlutterCallkitIncoming.holdCall(uuid, isOnHold: on);
}
