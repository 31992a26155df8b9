import 'dart:async';

import '../platform/clock.dart';
import 'peer_connection.dart';

/// Pauses the senders of a connection. It has its own queue, because a negotiation may wait for the node.
final class Hold {
  Hold(this._connection, this._clock);

  static const _retryAfter = Duration(milliseconds: 250);

  final PeerConnection _connection;
  final Clock _clock;
  Future<bool> _queue = Future.value(true);
  Timer? _retry;
  var _paused = false;
  var _closed = false;

  /// A pause is applied each time, because the connection may have a new sender.
  void set({required bool paused}) {
    if (!paused && !_paused) return;
    _paused = paused;
    _apply();
  }

  /// Pauses the senders, and returns whether the first attempt has succeeded.
  Future<bool> pause() {
    _paused = true;
    return _apply();
  }

  Future<bool> _apply() => _queue = _queue.then((_) async {
    _retry?.cancel();
    try {
      if (!_closed) await _connection.setPaused(paused: _paused);
      return true;
    } on Object {
      // WebRTC rejects the parameters of a sender if a negotiation has changed them meanwhile.
      if (!_closed) _retry = _clock.timer(_retryAfter, _apply);
      return false;
    }
  });

  void close() {
    _closed = true;
    _retry?.cancel();
  }
}
