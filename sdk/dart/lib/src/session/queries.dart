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
  delete('queryMissed', 'delete calls'),
  history('queryHistory', 'list recent calls without --history-retention'),
  calls('queryCalls', 'list ongoing calls'),
  ice('queryIce', 'name ICE servers'),
  add('add', 'ring a user for a call'),
  takeBack('add', 'take a transfer back', timeoutMs: 15000),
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

  /// Whether the query is repeated after this error. An add is not repeated after a limit.
  bool outlasts(ErrorCode code) => switch (code) {
    ErrorCode.unavailable => isPatient,
    ErrorCode.limitExceeded => isPatient && field != add.field,
    _ => false,
  };

  /// Whether the settings of the node allow the query.
  bool isOfferedBy(Welcome node) => switch (this) {
    presence => node.hasPresence,
    missed => node.hasMissedCalls,
    markSeen => node.hasMissedSeen,
    delete => node.deletesCalls,
    history => node.hasHistory,
    ice => node.hasIce,
    registerPush || unregisterPush => node.pushApps.isNotEmpty,
    calls || add || takeBack || doNotDisturb => true,
  };
}

/// Repeats each query until it is answered or its time is over.
final class Queries extends SessionPart {
  Queries(this._session);

  static const _answers = [
    'presence',
    'missed',
    'history',
    'ongoingCalls',
    'doNotDisturb',
    'pushAnswer',
    'ice',
    'addState',
  ];
  static const _repeatMs = 3000;

  final Session _session;
  final _ids = RequestIds();
  final _pending = <String, Query>{};

  /// Completes with the answer. [fields] is called for each transmission.
  Future<Json> ask(QueryKind kind, Frame Function() fields) async {
    // The system may hand the app its push token while the login is in progress.
    final mayWait = kind.lane == #push && _session.status == ConnectionStatus.connecting;
    if (!_session.isOpen && !mayWait) throw const RingfleetException(ErrorCode.notLoggedIn, 'call login() first');
    final query = _add(kind, fields, kind.timeoutMs);
    _session
      ..wake()
      ..tick();
    return query.answer;
  }

  /// Begins a query of an active call. Unlike [ask], it may be called during a tick.
  Query start(QueryKind kind, Frame Function() fields, {int? timeoutMs}) {
    final query = _add(kind, fields, timeoutMs ?? kind.timeoutMs);
    tick();
    _session.changed();
    return query;
  }

  /// Stops repeating a query, which then gets no answer.
  void withdraw(Query? query) => _pending.removeWhere((_, other) => other == query);

  Query _add(QueryKind kind, Frame Function() fields, int timeoutMs) =>
      _pending[_ids.next()] = Query._(kind, fields, timeoutMs, _session.scheduler.now);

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
      _pending.remove(id)?._answer.complete(answer);
    } else if (query.kind.outlasts(error.code)) {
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
      if (scheduler.isDue(query.until ??= scheduler.now + query.timeoutMs)) {
        _fail(id, query.error ?? timedOut);
      } else if (welcome != null && kind == QueryKind.ice && !welcome.hasIce) {
        _pending.remove(id)?._answer.complete(const Json({}));
      } else if (welcome != null && !kind.isOfferedBy(welcome)) {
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

  void _fail(String? id, RingfleetException error) => _pending.remove(id)?._answer.completeError(error);
}

/// A request that waits for its answer.
final class Query {
  Query._(this.kind, this.fields, this.timeoutMs, this.next);

  final QueryKind kind;
  final Frame Function() fields;
  final int timeoutMs;
  final _answer = Completer<Json>();
  int next;

  /// Null while the query waits for its lane.
  int? until;

  /// The node's last answer, if that was "try again".
  RingfleetException? error;

  Future<Json> get answer => _answer.future;
}
