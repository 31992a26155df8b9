/// Connects a call to any WebRTC library. The package ringfleet_webrtc does that for flutter_webrtc.
library;

export 'src/call_audio.dart';
export 'src/webrtc/abilities.dart';
export 'src/webrtc/connect.dart';
export 'src/webrtc/peer_connection.dart';
export 'src/webrtc/signal.dart' show isSignal;
