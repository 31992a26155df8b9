// Plays sdk/conformance/screens.txt on the example, with a real node and its pushes. screens.md explains the steps.

import 'dart:io';

import 'package:firebase_messaging/firebase_messaging.dart';
import 'package:flutter/fake.dart';
import 'package:flutter/foundation.dart';
import 'package:flutter/material.dart';
import 'package:flutter/process.dart';
import 'package:ringfleet_example/main.dart' as example;
import 'package:ringfleet_webrtc/ringfleet_webrtc.dart';

import '../../../sdk/dart/test/support/push_node.dart';
import 'phone.dart';

const _scenarios = '../conformance/screens.txt';
const _native = '../../examples/flutter/native';
const _systems = {'ios': TargetPlatform.iOS, 'android': TargetPlatform.android};

void screenScenarios() {
  final header = RegExp(r'^scenario(?: on (ios|android))?: (.+)$');
  List<String>? steps;
  for (final line in File(_scenarios).readAsLinesSync()) {
    if (line.isEmpty || line.startsWith('#')) continue;
    final match = header.firstMatch(line);
    if (match == null) {
      steps!.add(line);
      continue;
    }
    final own = steps = [];
    for (final platform in match[1] == null ? _systems.values : [_systems[match[1]]!]) {
      test('screens: ${platform.name}: ${match[2]}', () => FakeApp(platform).run(() => _play(own)));
    }
  }
}

Future<void> _play(List<String> steps) async {
  final player = _Player(await PushNode.start());
  try {
    for (final step in steps) {
      await player.perform(step).onError<StateError>((error, _) => throw StateError('$step: ${error.message}'));
    }
    expect(player.bob.app.log, <String>[]);
  } finally {
    await player.close();
  }
}

/// Reads from the example's native code whether it gives the engine to the process.
bool _processOwnsEngine() {
  if (defaultTargetPlatform == TargetPlatform.iOS) {
    return File('$_native/ios/Runner/AppDelegate.swift').readAsStringSync().contains('engine.run()');
  }
  final activity = File('$_native/android/app/src/main/kotlin/com/example/ringfleet_example/MainActivity.kt');
  return activity.readAsStringSync().contains(': RingfleetActivity()');
}

final class _Player {
  _Player(this._node) {
    if (_isIos) bob.ios.voipToken = 'voip-token';
    if (!_isIos) bob.android.runInBackground = (entryPoint) => _process.backgroundEngine.run(entryPoint);
  }

  final PushNode _node;
  final bob = Phone();
  late final _process = FakeProcess(
    example.main,
    node: Uri.parse(_node.url),
    ownsEngine: _processOwnsEngine(),
    onEngineDestroyed: () {
      bob.screen.listener = null;
      bob.media.inUse.clear();
    },
  );

  /// The other user. Each scenario has one at most.
  Client? _other;

  /// The other user's side of the call.
  late Call _call;
  late Client _signedOut;
  var _hasRungByPush = false;

  bool get _isIos => defaultTargetPlatform == TargetPlatform.iOS;

  Future<void> perform(String step) async {
    final screen = bob.screen;
    switch (step) {
      case 'the user opens the app':
        await _process.openWindow();
      case 'the app is killed':
        await _runOnce();
      case 'the user swipes the app away':
        _process.destroyWindow();
        _endIdleProcess();
      case 'the push arrives':
        await _deliverPush();
      case 'the system refuses services':
        bob.android.refusesServices = true;
      case 'the system delays the audio':
        bob.ios.delaysAudio = true;
      case 'the system activates the audio':
        bob.ios.activateAudio();
      case 'the system holds the call' || 'the system resumes the call':
        screen.hold(screen.calls.keys.single, step.contains('holds'));
      case 'the next connection fails':
        _process.failingConnections = 1;
      case 'the network is down' || 'the network returns':
        _process.isOffline = step.endsWith('down');
      case 'the decline fails twice':
        await until(() => _process.lostRequests.where((url) => url.path.contains('/decline')).length >= 2);
        _endIdleProcess();
      case 'the user answers':
        screen.answer(await _ringing());
        // The plugin's TransparentActivity starts the app's activity.
        if (!_isIos) await _process.openWindow();
      case 'the user declines':
        screen.end(await _ringing());
        if (!_isIos) await _endProcessAfterDecline();
      case 'the user hangs up':
        await until(() => screen.calls.isNotEmpty);
        screen.end(screen.calls.keys.single);
      case 'the user turns the camera off':
        await _tap('Camera off');
      case 'the user signs out and opens the app at once':
        await _signOut();
      case 'the phone rings':
        await _ringing();
      case 'the screen is empty':
        await until(() => screen.calls.isEmpty && (_isIos || !bob.android.showsFullScreen));
      case 'the phone shows one missed call':
        await until(() => screen.missed.isNotEmpty);
        expect(screen.missed.length, 1);
      case 'both talk':
        await until(_bothTalk, () => (_call, _process.engine, bob.app.log));
      case 'the microphone is on':
        await until(() => _isActive && bob.media.track('audio') != null);
      case 'the microphone is off':
        await until(() => _isActive);
        expect(bob.media.captures, 0);
      case 'the display stays on':
        await until(() => screen.keepsDisplayOn);
      case 'the display may sleep':
        await until(() => !screen.keepsDisplayOn);
      case 'the app is online':
        await bob.shows('bob: connected');
        expect(_process.failingConnections, 0);
      case 'the app is offline':
        expect(_signedOut.connection, ConnectionStatus.disconnected);
      case 'the app may sleep':
        await bob.isIdle();
        await until(() => _isIos || !_hasService);
      default:
        await _performWithValue(step);
    }
  }

