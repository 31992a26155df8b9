import 'dart:async';

import 'package:flutter/foundation.dart';
import 'package:flutter/widgets.dart';
import 'package:flutter_callkit_incoming/entities/entities.dart';
import 'package:flutter_callkit_incoming/flutter_callkit_incoming.dart';
import 'package:ringfleet/ringfleet.dart';

import 'android_calls.dart';
import 'controls.dart';
import 'ios_calls.dart';
import 'plugin_calls.dart';

/// Shows the calls of a client on the system's call screen, and applies the user's actions there.
///
/// It also logs the client in when the app comes to the foreground, suspends it in the background, and registers the
/// device for pushes. The app must not listen to [FlutterCallkitIncoming.onEvent], because a second listener replaces
/// the first.
final class CallScreen {
  CallScreen._(this._client, this._system, this._pushApp, this._sandbox, this._ringback);

  /// Call it once in `main`, before `runApp`.
  ///
  /// [iosApp] and [androidApp] are names from the nodes' push settings. Set [sandbox] if the iOS app is signed for
  /// development. With [ringback] the caller hears a tone while the other phone rings.
  static Future<CallScreen> start(
    Client client, {
    String iosApp = 'ios-voip',
    String androidApp = 'android',
    bool sandbox = !kReleaseMode,
    bool ringback = true,
  }) async {
    WidgetsFlutterBinding.ensureInitialized();
    final screen = _isIos
        ? CallScreen._(client, IosCalls(), iosApp, sandbox, ringback)
        : CallScreen._(client, AndroidCalls(), androidApp, false, ringback);
    await screen._start();
    return screen;
  }

  /// Handles the data of a Firebase message in Android's background isolate, without a login.
  ///
  /// If [user] is set, a push for another user does not ring.
  static Future<void> handleBackgroundPush(Map<Object?, Object?> data, {String? user}) async {
    if (_isIos || Push.parse(data).kind == PushKind.other) return;
    // The plugin drops a decline unless the handler was registered in this process, and a push does not run `main`.
    await FlutterCallkitIncoming.onBackgroundMessage(onBackgroundEvent);
    await BackgroundCalls(AndroidCalls(), user: user).handlePush(data);
  }

  /// Asks Android's user to allow notifications, and the local network if both the phone and the app's target are
  /// Android 17 or later. It opens the settings if the app may not ring over the lock screen.
  static Future<void> requestPermissions() async {
    if (_isIos) return;
    await callNative('requestLocalNetwork');
    await FlutterCallkitIncoming.requestNotificationPermission(<String, Object>{});
    if (!await FlutterCallkitIncoming.canUseFullScreenIntent()) {
      await FlutterCallkitIncoming.requestFullIntentPermission();
    }
  }

  static bool get _isIos => defaultTargetPlatform == TargetPlatform.iOS;

  final Client _client;
  final PluginCalls _system;
  final String _pushApp;
  final bool _sandbox;
  final bool _ringback;
  late final _coordinator = CallCoordinator(_client, _system);
  late final _controls = Controls(_client, _coordinator, _system, ringback: _ringback);
  late final AppLifecycleListener _lifecycle;
  final _subscriptions = <StreamSubscription<void>>[];
  var _token = '';

  /// The token that this session has registered, or is registering.
  var _registered = '';
  var _inForeground = false;
  var _hasCalls = false;
  var _closed = false;

  /// Handles the data of a Firebase message that arrives in the foreground.
  Future<void> handlePush(Map<Object?, Object?> data) async {
    if (!_closed) await _coordinator.handlePush(data);
  }

  /// Registers Firebase's token on Android, now or at the next login. On iOS the package gets PushKit's token itself.
  void setFcmToken(String? token) {
    if (!_isIos) _setToken(token);
  }

  /// Hangs up all calls, and stops following the client. Push registrations stay.
  Future<void> close() async {
    if (_closed) return;
    _closed = true;
    _lifecycle.dispose();
    for (final call in _client.calls) {
      call.hangUp().ignore();
    }
    _controls.update();
    _coordinator.setAudioReady(ready: true);
    await Future.wait([_coordinator.close(), for (final subscription in _subscriptions) subscription.cancel()]);
  }

  Future<void> _start() async {
    _coordinator.setAudioReady(ready: !_isIos);
    _subscriptions.add(FlutterCallkitIncoming.onEvent.listen(_handle));
    await _coordinator.start();
    await _system.start();
    _subscriptions.addAll([
      _client.changes.listen((_) => _followCalls()),
      _client.connectionChanges.listen(_followConnection),
    ]);
    _followCalls();
    if (_isIos) await _readVoipToken();
    _lifecycle = AppLifecycleListener(onResume: _enterForeground, onPause: _enterBackground);
    WidgetsBinding.instance.lifecycleState == AppLifecycleState.resumed ? await _enterForeground() : _enterBackground();
  }

  void _handle(CallEvent? event) {
    if (event is CallEventActionDidUpdateDevicePushTokenVoip) unawaited(_readVoipToken());
    if (_isIos && event is CallEventActionCallToggleAudioSession) _coordinator.setAudioReady(ready: event.isActive);
    _system.handle(event);
    _controls.handle(event);
  }

  void _followCalls() {
    _controls.update();
    final hadCalls = _hasCalls;
    _hasCalls = _client.calls.any((call) => call.state != CallState.ending);
    // CallKit deactivates the audio after the last call. The plugin does not report that if the call was on hold.
    if (_isIos && hadCalls && !_hasCalls) _coordinator.setAudioReady(ready: false);
  }

  Future<void> _enterForeground() async {
    if (_inForeground) return;
    _inForeground = true;
    await _coordinator.resume();
    // For a pushed call the client logs in by itself, once it knows that this ends no call on another device.
    if (!_closed && _client.calls.isEmpty) _client.login().ignore();
  }

  void _enterBackground() {
    _inForeground = false;
    _client.suspend();
  }

  Future<void> _readVoipToken() async => _setToken(await FlutterCallkitIncoming.getDevicePushTokenVoIP());

  void _setToken(String? token) {
    _token = token ?? '';
    unawaited(_register());
  }

  /// A registration that has failed is repeated on the next connection.
  void _followConnection(ConnectionChange change) {
    if (change.status == ConnectionStatus.disconnected) _registered = '';
    if (change.status == ConnectionStatus.connected) unawaited(_register());
  }

  Future<void> _register() async {
    if (_closed || _client.pushApps.isEmpty || _token.isEmpty || _token == _registered) return;
    try {
      await _client.registerPush(app: _pushApp, token: _registered = _token, sandbox: _sandbox);
    } on RingfleetException catch (error) {
      debugPrint('ringfleet: the push registration has failed, so the closed app will not ring: $error');
      _registered = '';
    }
  }
}
