/// Shows calls on the call screen of iOS and Android, with the plugin flutter_callkit_incoming.
library;

export 'package:ringfleet/ringfleet.dart';
export 'package:ringfleet/webrtc.dart' show CallAudio;

export 'src/call_screen.dart';
