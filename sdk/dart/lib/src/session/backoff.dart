import 'dart:math';

import '../exception.dart';
import '../wire/endings.dart';
import '../wire/ids.dart';

/// Decides whether and when a session reconnects (docs/clients/protocol.md, "The end of a connection").
final class Backoff {
  /// A connection that has lasted this long resets the backoff.
  static const _stableMs = 10000;

  /// How long an abandoned Login may still reach a node, and replace a newer connection.
  static const _lateLoginMs = 60000;
  static const _maxRefusals = 8;

  var _failures = 0;

  /// The tokens that were refused since the last Welcome.
  var _refusals = 0;
  int? _welcomedAt;
  int? _abandonedAt;

  /// When the last connection was lost.
  var _lostAt = 0;

  void reset() => _failures = _refusals = 0;

  void forgetRefusals() => _refusals = 0;

  /// The app has asked for an attempt without a wait.
  void hurry() => _failures = 0;

  void welcomed(int now) {
    _welcomedAt = now;
    _refusals = 0;
  }

  /// A connection was closed between its Login and the Welcome.
  void abandonedLogin(int now) => _abandonedAt = now;

  /// Whether the session is over after [ending]. [hasOtherToken] says that the app's next token may be valid.
  bool endsSession(
    Ending ending,
    RingfleetException error,
    int now, {
    required bool wasWelcomed,
    required bool hasOtherToken,
  }) {
    final abandonedAt = _abandonedAt;
    return switch (ending) {
      Ending.replaced => !wasWelcomed || abandonedAt == null || now >= abandonedAt + _lateLoginMs,
      Ending.unauthorized => !hasOtherToken || error.cause == 'TOKEN_OTHER_USER' || ++_refusals >= _maxRefusals,
      _ => ending.isFinal,
    };
  }

  /// Counts a failure, and returns the milliseconds until the next attempt. The wait shrinks as one of the [graces]
  /// runs out.
  int next(Ending? ending, RingfleetException error, int now, Iterable<int> graces) {
    if (_welcomedAt != null) _lostAt = now;
    if (_welcomedAt case final since? when now >= since + _stableMs) _failures = 0;
    _welcomedAt = null;
    var backoff = min(250 << min(_failures++, 6), 10000);
    for (final left in graces.map((grace) => _lostAt + grace - now)) {
      if (left > 0) backoff = min(backoff, max(left ~/ 4, 500));
    }
    // The retry time of REPLACED is meant for another program with the same device id.
    final after = ending == Ending.replaced ? 0 : error.retryAfter?.inMilliseconds ?? 0;
    return ending == Ending.shutdown && after > 0 ? jitter(after) : after + jitter(backoff);
  }
}
