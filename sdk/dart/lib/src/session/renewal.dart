import 'dart:async';

import '../exception.dart';
import '../wire/json.dart';
import 'part.dart';
import 'session.dart';

/// Replaces the token of a connection before it expires (docs/clients/protocol.md, "New tokens").
final class Renewal extends SessionPart {
  Renewal(this._session, this._onExpiring);

  static const _retryMs = 2000;

  final Session _session;

  /// If set, the app renews the token itself.
  final void Function()? _onExpiring;

  /// The Renews that the node has not answered, the oldest first.
  final _unanswered = <Completer<void>>[];
  Timer? _retry;

  /// Sends a token. Without a connection there is nothing to do, because the next Login has a new token.
  Future<void> renew(String token) async {
    if (!(_session.welcome?.tokenExpires ?? true)) return;
    if (!_send(token)) return;
    await _unanswered.last.future;
  }

  bool _send(String token) {
    final sent = _session.send({
      'renew': {'token': token},
    });
    if (sent) _unanswered.add(Completer());
    return sent;
  }

  @override
  void receive(Json frame) {
    final state = frame.object('token');
    if (state == null) return;
    if (_unanswered.isEmpty) return scheduleMicrotask(_onExpiring ?? _fetchAndRenew);
    final renewal = _unanswered.removeAt(0);
    final refused = state.optionalString('refused');
    final retryAfter = state.duration('retryAfterMs');
    if (retryAfter == null) _session.tokens.wasRefused = refused != null;
    if (refused == null) return renewal.complete();
    final code = retryAfter == null ? ErrorCode.unauthorized : ErrorCode.limitExceeded;
    renewal.completeError(
      RingfleetException(code, refused, cause: state.optionalString('cause'), retryAfter: retryAfter),
    );
  }

  Future<void> _fetchAndRenew() async {
    final connection = _session.welcome;
    int? retryMs;
    try {
      final token = await _session.tokens.next();
      if (token.isEmpty || _session.welcome != connection || !_send(token)) return;
      await _unanswered.last.future.onError<RingfleetException>((error, _) {
        retryMs = error.retryAfter?.inMilliseconds;
      });
    } on Object {
      retryMs = _retryMs; // The app's function has thrown.
    }
    if (retryMs case final ms? when connection != null && _session.welcome == connection) {
      _retry?.cancel();
      _retry = _session.scheduler.after(ms, _fetchAndRenew);
    }
  }

  @override
  void disconnected() {
    _retry?.cancel();
    while (_unanswered.isNotEmpty) {
      _unanswered.removeAt(0).complete();
    }
  }

  @override
  void ended(RingfleetException error, {required bool loggedOut}) => disconnected();
}
