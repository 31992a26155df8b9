// A stub for the analyzer. It declares only what the example uses.

abstract class RemoteMessage {
  Map<String, dynamic> get data;
}

abstract class FirebaseMessaging {
  external static FirebaseMessaging get instance;
  external static Stream<RemoteMessage> get onMessage;
  external static void onBackgroundMessage(Future<void> Function(RemoteMessage) handler);

  Stream<String> get onTokenRefresh;
  Future<String?> getToken();
  Future<Object> requestPermission();
}
