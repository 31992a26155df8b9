import 'dart:async';
import 'dart:math';

import '../platform/clock.dart';
import '../quality.dart';
import 'peer_connection.dart';

/// Reads the statistics of a connection every 2 s, and reports what has happened since the last time.
final class StatsPoller {
  StatsPoller(this._source, this._clock, this._report) {
    _wait();
  }

  static const _interval = Duration(seconds: 2);

  /// While this side sends fewer packets between two reports, the other side's figure for them is old or rough.
  static const _minSent = 25;

  final StatsSource _source;
  final Clock _clock;
  final void Function(MediaStats stats) _report;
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
      if (_timer != null) _report(_summarize());
    } on Object {
      // A call works without statistics.
    }
    if (_timer != null) _wait();
  }

  MediaStats _summarize() {
    final pairId = _entries.values.map((entry) => entry['selectedCandidatePairId']).nonNulls.firstOrNull;
    final pair = _entries[pairId] ?? _entries.values.where((entry) => entry['selected'] == true).firstOrNull;
    final ends = [?_entries[pair?['localCandidateId']], ?_entries[pair?['remoteCandidateId']]];
    final sendsEnough = _growth('outbound-rtp', 'packetsSent') >= _minSent;
    final remote = sendsEnough ? _streams('remote-inbound-rtp').firstOrNull : null;
    final seconds = _number(pair, 'currentRoundTripTime') ?? _number(remote, 'roundTripTime');
    return MediaStats(
      received: _growth('inbound-rtp', 'packetsReceived'),
      lost: _growth('inbound-rtp', 'packetsLost'),
      outgoingLoss: (100 * (_number(remote, 'fractionLost') ?? 0)).round(),
      roundTrip: seconds == null ? null : Duration(milliseconds: max((1000 * seconds).round(), 1)),
      relayed: ends.any((end) => end['candidateType'] == 'relay' || end['relayProtocol'] != null),
    );
  }

  /// Video repeats its lost packets, which blurs its counters. So it counts only if there is no audio.
  Iterable<StatsEntry> _streams(String type) {
    final all = _entries.values.where((entry) => entry['type'] == type);
    final audio = all.where((entry) => entry['kind'] == 'audio');
    return audio.isEmpty ? all : audio;
  }

  int _growth(String type, String counter) {
    int count(StatsEntry? entry) => _number(entry, counter)?.toInt() ?? 0;
    return _streams(type).fold(0, (sum, entry) => sum + count(entry) - count(_earlier[entry['id']]));
  }

  static num? _number(StatsEntry? entry, String name) => num.tryParse('${entry?[name]}');
}
