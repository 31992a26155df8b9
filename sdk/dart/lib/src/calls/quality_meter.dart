import 'dart:math';

import '../quality.dart';
import '../wire/json.dart';

/// Returns the value of a field `microphone`.
String? microphoneField(MicrophoneState state) =>
    state == MicrophoneState.ok ? null : 'MICROPHONE_${state.name.toUpperCase()}';

/// Returns the value of a field `microphoneSilence`.
String? silenceField(MicrophoneSilence? silence) => switch (silence) {
  null => null,
  MicrophoneSilence.noSignal => 'MICROPHONE_SILENCE_NO_SIGNAL',
  MicrophoneSilence.systemMuted => 'MICROPHONE_SILENCE_SYSTEM_MUTED',
};

/// A run of bad values of one trouble on one connection.
final class _Streak {
  /// One short gap can spoil two reports, so it takes three.
  static const _reportsUntilPoor = 3;
  static const _reportsUntilGood = 3;

  /// A bad value expires if nothing is measured for this many reports. RTCP reports are up to 7.5 s apart.
  static const _reportsUntilExpired = 5;

  var _bad = 0;
  var _reportsSinceBad = 0;

  /// Whether a good value has followed the last bad value.
  var _improved = false;

  bool get isPoor => _bad >= _reportsUntilPoor;

  /// Applies a value of [QualityMeter._excess].
  void follow(int? value) {
    if (value != null) _improved = value == 0;
    if (value != null && value > 0) {
      _bad++;
      _reportsSinceBad = 0;
    } else if (++_reportsSinceBad >= (_improved ? _reportsUntilGood : _reportsUntilExpired)) {
      _bad = 0;
    }
  }
}

/// Judges the statistics that the app reports, and sums them up (docs/clients/protocol-calls.md, "Quality").
final class QualityMeter {
  /// The argument is when the leg answered or joined the call.
  QualityMeter(this._seatedAt) : _updatedAt = _seatedAt;

  static const _poorLossPercent = 8;
  static const _poorRoundTripMs = 600;

  /// Fewer lost packets in one report prove nothing.
  static const _minLost = 3;

  QualityReason? reason;
  final int _seatedAt;
  final _paths = <String, Map<QualityReason, _Streak>>{};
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
  MicrophoneSilence? _worstSilence;

  /// Follows a change of the microphone, of a path, or of the users whose media is connected.
  void update(Iterable<String> heard, MicrophoneState microphone, MicrophoneSilence? silence, int now) {
    if (heard.isNotEmpty) _connectMs ??= max(now - _seatedAt, 1);
    _poorMs = _poorUntil(now);
    _updatedAt = now;
    if (microphone.index > _worstMicrophone.index) _worstMicrophone = microphone;
    if (_worstSilence != MicrophoneSilence.systemMuted) _worstSilence = silence ?? _worstSilence;
    _paths.removeWhere((user, _) => !heard.contains(user));
    final reasons = {
      if (microphone != MicrophoneState.ok || silence != null) QualityReason.microphone,
      for (final path in _paths.values) ...path.keys.where((trouble) => path[trouble]!.isPoor),
    };
    reason = QualityReason.values.where(reasons.contains).firstOrNull;
  }

  /// Applies a report about the connection to a user. [update] follows.
  void add(String user, MediaStats stats, {required bool paused}) {
    _received = _whole(_received + _whole(stats.received));
    _lost = _whole(_lost + _whole(stats.lost));
    _relayed |= stats.relayed;
    if (stats.roundTrip case final time? when time > Duration.zero) {
      _roundTripSum += _whole(time.inMilliseconds);
      _roundTrips++;
    }

    final path = _paths[user] ??= {};
    for (final MapEntry(key: trouble, :value) in _excess(stats, paused: paused).entries) {
      final streak = path.putIfAbsent(trouble, _Streak.new)..follow(value);
      if (streak.isPoor) _peaks[trouble] = max(_peaks[trouble] ?? 0, value ?? 0);
    }
  }

  /// Returns the field `quality` of a Leg, for the call up to a time.
  Frame? fields(int until) {
    if (_connectMs == null && _worstMicrophone == MicrophoneState.ok && _worstSilence == null) return null;
    return {
      'connectMs': _whole(_connectMs ?? 0),
      'packetsReceived': _received,
      'packetsLost': _lost,
      if (_roundTrips > 0) 'roundTripMs': max(_roundTripSum ~/ _roundTrips, 1),
      'relayed': _relayed,
      'poorMs': _whole(_poorUntil(until)),
      'microphone': microphoneField(_worstMicrophone),
      'microphoneSilence': silenceField(_worstSilence),
      'peakIncomingLoss': _peaks[QualityReason.incomingLoss],
      'peakOutgoingLoss': _peaks[QualityReason.outgoingLoss],
      'peakRoundTripMs': _peaks[QualityReason.delay],
    };
  }

  int _poorUntil(int time) => _poorMs + (reason == null ? 0 : time - _updatedAt);

  /// Returns each value of a report that has reached its limit, 0 for a good value, and null for no new value.
  static Map<QualityReason, int?> _excess(MediaStats stats, {required bool paused}) {
    int badLoss(int percent) => percent >= _poorLossPercent ? min(percent, 100) : 0;
    final lost = _whole(stats.lost);
    final lostPercent = lost < _minLost ? 0 : 100 * lost ~/ (lost + _whole(stats.received));
    // A decoder also makes up sound when the sender pauses on purpose.
    final concealed = paused ? 0 : stats.concealed;
    final roundTrip = stats.roundTrip ?? Duration.zero;
    final delay = roundTrip.inMilliseconds >= _poorRoundTripMs ? _whole(roundTrip.inMilliseconds) : 0;
    return {
      // A lost packet is concealed too, so a sum would count it twice.
      QualityReason.incomingLoss: badLoss(max(lostPercent, concealed)),
      QualityReason.outgoingLoss: stats.outgoingLossRepeated ? null : badLoss(stats.outgoingLoss),
      QualityReason.delay: roundTrip > Duration.zero ? delay : null,
    };
  }

  /// Returns a number that fits into a frame, because a node closes the connection for any other.
  static int _whole(int value) => value.clamp(0, maxUint32);
}
