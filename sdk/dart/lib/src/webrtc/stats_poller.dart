import 'dart:async';
import 'dart:math';

import '../platform/clock.dart';
import '../quality.dart';
import 'microphone_watcher.dart';
import 'peer_connection.dart';

/// Reads the statistics of a connection every 2 s, and reports what has happened since the last time.
final class StatsPoller {
  StatsPoller(this._source, this._clock, this._report) {
    _wait();
  }

  static const _interval = Duration(seconds: 2);

  /// While a side sends fewer packets between two reports, the figures for them are old or rough.
  static const _minSent = 25;

  /// A shorter wait in the jitter buffer may be left over from one short gap.
  static const _minLateMs = 1000;

  final StatsSource _source;
  final Clock _clock;
  final void Function(MediaStats stats, SoundLevels levels) _report;
  var _entries = <Object?, StatsEntry>{};
  var _earlier = <Object?, StatsEntry>{};

  /// Null after [close].
  Timer? _timer;

  void close() {
    _timer?.cancel();
    _timer = null;
  }

  void _wait() => _timer = _clock.timer(_interval, _poll);

  Future<void> _poll() async {
    try {
      final entries = await _source.stats();
      _earlier = _entries;
      _entries = {for (final entry in entries) entry['id']: entry};
      if (_timer != null) _report(_summarize(), _levels());
    } on Object {
      // A call works without statistics.
    }
    if (_timer != null) _wait();
  }

  MediaStats _summarize() {
    final pairId = _entries.values.map((entry) => entry['selectedCandidatePairId']).nonNulls.firstOrNull;
    final pair = _entries[pairId] ?? _entries.values.where((entry) => entry['selected'] == true).firstOrNull;
    final ends = [?_entries[pair?['localCandidateId']], ?_entries[pair?['remoteCandidateId']]];
    final remote = _streams('remote-inbound-rtp').where(_isCurrent).firstOrNull;
    final fractionLost = _number(remote, 'fractionLost') ?? 0;
    final (:concealed, :lateMs) = _playout();
    return MediaStats(
      received: _inbound('packetsReceived').toInt(),
      lost: _inbound('packetsLost').toInt(),
      concealed: concealed,
      outgoingLoss: (100 * fractionLost).round(),
      outgoingLossRepeated: fractionLost > 0 ? _isRepeated(remote, 'packetsLost') : remote == null,
      roundTrip: _roundTrip(pair, remote, lateMs),
      relayed: ends.any((end) => end['candidateType'] == 'relay' || end['relayProtocol'] != null),
    );
  }

  /// Returns which percentage of the played sound was made up, and how long the sound has waited if that was too long.
  ({int concealed, int lateMs}) _playout() {
    final samples = _inbound('totalSamplesReceived');
    final packets = _inbound('packetsReceived') + _inbound('packetsLost');
    if (samples <= 0) return (concealed: 0, lateMs: 0);
    final concealed = 100 * _inbound('concealedSamples') / samples;
    final emitted = _inbound('jitterBufferEmittedCount');
    final waitMs = emitted > 0 && packets >= _minSent ? (1000 * _inbound('jitterBufferDelay') / emitted).round() : 0;
    return (concealed: concealed.round(), lateMs: waitMs >= _minLateMs ? waitMs : 0);
  }

  Duration? _roundTrip(StatsEntry? pair, StatsEntry? remote, int lateMs) {
    final (seconds, isRepeated) = switch (_number(pair, 'currentRoundTripTime')) {
      null => (_number(remote, 'roundTripTime'), _isRepeated(remote, 'roundTripTimeMeasurements')),
      final time => (time, _isRepeated(pair, 'responsesReceived')),
    };
    final isNew = seconds != null && !isRepeated;
    final networkMs = seconds == null ? 0 : max((1000 * seconds).round(), 1);
    return isNew || lateMs > 0 ? Duration(milliseconds: networkMs + lateMs) : null;
  }

  /// WebRTC shows a measurement until it has the next one, which takes several polls.
  bool _isRepeated(StatsEntry? entry, String counter) {
    final count = _number(entry, counter);
    return count != null && count == _number(_earlier[entry?['id']], counter);
  }

  SoundLevels _levels() {
    final source = _streams('media-source').firstOrNull;
    return (
      track: source?['trackIdentifier'],
      own: _level(source),
      peer: [..._streams('inbound-rtp').map(_level).nonNulls],
    );
  }

  double? _level(StatsEntry? stream) {
    final energy = _growthOf(stream, 'totalAudioEnergy');
    final seconds = _growthOf(stream, 'totalSamplesDuration') ?? 0;
    return energy != null && energy >= 0 && seconds > 0 ? sqrt(energy / seconds) : null;
  }

  /// Video repeats its lost packets, which blurs its counters. So it counts only if there is no audio.
  Iterable<StatsEntry> _streams(String type) {
    final all = _entries.values.where((entry) => entry['type'] == type);
    final audio = all.where((entry) => entry['kind'] == 'audio');
    return audio.isEmpty ? all : audio;
  }

  /// Whether the outgoing stream that the peer reports on is still being sent.
  bool _isCurrent(StatsEntry remote) {
    final localId = remote['localId'];
    final outbound = _streams('outbound-rtp').where((entry) => localId == null || entry['id'] == localId);
    return _growth(outbound, 'packetsSent') >= _minSent;
  }

  /// A track that has ended keeps its entry, and WebRTC conceals all of its sound. With DTX a few packets come.
  bool _flows(StatsEntry stream) => _growth([stream], 'packetsReceived') + _growth([stream], 'packetsLost') > 0;

  num _inbound(String counter) => _growth(_streams('inbound-rtp').where(_flows), counter);

  num _growth(Iterable<StatsEntry> streams, String counter) =>
      streams.fold(0, (sum, entry) => sum + (_growthOf(entry, counter) ?? 0));

  num? _growthOf(StatsEntry? entry, String counter) {
    final count = _number(entry, counter);
    return count == null ? null : count - (_number(_earlier[entry?['id']], counter) ?? 0);
  }

  static num? _number(StatsEntry? entry, String name) => num.tryParse('${entry?[name]}');
}
