import 'dart:async';

/// The source of all times and timers of a client.
abstract interface class Clock {
  /// The clocks of the operating system.
  factory Clock.system() = _SystemClock;

  /// The time on a monotonic clock. It may stop while the device sleeps, as it does on Android.
  Duration get elapsed;

  /// The wall clock. A client detects sleep when this clock advances further than [elapsed].
  DateTime get now;

  /// Calls [callback] once, after [elapsed] has advanced by [delay].
  Timer timer(Duration delay, void Function() callback);
}

final class _SystemClock implements Clock {
  final _stopwatch = Stopwatch()..start();

  @override
  Duration get elapsed => _stopwatch.elapsed;

  @override
  DateTime get now => DateTime.now();

  @override
  Timer timer(Duration delay, void Function() callback) => Timer(delay, callback);
}
