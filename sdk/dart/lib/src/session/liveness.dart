import 'dart:math';

import '../wire/json.dart';
import '../wire/welcome.dart';
import 'scheduler.dart';

/// Finds out whether a connection still works (docs/clients/protocol.md, "Keep-alive").
final class Liveness {
  Liveness(this._scheduler, {required this.isActive, required this.send, required this.onSilent})
    : heardAt = _scheduler.now;

  static const _maxPongMs = 10000;
  static const _activeSilenceMs = 2000;

  /// A connection that has lasted this long resets the doubling of the wait.
  static const _stableMs = 60000;

  /// A timer that is this late means that the program was paused, so the answer may not have been read yet.
  static const _lateMs = 250;

  final Scheduler _scheduler;
  final bool Function() isActive;
  final void Function(Frame frame) send;

  /// Called when a probe or an ordinary ping was not answered in time.
  final void Function({required bool probed}) onSilent;

  /// When the last frame arrived.
  int heardAt;

  /// The silence after which an idle client pings.
  var _idleSilence = 30000;

  /// The longest recent round trip. It rises at once, and falls by an eighth with each ping.
  var _roundTrip = 0;

  /// How many connections in a row were given up because they were silent.
  var _silences = 0;
  var _lastProbe = 1;
  int? _welcomedAt;
  int? _activeSince;
  _Ping? _ping;

  /// The latest time by which a running client has noticed the loss of the last connection.
  int get noticedBy => heardAt + _idleSilence + _maxPongMs;

  /// Whether the last check has found the client active.
  bool get knowsActivity => _activeSince != null;

  bool get isProbing => _ping?.isProbe ?? false;

  /// The doubling keeps a client on a slow line from reconnecting again and again.
  int get _pongMs => _activeSince == null ? _maxPongMs : min((3000 + 4 * _roundTrip) * (1 << _silences), _maxPongMs);

  /// Opening a WebSocket takes two round trips.
  void opened(int afterMs) => _roundTrip = afterMs ~/ 2;

  void welcomed(Welcome welcome) {
    _welcomedAt = _scheduler.now;
    _idleSilence = (welcome.heartbeat ?? 25000) + 5000;
  }

  void closed() => _welcomedAt = _activeSince = _ping = null;

  /// Notes a frame, and returns whether it answers a probe.
  ///
  /// Any frame answers a ping. Only its own Pong answers a probe, because other frames may have waited in a buffer.
  bool heard(Json frame) {
    heardAt = _scheduler.now;
    final ping = _ping;
    if (ping == null || (ping.isProbe && frame.object('pong')?.integer('number') != ping.number)) return false;
    _roundTrip = max(heardAt - ping.sentAt, _roundTrip * 7 ~/ 8);
    _ping = null;
    return ping.isProbe;
  }

  /// Checks the connection now and with a short wait, because there is a reason to doubt it.
  void probe() => _sendPing(++_lastProbe, 500 + 2 * _roundTrip);

  /// Does what is due.
  void check() {
    final now = _scheduler.now;
    final welcomedAt = _welcomedAt;
    if (welcomedAt == null) return;
    if (now >= welcomedAt + _stableMs) _silences = 0;
    final wasActive = _activeSince != null;
    final activeSince = _activeSince = isActive() ? _activeSince ?? now : null;
    final ping = _ping;
    if (ping == null) {
      final pingAt = activeSince == null ? heardAt + _idleSilence : max(heardAt, activeSince) + _activeSilenceMs;
      if (_scheduler.isDue(pingAt)) _sendPing(1, _pongMs);
      return;
    }
    if (activeSince != null && !wasActive) ping.until = min(ping.until, now + _pongMs);
    if (!_scheduler.isDue(ping.until)) return;
    if (now > ping.until + _lateMs && !ping.extended) {
      ping
        ..extended = true
        ..until = _scheduler.wakeIn(1000);
    } else {
      if (!ping.isProbe) _silences = min(_silences + 1, 2);
      onSilent(probed: ping.isProbe);
    }
  }

  void _sendPing(int number, int waitMs) {
    _ping = _Ping(number, _scheduler.now, _scheduler.wakeIn(waitMs));
    send({
      'ping': {'number': number},
    });
  }
}

final class _Ping {
  _Ping(this.number, this.sentAt, this.until);

  final int number;
  final int sentAt;
  int until;
  bool extended = false;

  /// Ordinary pings have the number 1.
  bool get isProbe => number > 1;
}
