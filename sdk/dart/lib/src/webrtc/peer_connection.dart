import '../ice.dart';

/// The fields of WebRTC's `RTCIceCandidateInit`.
typedef IceCandidate = ({String candidate, String? sdpMid, int? sdpMLineIndex});

/// WebRTC's `connectionState`. Its value `new` is [connecting] here, and `closed` is [failed].
enum PathState { connecting, connected, disconnected, failed }

/// The part of a WebRTC connection that `connect` uses.
abstract interface class PeerConnection {
  /// Applies the node's servers. A connection with servers of the app keeps those servers.
  ///
  /// If the back end demands the relay for the call, the first configuration has only [IceConfiguration.relayOnly]. A
  /// connection with servers of the app must apply that one, too.
  Future<void> setIceConfiguration(IceConfiguration configuration);

  /// Creates an offer, sets it as the local description, and returns its SDP.
  ///
  /// With the option `openEarly`, return the SDP of `createOffer`, because nodes drop an early offer with candidates.
  /// A second offer may then replace the first one before any answer.
  Future<String> offer();

  /// Applies the other side's offer. Then it creates an answer, sets it as the local description, and returns its SDP.
  Future<String> answer(String offer);

  Future<void> applyAnswer(String answer);

  Future<void> addCandidate(IceCandidate candidate);

  /// Makes the next offer restart ICE.
  Future<void> restartIce();

  /// Pauses or resumes all senders, without changing the user's mute. It may run during a negotiation. It is called
  /// again after a failure, and after each negotiation during a pause.
  Future<void> setPaused({required bool paused});

  /// Called once, possibly while another method is in progress.
  Future<void> close();
}

/// Receives the events of one [PeerConnection].
abstract interface class PeerObserver {
  void onCandidate(IceCandidate candidate);

  void onNegotiationNeeded();

  void onPathState(PathState state);
}

/// An entry of WebRTC's `getStats`, with `id`, `type` and the other fields under their standard names.
typedef StatsEntry = Map<Object?, Object?>;

/// A [PeerConnection] can also implement this interface, so that `connect` reports the quality of the call.
abstract interface class StatsSource {
  Future<Iterable<StatsEntry>> stats();
}
