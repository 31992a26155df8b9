/// The clock and the network that a client runs on. Replace them in tests, or to use another HTTP stack.
library;

export 'src/platform/clock.dart';
export 'src/platform/network.dart';
