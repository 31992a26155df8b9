import 'dart:async';

import 'package:flutter/fake.dart';

class RemoteMessage {
  const RemoteMessage({this.data = const {}});

  final Map<String, dynamic> data;
}

class FirebaseMessaging {
  static FirebaseMessaging get instance => FakeApp.current.plugin(FirebaseMessaging.new);

  static Stream<RemoteMessage> get onMessage => instance.fakeMessages.stream;

  static void onBackgroundMessage(Future<void> Function(RemoteMessage) handler) => instance.fakeHandler = handler;

  final fakeMessages = StreamController<RemoteMessage>.broadcast();
  Future<void> Function(RemoteMessage)? fakeHandler;

  Stream<String> get onTokenRefresh => const Stream.empty();

  Future<String?> getToken() async => 'fcm-token';
}
