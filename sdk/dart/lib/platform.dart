/// The clock and the network that a client runs on. Replace them in tests, or to use a socket of your own.
library;

export 'src/platform/clock.dart';
export 'src/platform/network.dart';
export 'src/platform/tunnel_client.dart';
