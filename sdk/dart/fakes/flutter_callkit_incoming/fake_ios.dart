import 'dart:async';

import 'entities/entities.dart';
import 'fake.dart';

/// SwiftFlutterCallkitIncomingPlugin on CallKit. CallKit acts only after the plugin's method has returned.
final class FakeIos extends FakeScreen {
  /// The calls that CallKit lists and the plugin does not know, such as cellular calls.
  final foreignCalls = <String>{};

  /// Whether CallKit refuses new calls, for example because of a Focus.
  bool refuses = false;
  int refusals = 0;
  bool hasAudioCategory = false;

  /// Whether the audio session stays inactive after an answer or a start, until [activateAudio].
  bool delaysAudio = false;
  var _isAudioActive = false;

  /// The plugin keeps the arguments of its newest request, whichever call they belong to.
  CallKitParams? _newest;
  var _fromPushKit = false;
  var _hasAnswered = false;

  /// Fault: the plugin never resets this.
  var _hasDialed = false;
  final _assumedMuted = <String, bool>{};
  Map<String, Object>? _earlyPushes = {};

  /// Models RingfleetCallScreenPlugin.swift. [fromPushKit] reports the push as the plugin's own guide does.
  Future<void> voipPush(Map<String, String> push, {bool fromPushKit = false}) async {
    final id = push['call_uuid']!;
    hasAudioCategory = true;
    showIncoming(
      CallKitParams(
        id: id,
        nameCaller: push['caller_name'] ?? push['caller'],
        handle: push['caller'] ?? 'unknown',
        type: push['video'] == 'true' ? 1 : 0,
        duration: const Duration(days: 20).inMilliseconds,
        extra: push,
        ios: const IOSParams(normalHandle: 1),
      ),
    );
    _fromPushKit = fromPushKit;
    await Future<void>.delayed(Duration.zero);
    if (calls.containsKey(id)) _earlyPushes?[id] = push;
  }

  /// Fault: the plugin sends no event if the call is already connected. The first event is from our Swift code.
  void activateAudio() {
    _isAudioActive = true;
    send(CallEventActionCallToggleAudioSession(true));
    if (!calls.values.any((call) => call.connected)) send(CallEventActionCallToggleAudioSession(true));
  }

  void _beginAudio() {
    if (!delaysAudio && !_isAudioActive) activateAudio();
  }

  /// Fault: the plugin sends no event if the call was on hold.
  ScreenCall? _remove(String id) {
    final call = calls.remove(id);
    if (call == null || calls.isNotEmpty || !_isAudioActive) return call;
    _isAudioActive = false;
    if (!call.held) send(CallEventActionCallToggleAudioSession(false));
    return call;
  }

  @override
  void endProcess() {
    _earlyPushes = {};
    _hasAnswered = _hasDialed = hasAudioCategory = false;
  }

  void setVoipToken(String token) {
    voipToken = token;
    send(CallEventActionDidUpdateDevicePushTokenVoip());
  }

  /// Fault: the plugin's Dart code does not know this event, and delivers null.
  void reset() {
    calls.clear();
    send(null);
  }

  /// Fault: the timers do not check whether their own call was answered.
  @override
  void elapse(Duration time) {
    for (final call in [...calls.values]) {
      if (_hasAnswered || _hasDialed || (call.params.duration ?? 30000) > time.inMilliseconds) continue;
      calls.remove(call.id);
      send(CallEventActionCallTimeout(call.id));
    }
  }

  @override
  void answer(String id) {
    final call = calls[id]!..rings = false;
    call.accepted = _hasAnswered = true;
    send(CallEventActionCallAccept(call.stored));
    _beginAudio();
  }

  @override
  void end(String id) {
    foreignCalls.remove(id.toUpperCase());
    final call = _remove(id);
    if (call == null) return;
    // Fault: a decline names the newest call.
    send(_hasAnswered || _hasDialed ? CallEventActionCallEnded(call.stored) : CallEventActionCallDecline(_newest!));
    _hasAnswered = false;
  }

  @override
  void hold(String id, bool on) {
    calls[id]?.held = _assumedMuted[id] = on; // Fault: the hold overwrites the plugin's record of the mute.
    send(CallEventActionCallToggleHold(id.toUpperCase(), on));
  }

  void mute(String id, bool on) {
    calls[id]?.muted = _assumedMuted[id] = on;
    send(CallEventActionCallToggleMute(id.toUpperCase(), on));
  }

  @override
  List<CallKitParams> activeCalls() => [
    for (final id in foreignCalls) CallKitParams(id: id),
    for (final call in calls.values) call.stored,
  ];

  @override
  void showIncoming(CallKitParams params) => _report(params, rings: true);

  @override
  void startCall(CallKitParams params) => _report(params, rings: false);

  /// Fault: Dart does not learn that CallKit has refused.
  void _report(CallKitParams params, {required bool rings}) {
    if (!hasAudioCategory) throw StateError('the audio category must be set before a call is reported');
    _newest = params;
    _fromPushKit = false;
    Timer.run(() {
      if (refuses) refusals++;
      if (refuses || calls.containsKey(params.id)) return;
      final call = calls[params.id] = ScreenCall(params, rings: rings);
      _hasDialed |= !rings;
      send(rings ? CallEventActionCallIncoming(call.stored) : CallEventActionCallStart(call.stored));
      if (!rings) _beginAudio();
    });
  }

  /// Fault: after a push the plugin ignores the id once.
  String _target(String id) {
    final target = _fromPushKit ? _newest!.id : id;
    _fromPushKit = false;
    return target;
  }

  @override
  void setConnected(String id) {
    if (!_fromPushKit) _newest = CallKitParams(id: id, handle: '');
    _connect(_target(id));
  }

  void _connect(String id) => Timer.run(() {
    final call = calls[id]?..connected = true;
    if (call != null && call.rings) answer(id);
  });

  @override
  void endCall(String id) {
    _fromPushKit ? send(CallEventActionCallEnded(_newest!)) : _newest = CallKitParams(id: id, handle: '');
    final target = _target(id);
    Timer.run(() => end(target));
  }

  @override
  void muteCall(String id, bool on) =>
      (_assumedMuted[id] ?? false) == on ? send(CallEventActionCallToggleMute(id.toUpperCase(), on)) : mute(id, on);

  @override
  void holdCall(String id, bool on) => Timer.run(() => hold(id, on));

  @override
  Object? native(String method, Map<String, Object?> arguments) {
    switch ((method, arguments)) {
      case ('takeEarlyPushes', _):
        final pushes = _earlyPushes ?? {};
        _earlyPushes = null;
        return pushes;
      case ('repeatActivation', _):
        if (_isAudioActive) send(CallEventActionCallToggleAudioSession(true));
      case ('prepareAudio', _):
        hasAudioCategory = true;
      case ('connected', {'id': final String id}):
        _connect(_target(id));
      case ('mute', {'id': final String id, 'on': final bool on}):
        Timer.run(() => mute(id, on));
      case ('end', {'id': final String id, 'reason': 'localEnded'}):
        Timer.run(() => end(id));
      case ('end', {'id': final String id, 'reason': final String reason}):
        foreignCalls.remove(id.toUpperCase());
        final call = _remove(id)?..endReason = reason;
        if (call != null && call.rings && reason == 'unanswered') missed[id] = call.name;
      case ('update', {'id': final String id, 'name': final String name}):
        calls[id]?.name = name;
      default:
        throw UnsupportedError('$method on iOS');
    }
    return null;
  }
}
