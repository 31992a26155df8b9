import 'dart:async';
import 'dart:io';

import 'package:firebase_core/firebase_core.dart';
import 'package:firebase_messaging/firebase_messaging.dart';
import 'package:flutter/foundation.dart';
import 'package:flutter/material.dart';
import 'package:flutter_callkit_incoming/entities/entities.dart';
import 'package:flutter_callkit_incoming/flutter_callkit_incoming.dart';
import 'package:ringfleet/ringfleet.dart';

import 'home.dart';
import 'plugin_calls.dart';

// A real app stores these after its user has signed in, and passes a token function to the client.
const _url = String.fromEnvironment('URL', defaultValue: 'ws://localhost:8080');
const _user = String.fromEnvironment('USER', defaultValue: 'bob');
const _device = String.fromEnvironment('DEVICE', defaultValue: 'phone');

// Android runs these two functions in background isolates, which never log in.

@pragma('vm:entry-point')
Future<void> onBackgroundPush(RemoteMessage message) =>
    BackgroundCalls(PluginCalls(), user: _user).handlePush(message.data);

@pragma('vm:entry-point')
Future<void> onBackgroundAction(CallEvent event) async {
  if (PluginCalls.actionOf(event) case final action?) await BackgroundCalls(PluginCalls()).handleAction(action);
}

Future<void> main() async {
  WidgetsFlutterBinding.ensureInitialized();
  final client = Client(_url, user: _user, device: _device);
  final coordinator = CallCoordinator(client, PluginCalls());
  await coordinator.start();

  AppLifecycleListener(
    onPause: client.suspend,
    onRestart: () => coordinator.resume().then((_) => _logInUnlessPushed(client)),
  );
  // A VoIP push starts the app in the background.
  if (WidgetsBinding.instance.lifecycleState == AppLifecycleState.paused) client.suspend();

  client.connectionChanges.listen((change) {
    if (change.status == ConnectionStatus.connecting) unawaited(_register(client));
  });
  if (Platform.isAndroid) {
    await Firebase.initializeApp();
    FirebaseMessaging.onBackgroundMessage(onBackgroundPush);
    FirebaseMessaging.onMessage.listen((message) => coordinator.handlePush(message.data));
    FirebaseMessaging.instance.onTokenRefresh.listen((_) => _register(client));
    await FlutterCallkitIncoming.onBackgroundMessage(onBackgroundAction);
  } else {
    FlutterCallkitIncoming.onEvent
        .where((event) => event is CallEventActionDidUpdateDevicePushTokenVoip)
        .listen((_) => _register(client));
  }

  // A push on the screen may have started the login before there was a listener.
  if (client.connection != ConnectionStatus.disconnected) unawaited(_register(client));
  _logInUnlessPushed(client);
  runApp(MaterialApp(home: Home(client)));
  if (Platform.isAndroid) await _askForPermissions();
}

/// For a pushed call the client logs in by itself, once it knows that this ends no call on another device.
void _logInUnlessPushed(Client client) {
  final inBackground = WidgetsBinding.instance.lifecycleState == AppLifecycleState.paused;
  if (!inBackground && client.calls.isEmpty) client.login().ignore();
}

/// The names of the apps are in the nodes' push settings.
Future<void> _register(Client client) async {
  final (app, token) = Platform.isAndroid
      ? ('android', await FirebaseMessaging.instance.getToken())
      : ('ios-voip', await FlutterCallkitIncoming.getDevicePushTokenVoIP());
  if (token == null || token.isEmpty) return;
  try {
    await client.registerPush(app: app, token: token, sandbox: Platform.isIOS && kDebugMode);
  } on RingfleetException catch (error) {
    debugPrint('the phone will not ring while the app is closed: $error');
  }
}

Future<void> _askForPermissions() async {
  await FirebaseMessaging.instance.requestPermission();
  if (!await FlutterCallkitIncoming.canUseFullScreenIntent()) {
    await FlutterCallkitIncoming.requestFullIntentPermission();
  }
}
