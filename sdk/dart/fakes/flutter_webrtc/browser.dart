// Forwards to the browser's WebRTC. The page provides the microphone and the speaker (sdk/js/test/media/dart.ts).

import 'dart:async';
import 'dart:js_interop';

import 'flutter_webrtc.dart';

@JS('microphone')
external _Stream _microphone();

@JS('play')
external void _play(_Stream stream);

final class Track implements MediaStreamTrack {
  Track(this.kind);

  final _stream = _microphone();

  _Track get _track => _stream.getTracks().toDart.single;

  @override
  final String kind;

  @override
  bool get enabled => _track.enabled;

  @override
  set enabled(bool enabled) => _track.enabled = enabled;

  @override
  Future<void> stop() async => _track.stop();
}

final class Connection extends RTCPeerConnection {
  Connection(Map<String, dynamic> configuration) : _peer = _Peer(configuration.jsify()) {
    _on('negotiationneeded', (_) => onRenegotiationNeeded?.call());
    _on('track', (event) {
      if (event.track.kind == 'audio') _play(_Stream([event.track].toJS));
    });
    _on('icecandidate', (event) {
      if (event.candidate case final found?) {
        onIceCandidate?.call(RTCIceCandidate(found.candidate, found.sdpMid, found.sdpMLineIndex));
      }
    });
    _on('connectionstatechange', (_) {
      final name = 'rtcpeerconnectionstate${_peer.connectionState}';
      onConnectionState?.call(RTCPeerConnectionState.values.singleWhere((state) => state.name.toLowerCase() == name));
    });
  }

  final _Peer _peer;

  void _on(String type, void Function(_Event event) listener) =>
      _peer.addEventListener(type, Zone.current.bindUnaryCallbackGuarded(listener).toJS);

  @override
  Future<void> setConfiguration(Map<String, dynamic> configuration) async =>
      _peer.setConfiguration(configuration.jsify());

  @override
  Future<RTCSessionDescription> createOffer([Map<String, dynamic>? constraints]) async =>
      RTCSessionDescription((await _peer.createOffer().toDart).sdp, 'offer');

  @override
  Future<RTCSessionDescription> createAnswer([Map<String, dynamic>? constraints]) async =>
      RTCSessionDescription((await _peer.createAnswer().toDart).sdp, 'answer');

  @override
  Future<void> setLocalDescription(RTCSessionDescription description) =>
      _peer.setLocalDescription(_Description(type: description.type, sdp: description.sdp)).toDart;

  @override
  Future<void> setRemoteDescription(RTCSessionDescription description) =>
      _peer.setRemoteDescription(_Description(type: description.type, sdp: description.sdp)).toDart;

  @override
  Future<void> addCandidate(RTCIceCandidate candidate) => _peer
      .addIceCandidate(
        _Candidate(candidate: candidate.candidate, sdpMid: candidate.sdpMid, sdpMLineIndex: candidate.sdpMLineIndex),
      )
      .toDart;

  @override
  Future<RTCRtpSender> addTrack(covariant Track track, [MediaStream? stream]) async =>
      _wrap(_peer.addTrack(track._track, track._stream));

  @override
  Future<List<RTCRtpSender>> getSenders() async => [..._peer.getSenders().toDart.map(_wrap)];

  RTCRtpSender _wrap(_Sender sender) => RTCRtpSender.fake(
    '${_peer.getSenders().toDart.indexOf(sender)}',
    [for (final encoding in sender.getParameters().encodings.toDart) RTCRtpEncoding(active: encoding.active)],
    (wanted) {
      final parameters = sender.getParameters();
      for (final (i, encoding) in parameters.encodings.toDart.indexed) {
        encoding.active = wanted.encodings![i].active;
      }
      return sender.setParameters(parameters).toDart.then((_) => true, onError: (Object _) => false);
    },
  );

  @override
  Future<List<StatsReport>> getStats() async {
    final reports = <StatsReport>[];
    void add(JSObject entry) {
      final values = entry.dartify()! as Map<Object?, Object?>;
      reports.add(StatsReport('${values['id']}', '${values['type']}', values));
    }

    (await _peer.getStats().toDart).forEach(add.toJS);
    return reports;
  }

  @override
  Future<void> restartIce() async => _peer.restartIce();

  @override
  Future<void> close() async => _peer.close();

  @override
  Future<void> dispose() => close();
}

@JS('RTCPeerConnection')
extension type _Peer._(JSObject _) implements JSObject {
  external _Peer(JSAny? configuration);
  external String get connectionState;
  external void addEventListener(String type, JSFunction listener);
  external void setConfiguration(JSAny? configuration);
  external JSPromise<_Description> createOffer();
  external JSPromise<_Description> createAnswer();
  external JSPromise<JSAny?> setLocalDescription(_Description description);
  external JSPromise<JSAny?> setRemoteDescription(_Description description);
  external JSPromise<JSAny?> addIceCandidate(_Candidate candidate);
  external _Sender addTrack(_Track track, _Stream stream);
  external JSArray<_Sender> getSenders();
  external JSPromise<_Stats> getStats();
  external void restartIce();
  external void close();
}

extension type _Description._(JSObject _) implements JSObject {
  external _Description({String? type, String? sdp});
  external String get sdp;
}

extension type _Candidate._(JSObject _) implements JSObject {
  external _Candidate({String? candidate, String? sdpMid, int? sdpMLineIndex});
  external String? candidate, sdpMid;
  external int? sdpMLineIndex;
}

extension type _Stats(JSObject _) implements JSObject {
  external void forEach(JSFunction visit);
}

extension type _Event(JSObject _) implements JSObject {
  external _Candidate? candidate;
  external _Track track;
}

extension type _Sender(JSObject _) implements JSObject {
  external _Parameters getParameters();
  external JSPromise<JSAny?> setParameters(_Parameters parameters);
}

extension type _Parameters(JSObject _) implements JSObject {
  external JSArray<_Encoding> encodings;
}

extension type _Encoding(JSObject _) implements JSObject {
  external bool active;
}

@JS('MediaStream')
extension type _Stream._(JSObject _) implements JSObject {
  external _Stream(JSArray<_Track> tracks);
  external JSArray<_Track> getTracks();
}

extension type _Track(JSObject _) implements JSObject {
  external String kind;
  external bool enabled;
  external void stop();
}
