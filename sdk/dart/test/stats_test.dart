import 'package:ringfleet/ringfleet.dart';
import 'package:ringfleet/src/webrtc/stats_poller.dart';
import 'package:ringfleet/webrtc.dart';

import 'support/fake_connection.dart';
import 'support/harness.dart';
import 'support/scripted.dart';

Future<List<MediaStats>> _read(List<List<StatsEntry>> polls) async {
  final clock = ScriptedNode().clock;
  final connection = FakeConnection();
  final reports = <MediaStats>[];
  StatsPoller(connection, clock, (stats, _) => reports.add(stats));
  for (final entries in polls) {
    connection.entries = entries;
    await clock.advance(const Duration(seconds: 2));
  }
  return reports;
}

void statsTests() {
  test('stats: a measurement counts once', () async {
    final reports = await _read([
      for (final (sent, count) in [(100, 1), (200, 1), (300, 2)])
        [
          {'id': 'out', 'type': 'outbound-rtp', 'packetsSent': sent},
          {'id': 'theirs', 'type': 'remote-inbound-rtp', 'fractionLost': 0.22, 'packetsLost': count},
          {'id': 'pair', 'selected': true, 'currentRoundTripTime': 0.7, 'responsesReceived': count},
        ],
    ]);
    final seen = [for (final stats in reports) (stats.outgoingLossRepeated, stats.roundTrip?.inMilliseconds)];
    expect(seen, [(false, 700), (true, null), (false, 700)]);
  });

  test('stats: late sound counts, but a pause does not', () async {
    const samples = {'totalSamplesReceived': 1000, 'concealedSamples': 250, 'silentConcealedSamples': 200};
    const buffer = {'jitterBufferEmittedCount': 1000, 'jitterBufferDelay': 1500};
    final reports = await _read([
      for (final packets in [100, 10, 0])
        [
          {'id': packets, 'type': 'inbound-rtp', 'packetsReceived': packets, ...samples, ...buffer},
        ],
    ]);
    final seen = [for (final stats in reports) (stats.concealed, stats.roundTrip?.inMilliseconds)];
    expect(seen, [(25, 1500), (25, null), (0, null)]);
  });

  test('stats: a track that has ended is no loss, and hides no loss', () async {
    const inbound = {'type': 'inbound-rtp'};
    final reports = await _read([
      for (final (packets, samples) in [(100, 1000), (200, 2000)])
        [
          {'id': 1, ...inbound, 'packetsReceived': 100, 'totalSamplesReceived': samples, 'concealedSamples': samples},
          {'id': 2, ...inbound, 'packetsReceived': packets, 'totalSamplesReceived': samples},
          {'id': 'old out', 'type': 'outbound-rtp', 'packetsSent': 100},
          {'id': 'out', 'type': 'outbound-rtp', 'packetsSent': packets},
          {'id': 'old theirs', 'type': 'remote-inbound-rtp', 'localId': 'old out', 'fractionLost': 0},
          {'id': 'theirs', 'type': 'remote-inbound-rtp', 'localId': 'out', 'fractionLost': 0.2},
        ],
    ]);
    expect((reports.last.concealed, reports.last.outgoingLoss), (0, 20));
  });
}
