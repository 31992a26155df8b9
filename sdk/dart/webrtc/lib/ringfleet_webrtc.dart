/// Audio and video for calls, with flutter_webrtc.
library;

export 'package:flutter_webrtc/flutter_webrtc.dart' show RTCVideoView;
export 'package:ringfleet/ringfleet.dart';
export 'package:ringfleet/webrtc.dart';

export 'src/flutter_connection.dart';
export 'src/talk.dart';
export 'src/talks.dart';
