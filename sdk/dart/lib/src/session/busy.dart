import 'dart:math';

import '../exception.dart';
import '../platform/clock.dart';
import '../wire/checks.dart';
import '../wire/json.dart';
import '../wire/welcome.dart';
import 'part.dart';
import 'session.dart';

/// A time for which calls are refused. It runs on the wall clock, so that sleep counts.
final class Countdown {
  Countdown(this._clock, Duration time, this._response)
    : _ms = time.inMilliseconds.clamp(0, maxUint32),
      _startedAt = _clock.now {
    checkText('response', _response, maxTextBytes);
  }

  final Clock _clock;
  final int _ms;
  final DateTime _startedAt;
  final String _response;

  /// A Busy with the time that remains.
  Frame get frame {
    final remaining = max(_ms - max<int>(_clock.now.difference(_startedAt).inMilliseconds, 0), 0);
    return {'remainingMs': remaining, if (remaining > 0) 'response': _response};
  }
}

/// The busy state of this device. Each Login repeats it, because nodes forget it when the login ends.
final class Busy extends SessionPart {
  Busy(this._session);

  final Session _session;
  Countdown? _setting;

  /// Whether the setting must still be sent as a Busy frame. A Login is not enough, because only that frame clears the
  /// busy state that a crashed program has left behind.
  var _unsent = false;

  void set(Countdown setting) {
    _setting = setting;
    _unsent = true;
    _session.wake();
    _flush();
  }

  void _flush() {
    if (!_unsent || _session.welcome == null) return;
    _unsent = false;
    _session.send({'busy': _setting?.frame});
  }

  @override
  bool get needsConnection => _unsent;

  @override
  Frame loginFields({required bool resume, required int room}) => {'busy': _setting?.frame};

  @override
  void welcomed(Welcome welcome, {required bool first}) => _flush();

  @override
  void ended(RingfleetException error, {required bool loggedOut}) {
    _setting = null;
    _unsent = false;
  }
}
