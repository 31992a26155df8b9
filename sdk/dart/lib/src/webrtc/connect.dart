import 'dart:async';

import '../call.dart';
import '../calls/live_call.dart';
import '../ice.dart';
import '../lasting.dart';
import '../platform/clock.dart';
import 'negotiation.dart';
import 'peer_connection.dart';
import 'signal.dart';

/// Negotiates a WebRTC connection over [call], restarts ICE when the path is lost, and closes the connection when the
/// call ends. It applies the node's ICE servers, reports the media to the call, and sends no media during a hold.
///
/// Both sides call it once, at any stage of the call. [open] makes the connection with its tracks. It is called after
/// the accept, and again whenever the other side has reloaded or moved.
///
/// [onError] is called if [open] or the negotiation has failed. That connection then negotiates no more. The default
/// hangs up, and passes the error to the zone.
void connect(
  Call call,
  FutureOr<PeerConnection> Function(PeerObserver observer) open, {
  void Function(Object error, StackTrace stack)? onError,
}) {
  bool isOver() => call.state == CallState.ending || call.state == CallState.ended;
  if (isOver()) return;

  void hangUp(Object error, StackTrace stack) {
    call.hangUp().ignore();
    Zone.current.handleUncaughtError(error, stack);
  }

  final clock = call is LiveCall ? call.clock : Clock.system();
  Negotiation begin() => Negotiation(call, clock, onError ?? hangUp)..start(open);

  call.iceConfiguration().ignore(); // The call keeps the result for the first offer.
  var negotiation = begin();
  final subscriptions = <StreamSubscription<void>>[];
  subscriptions.addAll([
    call.messages.listen((message) {
      if (Signal.parse(message.text) case final signal?) negotiation.receive(signal, from: message.from);
    }),
    call.peerJoins.listen((_) {
      negotiation.close();
      negotiation = begin();
    }),
    call.changes.listen((_) {
      if (!isOver()) return negotiation.followHold();
      // After a hang-up the end may wait for a connection to the node, but the media must stop at once.
      negotiation.close();
      for (final subscription in subscriptions) {
        subscription.cancel();
      }
    }),
  ]);
}
