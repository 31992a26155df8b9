// A stub for the analyzer. It declares only what the example uses.

const kDebugMode = bool.fromEnvironment('debug');

external void debugPrint(String? message);
