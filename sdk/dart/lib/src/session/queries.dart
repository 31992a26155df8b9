import 'dart:async';

import '../connection.dart';
import '../exception.dart';
import '../wire/ids.dart';
import '../wire/json.dart';
import '../wire/welcome.dart';
import 'part.dart';
import 'session.dart';

/// A request that concerns no invitation.
enum QueryKind {
  presence('queryPresence', 'tell who is online', timeoutMs: 10000, isPatient: false),
  missed('queryMissed', 'list missed calls'),
  markSeen('queryMissed', 'mark missed calls as seen'),
  history('queryHistory', 'list recent calls without --history-retention'),
  calls('queryCalls', 'list ongoing calls'),
  ice('queryIce', 'name ICE servers'),
  doNotDisturb('doNotDisturb', 'keep do not disturb', lane: #doNotDisturb),
  registerPush('registerPush', 'send pushes', lane: #push),
  unregisterPush('unregisterPush', 'send pushes', lane: #push);

  const QueryKind(this.field, this.purpose, {this.timeoutMs = 30000, this.isPatient = true, this.lane});

  final String field;
  final String purpose;
  final int timeoutMs;

  /// Whether to ask again if the node is busy, or is asked too often.
  final bool isPatient;

  /// The queries of one lane go out one after the other, so that a repetition cannot undo a newer change.
  final Symbol? lane;

  bool isKnownTo(Welcome node) => switch (this) {
    presence => node.hasPresence,
    missed => node.hasMissedCalls,
    markSeen => node.hasMissedSeen,
    history => node.hasHistory,
    calls => node.maxAbsence != null,
    ice => node.hasIce,
    doNotDisturb => node.hasDoNotDisturb,
    registerPush || unregisterPush => node.pushApps.isNotEmpty,
  };
}

/// Repeats each query until it is answered or its time is over.
final class Queries extends SessionPart {
  Queries(this._session);

  static const _answers = ['presence', 'missed', 'history', 'ongoingCalls', 'doNotDisturb', 'pushAnswer', 'ice'];
  static const _repeatMs = 3000;

  final Session _session;
  final _ids = RequestIds();
  final _pending = <String, _Query>{};

  /// Completes with the answer. [fields] is called for each transmission.
  Future<Json> ask(QueryKind kind, Frame Function() fields) async {
    // The system may hand the app its push token while the login is in progress.
    final mayWait = kind.lane == #push && _session.status == ConnectionStatus.connecting;
    if (!_session.isOpen && !mayWait) throw const RingfleetException(ErrorCode.notLoggedIn, 'call login() first');
    final query = _pending[_ids.next()] = _Query(kind, fields, _session.scheduler.now);
    _session
      ..wake()
      ..tick();
    return query.answer.future;
  }

  @override
  bool get isActive => _pending.isNotEmpty;

  @override
  void receive(Json frame) {
    final answer = _answers.map(frame.object).nonNulls.firstOrNull;
    final id = answer?.digits('requestId');
    final query = _pending[id];
    if (answer == null || query == null) return;
    final error = query.error = answer.error;
    if (error == null) {
      _pending.remove(id)?.answer.complete(answer);
    } else if (query.kind.isPatient && (error.code == ErrorCode.limitExceeded || error.code == ErrorCode.unavailable)) {
      query.next = _session.scheduler.now + (error.retryAfter?.inMilliseconds ?? 1000);
    } else {
      _fail(id, error);
    }
    tick();
  }

  @override
  void welcomed(Welcome welcome, {required bool first}) {
    if (!first) return;
    for (final query in _pending.values) {
      query.next = _session.scheduler.now;
    }
  }

  @override
  void tick() {
    final Session(:scheduler, :welcome) = _session;
    final usedLanes = <Symbol?>{};
    for (final MapEntry(key: id, value: query) in _pending.entries.toList()) {
      final kind = query.kind;
      if (usedLanes.contains(kind.lane)) continue;
      if (scheduler.isDue(query.until ??= scheduler.now + kind.timeoutMs)) {
        _fail(id, query.error ?? timedOut);
      } else if (welcome != null && kind == QueryKind.ice && !welcome.hasIce) {
        _pending.remove(id)?.answer.complete(const Json({}));
      } else if (welcome != null && !kind.isKnownTo(welcome)) {
        _fail(id, RingfleetException(ErrorCode.unavailable, 'this node cannot ${kind.purpose}'));
      } else {
        if (kind.lane != null) usedLanes.add(kind.lane);
        if (welcome == null || !scheduler.isDue(query.next)) continue;
        query.next = scheduler.wakeIn(_repeatMs);
        _session.send({
          kind.field: {'requestId': id, ...query.fields()},
        });
      }
    }
  }

  @override
  void ended(RingfleetException error, {required bool loggedOut}) {
    for (final id in [..._pending.keys]) {
      _fail(id, error);
    }
  }

  void _fail(String? id, RingfleetException error) => _pending.remove(id)?.answer.completeError(error);
}

final class _Query {
  _Query(this.kind, this.fields, this.next);

  final QueryKind kind;
  final Frame Function() fields;
  final answer = Completer<Json>();
  int next;

  /// Null while the query waits for its lane.
  int? until;

  /// The node's last answer, if that was "try again".
  RingfleetException? error;
}
