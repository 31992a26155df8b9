import 'dart:async';

import 'package:flutter/foundation.dart';
import 'package:flutter/widgets.dart' show AppLifecycleListener, AppLifecycleState, WidgetsBinding;
import 'package:flutter_webrtc/flutter_webrtc.dart';

/// How long an app without a window waits for a device or for a window. A permitted device opens much sooner.
const _windowTime = Duration(seconds: 10);

bool get _isAndroid => !kIsWeb && defaultTargetPlatform == TargetPlatform.android;

/// Without an activity, the plugin never answers a request for a device whose permission is missing.
bool get lacksWindow => _isAndroid && WidgetsBinding.instance.lifecycleState == AppLifecycleState.detached;

/// An engine that has never had an activity may have no state at all.
bool get _mayLackWindow => WidgetsBinding.instance.lifecycleState == null ? _isAndroid : lacksWindow;

// The microphone and the camera are separate streams, so that a call has audio even if the camera is denied.

Future<MediaStream> openMicrophone() => _open({'audio': true, 'video': false});

Future<MediaStream> openCamera() => _open({
  'audio': false,
  'video': {'facingMode': 'user'},
});

/// The plugin cannot say whether a permission is missing. So a request without a window is repeated when a window
/// appears, and counts as denied after [_windowTime].
Future<MediaStream> _open(Map<String, Object> constraints) async {
  final request = navigator.mediaDevices.getUserMedia(constraints);
  if (!_mayLackWindow) return request;
  if (await _awaitDeviceOrWindow(request) case final stream?) return stream;
  request.then(release).ignore();
  if (_mayLackWindow) throw Exception('NotAllowedError: the app has no window in which to ask for the permission');
  return navigator.mediaDevices.getUserMedia(constraints);
}

/// Returns null if a window or the timeout comes first.
Future<MediaStream?> _awaitDeviceOrWindow(Future<MediaStream> request) async {
  final resumed = Completer<MediaStream?>();
  // An app that is still starting may already show the dialog of this request.
  final listener = lacksWindow ? AppLifecycleListener(onResume: resumed.complete) : null;
  try {
    return await Future.any([request, resumed.future]).timeout(_windowTime, onTimeout: () => null);
  } finally {
    listener?.dispose();
  }
}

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
