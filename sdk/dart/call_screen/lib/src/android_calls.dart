import 'dart:async';

import 'package:flutter_callkit_incoming/entities/entities.dart';
import 'package:flutter_callkit_incoming/flutter_callkit_incoming.dart';
import 'package:ringfleet/ringfleet.dart';

import 'plugin_calls.dart';

/// The plugin calls this in an isolate of its own while the main isolate does not listen.
@pragma('vm:entry-point')
Future<void> onBackgroundEvent(CallEvent event) async {
  if (event is! CallEventActionCallDecline) return;
  // The call has left Telecom, so only our service keeps Android from freezing the process between the attempts.
  callNative('declining', {'on': true}).ignore();
  try {
    final call = readCall(event.callKitParams);
    await BackgroundCalls(AndroidCalls()).handleAction((kind: SystemActionKind.end, call: call));
  } finally {
    await callNative('declining', {'on': false});
  }
}

/// Telecom, with the plugin's notifications and its foreground service.
final class AndroidCalls extends PluginCalls {
  /// The calls whose name has changed, by UUID. The plugin stores only the first name.
  final _updated = <String, SystemCall>{};

  @override
  Future<void> start() => FlutterCallkitIncoming.onBackgroundMessage(onBackgroundEvent);

  @override
  CallKitParams describe(SystemCall call) => _describe(call, handle: _telecomAddress(call.peer));

  /// The plugin gives the handle to Telecom as a `tel:` address. Android compares its digits with the emergency
  /// numbers, even in `agent-112`, unless the address has an `@`.
  static String _telecomAddress(String user) {
    final mayBeNumber = user.contains(RegExp(r'\d')) && !user.contains('@');
    return mayBeNumber ? '$user@app' : user;
  }

  static CallKitParams _describe(SystemCall call, {required String handle}) => CallKitParams(
    id: call.uuid,
    nameCaller: call.displayName,
    avatar: call.peerPicture.isEmpty ? null : call.peerPicture,
    handle: handle,
    type: call.video ? 1 : 0,
    duration: (call.ringTime ?? const Duration(minutes: 1)).inMilliseconds,
    extra: call.push.cast(),
    missedCallNotification: const NotificationParams(showNotification: true, isShowCallback: false),
  );

  @override
  void handle(CallEvent? event) {
    switch (event) {
      case CallEventActionCallDecline(:final callKitParams):
        _updated.remove(callKitParams.id);
        endedOnScreen(readCall(callKitParams));
      case CallEventActionCallEnded(callKitParams: CallKitParams(:final id)):
        _updated.remove(id);
        endedOnScreen(SystemCall(id, answered: true));
        // The end of any call stops the service, without which another call loses the microphone in the background.
        unawaited(_showOngoing((uuid) => uuid != id));
      case CallEventActionCallTimeout(:final id):
        _updated.remove(id);
        shown.remove(id);
      default:
        super.handle(event);
    }
  }

  @override
  Future<void> reportConnected(String uuid) async {
    for (final call in await shownCalls()) {
      if (call.uuid != uuid || call.answered) continue;
      // The user has answered in the app. `setCallConnected` neither stops the ringtone nor starts the service.
      await FlutterCallkitIncoming.hideCallkitIncoming(describe(call));
      await callNative('closeFullScreen');
      await FlutterCallkitIncoming.startCall(describe(call));
    }
    await FlutterCallkitIncoming.setCallConnected(uuid);
    if (_updated[uuid] case final call?) await reportUpdated(call);
  }

  @override
  Future<void> reportUpdated(SystemCall call) {
    _updated[call.uuid] = call;
    return _showOngoing((uuid) => uuid == call.uuid);
  }

  /// For a call that Telecom already has, `startCall` only starts the service and replaces the notification.
  Future<void> _showOngoing(bool Function(String uuid) select) async {
    for (final call in await shownCalls()) {
      if (call.answered && select(call.uuid)) {
        await FlutterCallkitIncoming.startCall(describe(_updated[call.uuid] ?? call));
      }
    }
  }

  /// The plugin's `endCall` leaves a ringing call on the lock screen.
  @override
  Future<void> reportEnded(String uuid, SystemEndReason reason) async {
    final rings = (await shownCalls()).any((call) => call.uuid == uuid && !call.answered);
    await FlutterCallkitIncoming.endCall(uuid);
    if (rings) await callNative('closeFullScreen');
  }

  @override
  Future<void> reportMissed(SystemCall call) =>
      FlutterCallkitIncoming.showMissCallNotification(_describe(call, handle: call.peer));

  /// The plugin's `holdCall` does not reach Telecom.
  @override
  Future<void> setHeld(String uuid, {required bool on}) => callNative('hold', {'id': uuid, 'on': on});

  @override
  Future<void> setSpeaker(String uuid, {required bool on}) => callNative('speaker', {'id': uuid, 'on': on});
}
