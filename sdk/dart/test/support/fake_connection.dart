import 'package:ringfleet/ringfleet.dart';
import 'package:ringfleet/webrtc.dart';

/// Logs each call of a method. A call fails if its entry contains "broken", or is in [failing].
final class FakeConnection implements PeerConnection, StatsSource {
  final log = <String>[];
  final failing = <String>{};

  /// The calls with these entries wait for these futures.
  final delays = <String, Future<void>>{};
  String sdp = 'sdp';
  List<StatsEntry> entries = [];

  Future<String> _note(String text) async {
    log.add(text);
    if (delays[text] case final delay?) await delay;
    if (text.contains('broken') || failing.contains(text)) throw Exception(text);
    return sdp;
  }

  @override
  Future<void> setIceConfiguration(IceConfiguration configuration) =>
      _note(configuration.servers.singleOrNull?.credential ?? 'relayOnly=${configuration.relayOnly}');
  @override
  Future<String> offer() => _note('offer');
  @override
  Future<String> answer(String offer) => _note('answer $offer');
  @override
  Future<void> applyAnswer(String answer) => _note('apply $answer');
  @override
  Future<void> addCandidate(IceCandidate candidate) => _note(candidate.candidate);
  @override
  Future<void> restartIce() => _note('restart');
  @override
  Future<void> setPaused({required bool paused}) => _note(paused ? 'pause' : 'resume');
  @override
  Future<List<StatsEntry>> stats() async => entries;
  @override
  Future<void> close() => _note('close');
}
