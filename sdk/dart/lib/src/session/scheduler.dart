import 'dart:async';
import 'dart:math';

import '../platform/clock.dart';

/// The time of a session, in milliseconds on the monotonic clock.
///
/// The parts of a session keep their deadlines as numbers, so that sleep can be subtracted from them. One timer calls
/// the session's tick for the earliest deadline.
final class Scheduler {
  Scheduler(this.clock, this._tick) {
    _offset = _wallOffset;
  }

  /// The wall clock may gain this much between two readings without counting as sleep.
  static const _maxDrift = 2000;

  /// Browsers fire a longer timer at once.
  static const _maxTimerMs = 0x7fffffff;

  final Clock clock;
  final void Function() _tick;
  Timer? _timer;
  int? _timerAt;
  late int _offset;

  int get now => clock.elapsed.inMilliseconds;

  int get _wallOffset => clock.now.millisecondsSinceEpoch - now;

  /// Asks for a tick at [time] or earlier, and returns [time].
  int wakeAt(int time) {
    if (_timerAt case final planned? when planned <= time) return time;
    stop();
    _timerAt = time;
    _timer = after(min(time - now, _maxTimerMs), () {
      _timerAt = null;
      _tick();
    });
    return time;
  }

  int wakeIn(int ms) => wakeAt(now + ms);

  /// Reports whether [time] has come. If it has not, this asks for a tick then.
  bool isDue(int? time) {
    if (time == null) return false;
    if (time <= now) return true;
    wakeAt(time);
    return false;
  }

  /// Starts a timer that is independent of the tick.
  Timer after(int ms, void Function() callback) => clock.timer(Duration(milliseconds: max(ms, 0)), callback);

  /// Completes when [future] does, or after [ms].
  Future<void> atMost(int ms, Future<void> future) {
    final over = Completer<void>();
    final timer = after(ms, over.complete);
    return Future.any([future, over.future]).whenComplete(timer.cancel);
  }

  /// Returns how much further than the monotonic clock the wall clock has advanced since the last call, or 0. Either
  /// the device has slept for that long, or somebody has set the clock.
  int takeGap() {
    final before = _offset;
    _offset = _wallOffset;
    return _offset - before > _maxDrift ? _offset - before : 0;
  }

  /// Cancels the tick, so that the isolate can exit.
  void stop() {
    _timer?.cancel();
    _timerAt = null;
  }
}
