import 'dart:math';

import '../quality.dart';
import '../wire/json.dart';

/// Returns the value of a field `microphone`.
String? microphoneField(MicrophoneState state) =>
    state == MicrophoneState.ok ? null : 'MICROPHONE_${state.name.toUpperCase()}';

/// The quality of the connection to one user. `against` counts the reports in a row that have contradicted it.
typedef _Path = ({QualityReason? reason, int against});

/// Judges the statistics that the app reports, and sums them up (docs/clients/protocol-calls.md, "Quality").
final class QualityMeter {
  /// The argument is when the leg answered or joined the call.
  QualityMeter(this._seatedAt) : _updatedAt = _seatedAt;

  static const _poorLossPercent = 8;
  static const _poorRoundTripMs = 600;

  /// Fewer lost packets in one report prove nothing.
  static const _minLost = 3;
  static const _reportsUntilPoor = 2;
  static const _reportsUntilGood = 3;

  QualityReason? reason;
  final int _seatedAt;
  final _paths = <String, _Path>{};
  final _peaks = <QualityReason, int>{};

  /// The time up to which [_poorMs] is counted.
  int _updatedAt;
  int? _connectMs;
  var _poorMs = 0;
  var _received = 0;
  var _lost = 0;
  var _roundTripSum = 0;
  var _roundTrips = 0;
  var _relayed = false;
  MicrophoneState _worstMicrophone = MicrophoneState.ok;

  /// Follows a change of the microphone, of a path, or of the users whose media is connected.
  void update(Iterable<String> heard, MicrophoneState microphone, int now) {
    if (heard.isNotEmpty) _connectMs ??= max(now - _seatedAt, 1);
    _poorMs = _poorUntil(now);
    _updatedAt = now;
    if (microphone.index > _worstMicrophone.index) _worstMicrophone = microphone;
    _paths.removeWhere((user, _) => !heard.contains(user));
    final reasons = {
      if (microphone != MicrophoneState.ok) QualityReason.microphone,
      for (final path in _paths.values) path.reason,
    };
    reason = QualityReason.values.where(reasons.contains).firstOrNull;
  }

  /// Applies a report about the connection to a user. [update] follows.
  void add(String user, MediaStats stats) {
    _received = _whole(_received + _whole(stats.received));
    _lost = _whole(_lost + _whole(stats.lost));
    _relayed |= stats.relayed;
    if (stats.roundTrip case final time? when time > Duration.zero) {
      _roundTripSum += _whole(time.inMilliseconds);
      _roundTrips++;
    }

    final excess = _excess(stats);
    final path = _paths[user] = _judge(_paths[user] ?? (reason: null, against: 0), excess.keys.firstOrNull);
    if (path.reason != null) excess.forEach((trouble, value) => _peaks[trouble] = max(_peaks[trouble] ?? 0, value));
  }

  /// Returns the field `quality` of a Leg, for the call up to a time.
  Frame? fields(int until) {
    if (_connectMs == null && _worstMicrophone == MicrophoneState.ok) return null;
    return {
      'connectMs': _whole(_connectMs ?? 0),
      'packetsReceived': _received,
      'packetsLost': _lost,
      if (_roundTrips > 0) 'roundTripMs': max(_roundTripSum ~/ _roundTrips, 1),
      'relayed': _relayed,
      'poorMs': _whole(_poorUntil(until)),
      'microphone': microphoneField(_worstMicrophone),
      'peakIncomingLoss': _peaks[QualityReason.incomingLoss],
      'peakOutgoingLoss': _peaks[QualityReason.outgoingLoss],
      'peakRoundTripMs': _peaks[QualityReason.delay],
    };
  }

  int _poorUntil(int time) => _poorMs + (reason == null ? 0 : time - _updatedAt);

  static _Path _judge(_Path path, QualityReason? trouble) {
    final needed = path.reason == null ? _reportsUntilPoor : _reportsUntilGood;
    final agrees = (path.reason == null) == (trouble == null);
    if (agrees || path.against + 1 >= needed) return (reason: trouble, against: 0);
    return (reason: path.reason, against: path.against + 1);
  }

  /// Returns each value of a report that has reached its limit, the worst trouble first.
  static Map<QualityReason, int> _excess(MediaStats stats) {
    final lost = _whole(stats.lost);
    final incoming = lost < _minLost ? 0 : 100 * lost ~/ (lost + _whole(stats.received));
    final roundTripMs = _whole(stats.roundTrip?.inMilliseconds ?? 0);
    return {
      if (incoming >= _poorLossPercent) QualityReason.incomingLoss: incoming,
      if (stats.outgoingLoss >= _poorLossPercent) QualityReason.outgoingLoss: min(stats.outgoingLoss, 100),
      if (roundTripMs >= _poorRoundTripMs) QualityReason.delay: roundTripMs,
    };
  }

  /// Returns a number that fits into a frame, because a node closes the connection for any other.
  static int _whole(int value) => value.clamp(0, maxUint32);
}
