import '../wire/json.dart';
import 'peer_connection.dart';

/// A message of the negotiation (docs/clients/protocol-media.md).
extension type Signal._(Json _json) {
  /// Returns null for a message of the app.
  static Signal? parse(String text) {
    final signal = Signal._(Json.parse(text));
    return const {'ask', 'turn', 'offer', 'answer', 'candidate'}.contains(signal.kind) ? signal : null;
  }

  String get kind => _json.string('webrtc');

  String get sdp => _json.string('sdp');

  /// Null for the empty candidate with which some browsers end their list, because native libraries reject it.
  IceCandidate? get candidate => switch (_json.object('candidate')) {
    final json? when json.string('candidate').isNotEmpty => (
      candidate: json.string('candidate'),
      sdpMid: json.optionalString('sdpMid'),
      sdpMLineIndex: json.has('sdpMLineIndex') ? json.integer('sdpMLineIndex') : null,
    ),
    _ => null,
  };
}

/// Reports whether a message of a call belongs to `connect`, also of a newer version. An app's own listener skips it.
bool isSignal(String text) => text.startsWith('{"webrtc":') || Signal.parse(text) != null;
