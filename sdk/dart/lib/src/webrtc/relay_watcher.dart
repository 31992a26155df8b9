import 'dart:async';
import 'dart:math';

import '../call.dart';
import '../ice.dart';
import '../platform/clock.dart';

/// Looks for a relay that arrives after a connection has gathered its candidates. Only an ICE restart uses that relay.
///
/// A node whose TURN hook is slow first answers without the relay. The call caches a complete answer, so the checks
/// usually send nothing.
final class RelayWatcher {
  RelayWatcher(this._call, this._clock, {required this.needsPath, required this.onRelay});

  static const _firstPauseMs = 500;
  static const _maxPauseMs = 5000;
  static final _fragmentLine = RegExp(r'a=ice-ufrag:\S+');

  final Call _call;
  final Clock _clock;
  final bool Function() needsPath;
  final void Function() onRelay;

  /// ICE's user name fragment changes with each restart, so it identifies one gathering.
  String? _fragment;

  /// The relays of that gathering.
  var _relays = <String>{};
  Timer? _timer;

  /// Notes a local description, and the servers that the connection had for it.
  void note(String sdp, IceConfiguration? configuration) {
    final fragment = _fragmentLine.stringMatch(sdp);
    if (fragment != _fragment) _relays = _relaysOf(configuration);
    _fragment = fragment;
  }

  /// Call it when both descriptions are set.
  void start([int pauseMs = _firstPauseMs]) {
    stop();
    if (_fragment != null) _timer = _clock.timer(Duration(milliseconds: pauseMs), () => _check(pauseMs));
  }

  void stop() {
    _timer?.cancel();
    _timer = null;
  }

  Future<void> _check(int pauseMs) async {
    if (!needsPath()) return;
    final timer = _timer;
    final configuration = await _call.iceConfiguration().catchError((Object _) => const IceConfiguration());
    if (timer != _timer || !needsPath()) return;
    if (!_relays.containsAll(_relaysOf(configuration))) return onRelay();
    start(min(pauseMs * 3 ~/ 2, _maxPauseMs));
  }

  static Set<String> _relaysOf(IceConfiguration? configuration) => {
    ...?configuration?.servers.expand((server) => server.urls).where((url) => url.toLowerCase().startsWith('turn')),
  };
}
