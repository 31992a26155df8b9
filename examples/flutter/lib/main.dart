import 'package:firebase_core/firebase_core.dart';
import 'package:firebase_messaging/firebase_messaging.dart';
import 'package:flutter/foundation.dart';
import 'package:flutter/material.dart';
import 'package:ringfleet_call_screen/ringfleet_call_screen.dart';
import 'package:ringfleet_webrtc/ringfleet_webrtc.dart';

import 'home.dart';

// A real app stores the user and a random device name at the sign-in, and fetches tokens from its server.
const _url = String.fromEnvironment('URL', defaultValue: 'ws://localhost:8080');
const _user = String.fromEnvironment('USER', defaultValue: 'bob');
const _token = String.fromEnvironment('TOKEN');

Future<void> main() async {
  final client = Client(_url, user: _user, token: _token.isEmpty ? null : () => _token, device: 'phone');
  final screen = await CallScreen.start(client);
  runApp(MaterialApp(home: Home(Talks(client), onSignOut: () => _signOut(client, screen))));
  if (defaultTargetPlatform == TargetPlatform.android) await _receivePushes(screen);
}

Future<void> _signOut(Client client, CallScreen screen) async {
  await screen.close(); // From now on nothing logs in or registers again.
  try {
    await client.unregisterPush();
  } on RingfleetException catch (error) {
    debugPrint('The phone may still ring: $error');
  }
  await client.close();
  runApp(
    MaterialApp(
      home: TextButton(onPressed: main, child: const Text('Sign in')),
    ),
  );
}

Future<void> _receivePushes(CallScreen screen) async {
  try {
    await Firebase.initializeApp();
  } on Exception catch (error) {
    return debugPrint('Without Firebase the phone rings only while the app is open: $error');
  }
  FirebaseMessaging.onBackgroundMessage(onBackgroundPush);
  FirebaseMessaging.onMessage.listen((message) => screen.handlePush(message.data));
  FirebaseMessaging.instance.onTokenRefresh.listen(screen.setFcmToken);
  screen.setFcmToken(await FirebaseMessaging.instance.getToken());
}

@pragma('vm:entry-point')
Future<void> onBackgroundPush(RemoteMessage message) => CallScreen.handleBackgroundPush(message.data, user: _user);
