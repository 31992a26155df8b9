import 'dart:async';

import 'package:ringfleet/platform.dart';

/// Completes when no microtask is left, because a timer runs only then.
Future<void> microtasks() => Future.delayed(Duration.zero);

/// A clock that moves only when it is told to. As on Android, its monotonic part stops during sleep.
final class FakeClock implements Clock {
  final _timers = <_FakeTimer>{};
  var _slept = Duration.zero;

  @override
  Duration elapsed = Duration.zero;

  @override
  DateTime get now => DateTime.fromMillisecondsSinceEpoch(1800000000000, isUtc: true).add(sinceStart);

  Duration get sinceStart => elapsed + _slept;

  bool get hasTimers => _timers.isNotEmpty;

  @override
  Timer timer(Duration delay, void Function() callback) {
    final timer = _FakeTimer(_timers, elapsed + delay, callback);
    _timers.add(timer);
    return timer;
  }

  void sleep(Duration time) => _slept += time;

  /// Fires each timer that is due at its own time, and completes when nothing is left to do.
  Future<void> advance([Duration time = Duration.zero]) async {
    final until = elapsed + time;
    while (true) {
      await microtasks();
      final due = _timers.where((timer) => timer.at <= until);
      if (due.isEmpty) break;
      final first = due.reduce((a, b) => b.at < a.at ? b : a)..cancel();
      elapsed = first.at;
      first.callback();
    }
    elapsed = until;
  }
}

final class _FakeTimer implements Timer {
  _FakeTimer(this._pending, this.at, this.callback);

  final Set<_FakeTimer> _pending;
  final Duration at;
  final void Function() callback;

  @override
  bool get isActive => _pending.contains(this);

  @override
  int get tick => isActive ? 0 : 1;

  @override
  void cancel() => _pending.remove(this);
}
