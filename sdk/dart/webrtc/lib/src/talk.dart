import 'dart:async';
import 'dart:convert';

import 'package:flutter/foundation.dart';
import 'package:flutter/widgets.dart' show AppLifecycleListener, AppLifecycleState, WidgetsBinding;
import 'package:flutter_webrtc/flutter_webrtc.dart';
import 'package:ringfleet/ringfleet.dart';
import 'package:ringfleet/webrtc.dart';

import 'capture.dart';
import 'flutter_connection.dart';

/// The audio and video of one call. It applies the call's mute, hold and speaker, and frees the devices at the end.
///
/// The microphone and the camera stay off until the call is accepted. Only then is [Call.video] final, because two
/// calls that cross become one. A call that was joined starts without the camera.
final class Talk {
  /// [configuration] is passed to [FlutterConnection.open].
  ///
  /// [onError] is called if the microphone is denied or the negotiation fails. The default logs the error and hangs up.
  /// In a group, a failure of one member's connection goes to [onMemberError] instead.
  Talk(this.call, {Map<String, Object?> configuration = const {}, void Function(Object error)? onError}) {
    _onError = onError ?? _hangUp;
    if (call.cameraOff || call.isJoined) _wantsCamera = false;
    _reportedOff = call.cameraOff;
    connectMembers(
      call,
      (user, observer) => _enqueue(() => _open(user, observer, configuration)),
      onError: (user, error, _) => _fail(user, error),
    );
    call.messages.listen(_noteScreen);
    call.changes.listen((_) => _follow());
    _follow();
  }

  /// After this time without the microphone or the camera, the system is probably asking the user.
  static const _promptTime = Duration(seconds: 2);

  /// The microphone opens after this time even if CallKit has not activated the audio. It never does that for a call
  /// which it has refused.
  static const _activationTime = Duration(seconds: 5);

  final Call call;

  /// Called if the connection to one member of a group has failed. The default logs the error.
  void Function(String user, Object error) onMemberError = (user, error) =>
      debugPrint('ringfleet: the media of $user has failed: $error');
  late final void Function(Object error) _onError;
  final _changes = StreamController<void>.broadcast();

  /// Devices are opened and released one after the other, so that a hang-up also frees a device that is still opening.
  Future<void> _queue = Future.value();
  final _connections = <String, FlutterConnection>{};
  final _renderers = <String, RTCVideoRenderer>{};

  /// The id of the stream in which each member's web element shares its screen.
  final _screenIds = <String, String>{};
  MediaStream? _microphone;
  MediaStream? _camera;
  RTCVideoRenderer? _localVideo;
  Object? _cameraError;

  /// Null unless the camera is open on iOS.
  AppLifecycleListener? _lifecycle;

  /// Null unless the camera waits for a window on Android.
  AppLifecycleListener? _windowListener;
  var _isOpeningCamera = false;

  /// Null until the user chooses.
  bool? _wantsCamera;

  /// The last value of `cameraOff` from this class. If the call has another value, the app has set that.
  late bool _reportedOff;

  /// The setting that the plugin has received last.
  bool? _speaker;
  var _isOver = false;

  /// Emits an event whenever a property has changed. The stream closes when the devices are free.
  Stream<void> get changes => _changes.stream;

  /// The other side's picture for an [RTCVideoView], or null if the other side has sent no video.
  /// In a group it is the first of [memberVideos].
  RTCVideoRenderer? get remoteVideo => memberVideos.values.firstOrNull;

  /// The cameras or shared screens of the members, by user. A camera that is off and a held call have no picture.
  Map<String, RTCVideoRenderer> get memberVideos => {
    for (final MapEntry(key: user, value: renderer) in _renderers.entries)
      if (!_isOver && renderer.srcObject != null && _sendsPicture(user)) user: renderer,
  };

  bool _sendsPicture(String user) {
    final member = call.members.where((member) => member.user == user).firstOrNull;
    if (member == null || _connections[user]?.isClosed != false) return false;
    if (member.held || call.held) return false;
    return !member.cameraOff || _renderers[user]?.srcObject?.id == _screenIds[user];
  }

