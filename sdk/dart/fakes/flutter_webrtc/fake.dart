// A test controls the devices through this library.

import 'dart:async';

import 'package:flutter/fake.dart';
import 'package:flutter/foundation.dart';
import 'package:flutter/widgets.dart';

import 'flutter_webrtc.dart';
import 'simulated.dart' if (dart.library.js_interop) 'browser.dart' as backend;

/// Fault: the plugin throws strings, which `on Exception` does not catch.
// ignore: only_throw_errors
Never fail(String message) => throw message;

final class FakeMedia {
  static FakeMedia get current => FakeApp.current.plugin(FakeMedia.new);

  /// The tracks, connections and renderers that were not released.
  final inUse = <Object>{};

  /// The kinds of tracks for which the app has no permission.
  final denied = <String>{};

  /// A capture waits for this future, which simulates the dialog that asks for the permission.
  Future<void>? dialog;

  /// Like [dialog], but only the camera waits for it.
  Future<void>? cameraDialog;

  /// Fault: opening the microphone takes the focus, and only the disposal of a connection returns it.
  bool hasAudioFocus = false;
  int captures = 0;
  bool speaker = false;
  bool frontCamera = true;

  MediaStreamTrack? track(String kind) =>
      inUse.whereType<MediaStreamTrack>().where((track) => track.kind == kind).firstOrNull;

  bool get _lacksActivity =>
      defaultTargetPlatform == TargetPlatform.android && FakeApp.current.lifecycle == AppLifecycleState.detached;

  Future<MediaStream> capture(Map<String, dynamic> constraints) async {
    captures++;
    await Future(() => dialog);
    final kinds = constraints.keys.where((kind) => constraints[kind] != false);
    if (kinds.contains('video')) await cameraDialog;
    if (kinds.any(denied.contains)) {
      // Fault: `PermissionUtils.requestPermissions` never calls back without an activity.
      if (_lacksActivity) await Completer<void>().future;
      fail('NotAllowedError');
    }
    final tracks = [...kinds.map(backend.Track.new)];
    hasAudioFocus |= kinds.contains('audio');
    inUse.addAll(tracks);
    return MediaStream.fake(tracks);
  }

  RTCPeerConnection connect(Map<String, dynamic> configuration) {
    final connection = backend.Connection(configuration);
    inUse.add(connection);
    return connection;
  }
}
