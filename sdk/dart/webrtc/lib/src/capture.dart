import 'package:flutter_webrtc/flutter_webrtc.dart';

// The microphone and the camera are separate streams, so that a call has audio even if the camera is denied.

Future<MediaStream> openMicrophone() => navigator.mediaDevices.getUserMedia({'audio': true, 'video': false});

Future<MediaStream> openCamera() => navigator.mediaDevices.getUserMedia({
  'audio': false,
  'video': {'facingMode': 'user'},
});

Future<void> release(MediaStream? stream) async {
  if (stream == null) return;
  await Future.wait(stream.getTracks().map((track) => track.stop()));
  await stream.dispose();
}

/// On Android the plugin takes the audio focus with the microphone, but returns it only with its last connection.
Future<void> returnAudioFocus() async => (await createPeerConnection({'iceServers': <Object>[]})).dispose();

Future<RTCVideoRenderer> newRenderer() async {
  final renderer = RTCVideoRenderer();
  await renderer.initialize();
  return renderer;
}
