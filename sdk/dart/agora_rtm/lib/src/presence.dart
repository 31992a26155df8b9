import 'dart:async';

import 'package:ringfleet/ringfleet.dart';

import 'enums.dart';
import 'exceptions.dart';
import 'link.dart';

/// The subscriptions to online status. Nodes keep no subscriptions, so this class asks at intervals and reports the
/// changes.
final class Presence {
  Presence(this._link, this._report) {
    _link.feed((client) => client.connectionChanges, (change) {
      if (change.status == ConnectionStatus.disconnected) remove(users);
    }).isOn = true;
  }

  /// The limit of agora_rtm.
  static const _maxUsers = 512;
  static const _usersPerQuery = 256;
  static const _interval = Duration(seconds: 5);

  /// The shortest time between two rounds, so that subscribing in a loop stays below the node's rate limit for queries.
  static const _pause = Duration(seconds: 1);

  final Link _link;
  final void Function(Map<String, RtmPeerOnlineState> changes) _report;

  /// The state that was last reported for each user; null before the first report.
  final _states = <String, bool?>{};
  Timer? _timer;
  Duration? _askedAt;
  var _isAsking = false;
  var _hasNewUsers = false;

  List<String> get users => [..._states.keys];

  void add(List<String> users) {
    _link.loggedInClient;
    if (users.isEmpty || !users.every(RegExp(r'^[ -~]{1,255}$').hasMatch)) {
      throw AgoraRtmClientException('peerIds must have at least one user id, and nothing else', 2);
    }
    if ({..._states.keys, ...users}.length > _maxUsers) {
      throw AgoraRtmClientException('a client can subscribe to $_maxUsers users at most', 6);
    }
    _states.addAll({for (final user in users) user: null});
    _hasNewUsers = true;
    _schedule();
  }

  void remove(List<String> users) {
    users.forEach(_states.remove);
    _schedule();
  }

  void _schedule() {
    _timer?.cancel();
    if (_isAsking || _states.isEmpty) return;
    final askedAt = _askedAt;
    final wait = askedAt == null ? Duration.zero : askedAt + (_hasNewUsers ? _pause : _interval) - _link.clock.elapsed;
    _timer = _link.clock.timer(wait.isNegative ? Duration.zero : wait, _ask);
  }

  Future<void> _ask() async {
    _isAsking = true;
    _hasNewUsers = false;
    _askedAt = _link.clock.elapsed;
    final all = users;
    final changes = <String, RtmPeerOnlineState>{};
    try {
      for (var i = 0; i < all.length; i += _usersPerQuery) {
        final asked = all.skip(i).take(_usersPerQuery);
        final answer = await _link.client.presence(asked, withActivity: false);
        for (final user in asked) {
          // A user whom this user may not ring is missing from the answer.
          final online = answer.containsKey(user) ? answer[user]?.online : false;
          if (online == null || !_states.containsKey(user) || _states[user] == online) continue;
          _states[user] = online;
          changes[user] = online ? RtmPeerOnlineState.online : RtmPeerOnlineState.offline;
        }
      }
    } on RingfleetException {
      // The next round repeats the query.
    }
    _isAsking = false;
    _schedule();
    if (changes.isNotEmpty) _report(changes);
  }
}