  /// This side's picture, or null while the camera is off.
  RTCVideoRenderer? get localVideo => _isOver || !cameraOn || _camera == null ? null : _localVideo;

  bool get cameraOn => _wantsCamera ?? call.video;

  /// Why the camera could not be opened. The call continues with audio.
  Object? get cameraError => _cameraError;

  /// Turns the video on or off, also in an audio call. While it is off, an open camera sends black frames.
  void setCamera({required bool on}) {
    if (_isOver) return;
    _wantsCamera = on;
    _reportedOff = call.cameraOff;
    _follow();
    _run(() async {
      if (_connections.isNotEmpty) await _startCamera();
    });
  }

  /// Switches between the front and the back camera of a phone.
  Future<void> switchCamera() async {
    if (_camera case final camera? when _isPhone && !_isOver) await Helper.switchCamera(camera.getTracks().first);
  }

  /// iOS stops the camera of an app in the background, and the others would see its last frame.
  bool get _isCameraInterrupted =>
      _lifecycle != null && WidgetsBinding.instance.lifecycleState == AppLifecycleState.paused;

  static bool get _isPhone =>
      !kIsWeb && const {TargetPlatform.android, TargetPlatform.iOS}.contains(defaultTargetPlatform);

  Future<PeerConnection> _open(String user, PeerObserver observer, Map<String, Object?> configuration) async {
    _renderers[user]?.srcObject = null;
    _microphone ??= await _openMicrophone();
    await _startCamera();
    _speaker = null; // Opening the microphone may have changed the route.
    _follow();
    final connection = _connections[user] = await FlutterConnection.open(observer, configuration: configuration);
    connection.rtc.onTrack = (event) =>
        _run(() => _show(user, event, connection).catchError((Object error) => _fail(user, error)));
    try {
      await _send(connection, _microphone);
      await _send(connection, _camera);
    } on Object {
      await connection.close();
      rethrow;
    }
    return connection;
  }

  Future<MediaStream> _openMicrophone() async {
    if (!call.audioReady && !_isOver) await _awaitAudio();
    if (_isOver) throw StateError('the call has ended');
    final prompt = Timer(_promptTime, () => call.reportMicrophone(MicrophoneState.waiting));
    try {
      final stream = await openMicrophone();
      call.reportMicrophone(MicrophoneState.ok);
      return stream;
    } on Object catch (error) {
      call.reportMicrophone('$error'.contains('NotAllowedError') ? MicrophoneState.blocked : MicrophoneState.missing);
      rethrow;
    } finally {
      prompt.cancel();
    }
  }

  Future<void> _awaitAudio() =>
      call.changes.any((_) => call.audioReady || _isOver).timeout(_activationTime, onTimeout: () => false);

  /// Waits for [_promptTime] at most, so that the audio does not depend on the camera. A slower camera is added later.
  Future<void> _startCamera() async {
    if (_isOver || !cameraOn || _camera != null || _isOpeningCamera) return;
    if (lacksWindow) return _awaitWindow();
    _isOpeningCamera = true;
    final opening = _openCamera();
    final isInTime = await opening.then((_) => true).timeout(_promptTime, onTimeout: () => false);
    if (isInTime) return _useCamera(await opening);
    unawaited(opening.then((camera) => _enqueue(() => _useCamera(camera))));
  }

  void _awaitWindow() {
    _windowListener ??= AppLifecycleListener(
      onResume: () {
        _windowListener?.dispose();
        _windowListener = null;
        _run(_startCamera);
      },
    );
    _follow();
  }

  /// Returns null if the camera cannot be opened.
  Future<MediaStream?> _openCamera() async {
    try {
      return await openCamera();
    } on Object catch (error) {
      _giveUpCamera(error); // The plugin throws strings.
      return null;
    }
  }

  void _giveUpCamera(Object error) {
    _cameraError = error;
    _wantsCamera = false;
  }

