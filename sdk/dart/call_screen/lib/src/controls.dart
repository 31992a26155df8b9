import 'dart:async';

import 'package:flutter_callkit_incoming/entities/entities.dart';
import 'package:ringfleet/ringfleet.dart';
import 'package:ringfleet/webrtc.dart';

import 'plugin_calls.dart';

/// Keeps mute, hold and the speaker the same in the calls and in the system. It also plays the ringback tone, and keeps
/// the display on for video.
final class Controls {
  Controls(this._client, this._coordinator, this._system, {required this.ringback});

  final Client _client;
  final CallCoordinator _coordinator;
  final PluginCalls _system;
  final bool ringback;
  final _states = Expando<_SystemState>();
  var _playsRingback = false;
  var _keepsDisplayOn = false;

  void handle(CallEvent? event) {
    for (final call in _client.calls) {
      final (uuid, state) = (_coordinator.screenUuid(call), _stateOf(call));
      // On iOS these two events have the id in upper case.
      switch (event) {
        case CallEventActionCallToggleMute(:final id, :final isMuted) when id.toLowerCase() == uuid:
          if (isMuted != state.muted) call.mute(on: state.muted = isMuted);
        case CallEventActionCallToggleHold(:final id, :final isOnHold) when id.toLowerCase() == uuid:
          call.hold(on: state.held = isOnHold);
        default:
      }
    }
    update();
  }

  void update() {
    final calls = _client.calls..forEach(_report);
    final ringsThere = calls.any((call) => call.direction == CallDirection.outgoing && call.state == CallState.ringing);
    if (ringback && ringsThere != _playsRingback) {
      unawaited(callNative('ringback', {'on': _playsRingback = ringsThere}));
    }
    final showsVideo = calls.any(_showsVideo);
    if (showsVideo != _keepsDisplayOn) unawaited(callNative('keepDisplayOn', {'on': _keepsDisplayOn = showsVideo}));
  }

  /// An app without video never reports its camera, so in an audio call a camera counts only after it was off.
  bool _showsVideo(Call call) {
    final isOff = {_client.user: call.cameraOff, for (final member in call.members) member.user: member.cameraOff};
    final reporters = _stateOf(call).cameraReporters..addAll(isOff.keys.where((user) => isOff[user]!));
    if (call.state != CallState.active || call.held) return false;
    return call.video || reporters.any((user) => isOff[user] == false);
  }

  void _report(Call call) {
    final (uuid, state) = (_coordinator.screenUuid(call), _stateOf(call));
    if (uuid == null || !_system.shown.containsKey(uuid)) return;
    if (call.direction == CallDirection.incoming && call.state != CallState.active) return;
    if (state.muted != call.muted) unawaited(_system.setMuted(uuid, on: state.muted = call.muted));
    if (state.held != call.held) unawaited(_system.setHeld(uuid, on: state.held = call.held));
    // Each stage sets the route again, because Telecom creates its connection late and has one route for all calls.
    final route = (call.usesSpeaker, call.state, call.held);
    if (state.route != route && !call.held) unawaited(_system.setSpeaker(uuid, on: call.usesSpeaker));
    state.route = route;
  }

  _SystemState _stateOf(Call call) => _states[call] ??= _SystemState();
}

/// The settings that the system has for a call. A change that comes from the system is not reported back to it.
final class _SystemState {
  bool muted = false;
  bool held = false;
  Object? route;

  /// The users whose camera was off at some time.
  final cameraReporters = <String>{};
}
