import 'package:flutter/widgets.dart';

import 'fake.dart';

Future<RTCPeerConnection> createPeerConnection(Map<String, dynamic> configuration) =>
    Future(() => FakeMedia.current.connect(configuration));

final navigator = (
  mediaDevices: (getUserMedia: (Map<String, dynamic> constraints) => FakeMedia.current.capture(constraints)),
);

abstract class Helper {
  static Future<bool> switchCamera(MediaStreamTrack track) async => FakeMedia.current.frontCamera ^= true;
  static Future<void> setSpeakerphoneOn(bool enable) async => FakeMedia.current.speaker = enable;
  static Future<void> setSpeakerphoneOnButPreferBluetooth() => setSpeakerphoneOn(true);
}

enum RTCPeerConnectionState {
  RTCPeerConnectionStateClosed,
  RTCPeerConnectionStateFailed,
  RTCPeerConnectionStateDisconnected,
  RTCPeerConnectionStateNew,
  RTCPeerConnectionStateConnecting,
  RTCPeerConnectionStateConnected,
}

abstract class RTCPeerConnection {
  void Function(RTCPeerConnectionState state)? onConnectionState;
  void Function(RTCIceCandidate candidate)? onIceCandidate;
  void Function()? onRenegotiationNeeded;
  void Function(RTCTrackEvent event)? onTrack;

  Future<void> setConfiguration(Map<String, dynamic> configuration);
  Future<RTCSessionDescription> createOffer([Map<String, dynamic> constraints]);
  Future<RTCSessionDescription> createAnswer([Map<String, dynamic> constraints]);
  Future<void> setLocalDescription(RTCSessionDescription description);
  Future<void> setRemoteDescription(RTCSessionDescription description);
  Future<void> addCandidate(RTCIceCandidate candidate);
  Future<RTCRtpSender> addTrack(MediaStreamTrack track, [MediaStream stream]);
  Future<List<RTCRtpSender>> getSenders();
  Future<List<StatsReport>> getStats();
  Future<void> restartIce();
  Future<void> close();
  Future<void> dispose();
}

class StatsReport {
  StatsReport(this.id, this.type, this.values);

  final String id, type;
  final Map<dynamic, dynamic> values;
}

class RTCSessionDescription {
  RTCSessionDescription(this.sdp, this.type);

  final String? sdp, type;
}

class RTCIceCandidate {
  RTCIceCandidate(this.candidate, this.sdpMid, this.sdpMLineIndex);

  final String? candidate, sdpMid;
  final int? sdpMLineIndex;
}

typedef RTCTrackEvent = ({MediaStreamTrack track, List<MediaStream> streams});
typedef RTCRtpParameters = ({List<RTCRtpEncoding>? encodings});

class RTCRtpEncoding {
  RTCRtpEncoding({this.active = true});

  bool active;
}

/// As in the plugin, [parameters] is a snapshot, and [setParameters] reports a failure by returning false.
class RTCRtpSender {
  RTCRtpSender.fake(this.senderId, List<RTCRtpEncoding> encodings, this.setParameters)
    : parameters = (encodings: encodings);

  final String senderId;
  final RTCRtpParameters parameters;
  final Future<bool> Function(RTCRtpParameters parameters) setParameters;
}

abstract class MediaStreamTrack {
  String? get kind;
  abstract bool enabled;

  Future<void> stop();
}

class MediaStream {
  MediaStream.fake(this._tracks, {this.id = 'main'});

  final String id;
  final List<MediaStreamTrack> _tracks;

  List<MediaStreamTrack> getTracks() => [..._tracks];

  Future<void> dispose() async {}
}

class RTCVideoRenderer {
  MediaStream? _source;

  MediaStream? get srcObject => _source;

  set srcObject(MediaStream? stream) {
    if (!FakeMedia.current.inUse.contains(this)) fail('the renderer is disposed or not initialized');
    _source = stream;
  }

  Future<void> initialize() => Future(() => FakeMedia.current.inUse.add(this));

  Future<void> dispose() => Future(() => FakeMedia.current.inUse.remove(this));
}

class RTCVideoView extends Widget {
  RTCVideoView(RTCVideoRenderer renderer, {bool mirror = false});
}
