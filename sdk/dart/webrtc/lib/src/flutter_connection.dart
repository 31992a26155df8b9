import 'package:flutter_webrtc/flutter_webrtc.dart';
import 'package:ringfleet/ringfleet.dart';
import 'package:ringfleet/webrtc.dart';

/// A connection of flutter_webrtc for [connect]. Use it directly if the app manages its own tracks.
final class FlutterConnection implements PeerConnection, StatsSource {
  FlutterConnection._(this.rtc, this._configuration);

  /// [configuration] is passed to [createPeerConnection]. If it has `iceServers`, the node's servers are not used.
  static Future<FlutterConnection> open(PeerObserver observer, {Map<String, Object?> configuration = const {}}) async {
    final complete = {'sdpSemantics': 'unified-plan', 'iceServers': <Object>[], ...configuration};
    final rtc = await createPeerConnection(complete);
    rtc.onRenegotiationNeeded = observer.onNegotiationNeeded;
    rtc.onConnectionState = (state) => observer.onPathState(_pathState(state));
    rtc.onIceCandidate = (found) {
      if (found.candidate case final candidate? when candidate.isNotEmpty) {
        observer.onCandidate((candidate: candidate, sdpMid: found.sdpMid, sdpMLineIndex: found.sdpMLineIndex));
      }
    };
    return FlutterConnection._(rtc, complete);
  }

  /// Add tracks to it, and set its `onTrack`.
  final RTCPeerConnection rtc;
  final Map<String, Object?> _configuration;

  /// Which encodings of each paused sender were active before the pause, by the sender's id.
  final _beforePause = <String, List<bool>>{};
  var _closed = false;

  bool get isClosed => _closed;

  static PathState _pathState(RTCPeerConnectionState state) => switch (state) {
    RTCPeerConnectionState.RTCPeerConnectionStateConnected => PathState.connected,
    RTCPeerConnectionState.RTCPeerConnectionStateDisconnected => PathState.disconnected,
    RTCPeerConnectionState.RTCPeerConnectionStateFailed ||
    RTCPeerConnectionState.RTCPeerConnectionStateClosed => PathState.failed,
    _ => PathState.connecting,
  };

  @override
  Future<void> setIceConfiguration(IceConfiguration configuration) async {
    if (_configuration['iceServers'] case [_, ...] when configuration.servers.isNotEmpty) return;
    // The plugin resets each setting that is missing here.
    await rtc.setConfiguration({
      ..._configuration,
      if (configuration.relayOnly) 'iceTransportPolicy': 'relay',
      if (configuration.servers.isNotEmpty)
        'iceServers': [
          for (final IceServer(:urls, :username, :credential) in configuration.servers)
            {
              'urls': urls,
              if (username.isNotEmpty) ...{'username': username, 'credential': credential},
            },
        ],
    });
  }

  /// The constraints are empty because the plugin's defaults add video to the offer of an audio call.
  @override
  Future<String> offer() async => _setLocal(await rtc.createOffer({}));

  @override
  Future<String> answer(String offer) async {
    await rtc.setRemoteDescription(RTCSessionDescription(offer, 'offer'));
    return _setLocal(await rtc.createAnswer({}));
  }

  Future<String> _setLocal(RTCSessionDescription description) async {
    await rtc.setLocalDescription(description);
    return description.sdp!;
  }

  @override
  Future<void> applyAnswer(String answer) => rtc.setRemoteDescription(RTCSessionDescription(answer, 'answer'));

  @override
  Future<void> addCandidate(IceCandidate candidate) =>
      rtc.addCandidate(RTCIceCandidate(candidate.candidate, candidate.sdpMid ?? '', candidate.sdpMLineIndex ?? 0));

  @override
  Future<void> restartIce() => rtc.restartIce();

  @override
  Future<void> setPaused({required bool paused}) async {
    // The parameters of a sender are a snapshot, so the senders are fetched each time.
    for (final sender in await rtc.getSenders()) {
      final RTCRtpSender(:senderId, :parameters) = sender;
      final encodings = parameters.encodings ?? [];
      final active = [for (final encoding in encodings) encoding.active];
      if (paused ? !active.contains(true) : !_beforePause.containsKey(senderId)) continue;
      final before = _beforePause[senderId] ??= active;
      for (final (i, encoding) in encodings.indexed) {
        encoding.active = !paused && (before.elementAtOrNull(i) ?? true);
      }
      if (!await sender.setParameters(parameters)) throw Exception('WebRTC has rejected the parameters of a sender');
      if (!paused) _beforePause.remove(senderId);
    }
  }

  @override
  Future<Iterable<StatsEntry>> stats() async => [
    for (final StatsReport(:id, :type, :values) in await rtc.getStats()) {...values, 'id': id, 'type': type},
  ];

  @override
  Future<void> close() {
    _closed = true;
    return rtc.close().whenComplete(rtc.dispose);
  }
}