  Future<void> _performWithValue(String step) async {
    switch (step.split(' ')) {
      case [final seconds, 'seconds', 'pass']:
        bob.screen.elapse(Duration(seconds: int.parse(seconds)));
        _endIdleProcess();
      case ['the', 'user', 'calls', final name]:
        final callee = await _logIn(name);
        callee.incomingCalls.listen((call) => _call = call);
        _process.dispatch(() => bob.dial(callee));
        await until(() => callee.calls.isNotEmpty);
      case [final name, 'calls']:
        _call = (await _logIn(name)).call('bob');
      case [final name, 'calls', 'with', 'video']:
        _call = (await _logIn(name)).video.call('bob');
      case [_, 'answers']:
        await (_call = _other!.calls.single).accept();
      case [_, 'hangs', 'up']:
        await _call.hangUp();
      case [_, 'is', 'declined']:
        await until(() => _call.outcome is Refused, () => _call.outcome);
      case [_, 'call', 'has', 'ended']:
        await until(() => _call.end?.reason == CallEndReason.hungUp, () => _call.end?.reason);
      case [_, 'is', 'on', 'hold']:
        await until(() => _call.peerHeld);
      case [_, 'sees', 'that', 'the', 'camera', 'is', 'off']:
        await until(() => _call.members.single.cameraOff);
      default:
        throw StateError('the step is unknown');
    }
  }

  Call? get _ownCall => bob.app.root == null ? null : bob.client.calls.singleOrNull;

  bool get _isActive => _ownCall?.state == CallState.active;

  bool _bothTalk() {
    if (!_isActive || _ownCall!.held || _ownCall!.media != CallMedia.connected) return false;
    if (_call.media != CallMedia.connected || _call.held || _call.peerHeld) return false;
    if (!_isIos && !bob.android.hasService) return false;
    return bob.screen.calls.values.singleOrNull?.connected ?? false;
  }

  Future<String> _ringing() async {
    await until(() => bob.screen.calls.values.singleOrNull?.rings ?? false);
    return bob.screen.calls.keys.single;
  }

  Future<Client> _logIn(String name) async {
    if (_process.hasWindow) await bob.shows('bob: connected');
    final other = _other = Client(_node.url, user: name);
    FakeApp(TargetPlatform.linux).run(() => Talks(other));
    await other.login();
    return other;
  }

  /// The client is suspended only after the node has answered its push registration.
  Future<void> _runOnce() async {
    await _process.openWindow();
    await bob.shows('bob: connected');
    _process.enter(AppLifecycleState.paused);
    await bob.shows('bob: suspended');
    _kill();
  }

  bool get _hasService => bob.android.hasService || bob.android.declines > 0;

  /// A call that CallKit or Telecom has keeps the process running, and so does a service.
  void _endIdleProcess() {
    if (!_isIos && _hasService) return;
    if (!_process.hasWindow && bob.screen.calls.isEmpty) _kill();
  }

  /// Android leaves the app enough time to call its native code, but not to wait for the network.
  Future<void> _endProcessAfterDecline() async {
    await Future<void>.delayed(Duration.zero);
    _endIdleProcess();
  }

  void _kill() {
    _process.kill();
    bob.screen.endProcess();
  }

  Future<void> _deliverPush() async {
    if (_isIos && _hasRungByPush) return;
    _hasRungByPush = true;
    await until(() => _node.pushes.isNotEmpty);
    final push = _node.pushes.removeAt(0);
    if (!_isIos) {
      final handler = FirebaseMessaging.instance.fakeHandler!;
      return _process.backgroundEngine.run(() => handler(RemoteMessage(data: push)));
    }
    final launched = _process.launch();
    if (_process.engine == null) throw StateError('PushKit has no delegate, because no plugin is registered');
    await (bob.ios.voipPush(push), launched).wait;
  }

  Future<void> _tap(String label) async {
    await bob.shows(label);
    _process.dispatch(bob.button(label).onPressed!);
  }

  Future<void> _signOut() async {
    _signedOut = bob.client;
    await _tap('Sign out');
    await until(() {
      _process
        ..enter(AppLifecycleState.paused)
        ..enter(AppLifecycleState.resumed);
      return bob.app.find<Text>().any((text) => text.data == 'Sign in');
    });
  }

  Future<void> close() async {
    _kill();
    await _other?.close();
    await _node.stop();
  }
}
