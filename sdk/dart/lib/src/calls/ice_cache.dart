import '../ice.dart';
import '../session/queries.dart';
import '../session/session.dart';

/// The ICE servers of one call, which come with its ring or answer a query. They are kept for half of their
/// credential's lifetime.
final class IceCache {
  IceCache(this._session, this._queries, this._described);

  final Session _session;
  final Queries _queries;
  final Future<void> _described;
  Future<DatedIce>? _pending;
  DatedIce? _kept;

  DateTime get _now => _session.scheduler.clock.now;

  Future<IceConfiguration> get() async {
    final ice = _ifFresh(_kept) ?? await (_pending ??= _obtain().whenComplete(() => _pending = null));
    _kept = ice;
    return IceConfiguration(
      servers: List.unmodifiable([
        for (final server in ice.frame.objects('servers'))
          IceServer(
            List.unmodifiable(server.strings('urls')),
            username: server.string('username'),
            credential: server.string('credential'),
          ),
      ]),
      relayOnly: ice.frame.flag('relayOnly'),
    );
  }

  Future<DatedIce> _obtain() async {
    // The servers of a ring arrive before the view that describes the call.
    if (_session.welcome?.iceWithRings ?? false) await _described;
    final askedAt = _now;
    return _ifFresh(_session.iceOfRing) ?? (frame: await _queries.ask(QueryKind.ice, () => {}), at: askedAt);
  }

  DatedIce? _ifFresh(DatedIce? ice) {
    if (ice == null) return null;
    final age = _now.difference(ice.at);
    return !age.isNegative && age.inMilliseconds < ice.frame.integer('ttlMs') ~/ 2 ? ice : null;
  }
}
