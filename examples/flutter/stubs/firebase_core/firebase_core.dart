// A stub for the analyzer. It declares only what the example uses.

abstract class Firebase {
  external static Future<Object> initializeApp();
}
