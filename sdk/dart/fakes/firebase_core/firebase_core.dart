abstract class Firebase {
  static Future<Object> initializeApp() async => Object();
}