  /// Shows the camera, and adds it to the connections that exist.
  Future<void> _useCamera(MediaStream? camera) async {
    _isOpeningCamera = false;
    if (_isOver) return release(camera);
    if (camera == null) return _follow();
    try {
      (_localVideo ??= await newRenderer()).srcObject = camera;
    } on Object catch (error) {
      _giveUpCamera(error);
      _follow();
      return release(camera);
    }
    _camera = camera;
    _cameraError = null;
    if (defaultTargetPlatform == TargetPlatform.iOS && !_isOver) {
      _lifecycle = AppLifecycleListener(onResume: _follow, onPause: _follow);
    }
    _follow();
    for (final MapEntry(key: user, value: connection) in _connections.entries) {
      await _send(connection, camera).catchError((Object error) => _fail(user, error));
    }
  }

  /// Both tracks are sent in the microphone's stream, so that the other side synchronizes them.
  Future<void> _send(FlutterConnection connection, MediaStream? source) async {
    if (source != null && !connection.isClosed) {
      await connection.rtc.addTrack(source.getTracks().first, _microphone!);
    }
  }

  Future<void> _show(String user, RTCTrackEvent event, FlutterConnection connection) async {
    // A phone plays audio by itself, but a browser plays it only through a renderer.
    if (event.track.kind != 'video' && !kIsWeb) return;
    final renderer = _renderers[user] ??= await newRenderer();
    if (!connection.isClosed) renderer.srcObject = event.streams.firstOrNull;
    _changes.add(null);
  }

  void _noteScreen(TextMessage message) {
    try {
      if (jsonDecode(message.text) case {'webrtc': 'devices', 'screen': final String id}) {
        _screenIds[message.from] = id;
        _follow();
      }
    } on FormatException {
      // It is a message of the app.
    }
  }

  void _follow() {
    if (_isOver) return;
    _isOver = call.state == CallState.ending || call.state == CallState.ended;
    _changes.add(null);
    if (_isOver) {
      _lifecycle?.dispose();
      _windowListener?.dispose();
      return unawaited(_enqueue(_release));
    }
    if (call.cameraOff != _reportedOff) return setCamera(on: !call.cameraOff);
    final off = !cameraOn || _isCameraInterrupted || _windowListener != null;
    if (call.cameraOff != off) call.setCameraOff(off: off);
    _reportedOff = call.cameraOff;
    _microphone?.getTracks().first.enabled = !call.muted;
    _camera?.getTracks().first.enabled = cameraOn;
    _route();
  }

  void _route() {
    // The phone has one route, and a call that is held or rings here must not take it from another call.
    // On iOS the plugin's speaker also activates the audio session, which CallKit must do first.
    final mustWait = call.direction == CallDirection.incoming || !call.audioReady;
    if (call.held || (mustWait && _microphone == null)) {
      _speaker = null;
    } else if (_isPhone && _speaker != call.usesSpeaker) {
      _speaker = call.usesSpeaker;
      unawaited(call.usesSpeaker ? Helper.setSpeakerphoneOnButPreferBluetooth() : Helper.setSpeakerphoneOn(false));
    }
  }

  Future<void> _release() => Future.wait([
    release(_microphone),
    release(_camera),
    ?_localVideo?.dispose(),
    for (final renderer in _renderers.values) renderer.dispose(),
  ]).whenComplete(_changes.close);

  /// A missing microphone concerns the whole call.
  void _fail(String user, Object error) {
    if (!_isOver) call.groupId.isEmpty || _microphone == null ? _onError(error) : onMemberError(user, error);
  }

  void _hangUp(Object error) {
    debugPrint('ringfleet: the media of a call has failed: $error');
    call.hangUp().ignore();
  }

  void _run(Future<void> Function() task) => _enqueue(() async {
    try {
      if (!_isOver) await task();
    } on Object catch (error) {
      if (!_isOver) _onError(error);
    }
  });

  Future<T> _enqueue<T>(Future<T> Function() task) {
    final result = _queue.then((_) => task());
    _queue = result.then<void>((_) {}, onError: (Object _) {});
    return result;
  }
}
