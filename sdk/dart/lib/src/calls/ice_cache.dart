import '../ice.dart';
import '../platform/clock.dart';
import '../session/queries.dart';

/// Asks the node for the ICE servers of one call, and keeps them for half of their credential's lifetime.
final class IceCache {
  IceCache(this._queries, this._clock);

  final Queries _queries;
  final Clock _clock;
  Future<IceConfiguration>? _pending;

  /// The times are from the wall clock, because a credential also expires while the device sleeps.
  ({IceConfiguration configuration, DateTime from, DateTime until})? _kept;

  Future<IceConfiguration> get() async {
    final now = _clock.now;
    if (_kept case final kept? when !now.isBefore(kept.from) && now.isBefore(kept.until)) return kept.configuration;
    return _pending ??= _ask().whenComplete(() => _pending = null);
  }

  Future<IceConfiguration> _ask() async {
    final askedAt = _clock.now;
    final answer = await _queries.ask(QueryKind.ice, () => {});
    final configuration = IceConfiguration(
      servers: List.unmodifiable([
        for (final server in answer.objects('servers'))
          IceServer(
            List.unmodifiable(server.strings('urls')),
            username: server.string('username'),
            credential: server.string('credential'),
          ),
      ]),
      relayOnly: answer.flag('relayOnly'),
    );
    final until = askedAt.add(Duration(milliseconds: answer.integer('ttlMs') ~/ 2));
    _kept = (configuration: configuration, from: askedAt, until: until);
    return configuration;
  }
}
