import 'dart:async';

import 'fake.dart';
import 'flutter_webrtc.dart';

final class Track implements MediaStreamTrack {
  Track(this.kind);

  @override
  final String kind;

  @override
  bool enabled = true;

  @override
  Future<void> stop() => Future(() => FakeMedia.current.inUse.remove(this));
}

/// Follows WebRTC's signalling states. An SDP is the list of the kinds that a side sends.
final class Connection extends RTCPeerConnection {
  Connection(this.configuration);

  Map<String, dynamic> configuration;

  /// Whether the sender of each kind is active.
  final sending = <String, bool>{};

  /// How many of the next calls of `setParameters` fail.
  int rejections = 0;

  /// How many audio packets are lost between two calls of `getStats`, beside 100 that arrive.
  int loss = 0;
  var _packets = 0;
  var _lost = 0;
  final _received = <String>{};
  var _offered = <String>[];
  var _state = 'stable';

  @override
  Future<void> setConfiguration(Map<String, dynamic> configuration) =>
      _invoke(() => this.configuration = configuration);

  /// Fault: without constraints the offer has audio and video.
  @override
  Future<RTCSessionDescription> createOffer([Map<String, dynamic>? constraints]) =>
      _invoke(() => RTCSessionDescription(constraints == null ? 'audio video' : sending.keys.join(' '), 'offer'));

  @override
  Future<RTCSessionDescription> createAnswer([Map<String, dynamic>? constraints]) =>
      _invoke(() => RTCSessionDescription(sending.keys.where(_offered.contains).join(' '), 'answer'));

  @override
  Future<void> setLocalDescription(RTCSessionDescription description) => _invoke(() {
    _step('local', description);
    Timer.run(() => onIceCandidate?.call(RTCIceCandidate('candidate:1', '0', 0)));
  });

  @override
  Future<void> setRemoteDescription(RTCSessionDescription description) => _invoke(() {
    _step('remote', description);
    description.sdp!.split(' ').where(_received.add).forEach(receive);
  });

  /// Announces a track of the other side.
  void receive(String kind, {String stream = 'main'}) {
    final track = Track(kind);
    final source = MediaStream.fake([track], id: stream);
    onTrack?.call((track: track, streams: [source]));
  }

  void _step(String side, RTCSessionDescription description) {
    _state = switch ((_state, side, description.type)) {
      ('stable', _, 'offer') => 'have-$side-offer',
      ('have-local-offer', 'remote', 'answer') || ('have-remote-offer', 'local', 'answer') => 'stable',
      _ => fail('a $side ${description.type} in the state $_state'),
    };
    if (description.type == 'offer') _offered = [..._offered, ...description.sdp!.split(' ')];
    _checkNegotiation();
  }

  void _checkNegotiation() {
    if (_state == 'stable' && !sending.keys.every(_offered.contains)) onRenegotiationNeeded?.call();
  }

  @override
  Future<void> addCandidate(RTCIceCandidate candidate) => _invoke(() {
    if (_received.isEmpty) fail('there is no remote description');
    onConnectionState?.call(RTCPeerConnectionState.RTCPeerConnectionStateConnected);
  });

  @override
  Future<RTCRtpSender> addTrack(MediaStreamTrack track, [MediaStream? stream]) => _invoke(() {
    if (sending.containsKey(track.kind)) fail('the track already has a sender');
    sending[track.kind!] = true;
    _checkNegotiation();
    return _sender(track.kind!);
  });

  @override
  Future<List<RTCRtpSender>> getSenders() => _invoke(() => [...sending.keys.map(_sender)]);

  RTCRtpSender _sender(String kind) =>
      RTCRtpSender.fake(kind, [RTCRtpEncoding(active: sending[kind]!)], (parameters) async {
        if (rejections-- > 0) return false;
        sending[kind] = parameters.encodings!.single.active;
        return true;
      });

  @override
  Future<List<StatsReport>> getStats() => _invoke(
    () => [
      StatsReport('in', 'inbound-rtp', {
        'kind': 'audio',
        'packetsReceived': _packets += 100,
        'packetsLost': _lost += loss,
      }),
    ],
  );

  @override
  Future<void> restartIce() => _invoke(() => onRenegotiationNeeded?.call());

  @override
  Future<void> close() => _invoke(() => _state = 'closed');

  @override
  Future<void> dispose() => Future(
    () => FakeMedia.current
      ..inUse.remove(this)
      ..hasAudioFocus = false,
  );

  Future<T> _invoke<T>(T Function() method) =>
      Future(() => _state == 'closed' ? fail('the connection is closed') : method());
}
