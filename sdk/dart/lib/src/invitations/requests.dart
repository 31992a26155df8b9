import 'dart:math';

import '../session/session.dart';
import '../wire/ids.dart';
import '../wire/json.dart';
import 'machine.dart';
import 'record.dart';

const _minWaitMs = 1000;
const _maxWaitMs = 8000;

/// A request about an invitation that the node has not answered.
final class Request {
  Request._(this.id, this.kind, this.record, this._fields, {required this.isRecovery});

  final String id;
  final RequestKind kind;
  final InvitationRecord record;
  final Frame _fields;

  /// Whether it is a Send that answers a Retell. The app does not wait for such a Send.
  final bool isRecovery;

  /// Whether it was written to any connection.
  bool _sent = false;

  /// Whether the client has canceled this Send, because its time was over.
  bool timedOut = false;

  /// The number of transmissions that no node has answered with "try again".
  int _unanswered = 0;
  int? _triedAt;
  int? _next;

  /// The interval after the next transmission.
  int _wait = _minWaitMs;

  bool get isFirstSend => kind == RequestKind.send && !isRecovery;

  /// Whether a node may have acted on the request, although it has not answered OK.
  bool get maybeReceived => isRecovery || _unanswered > 0;
}

/// Repeats requests until they are answered (docs/clients/protocol.md, "Requests").
final class Requests {
  Requests(this._session);

  /// For this long after a Welcome the interval between repetitions does not double.
  static const _fastMs = 6000;

  /// The shortest time between two transmissions of a Send, if a view causes the repetition.
  static const _minResendMs = 250;

  final Session _session;
  final _ids = RequestIds();

  /// The pending requests by their ids, the oldest first.
  final _pending = <String, Request>{};
  var _fastUntil = 0;

  Request? operator [](String id) => _pending[id];

  List<Request> get firstSends => [..._pending.values.where((request) => request.isFirstSend)];

  List<Request> about(InvitationRecord record) => [..._pending.values.where((request) => request.record == record)];

  Request? find(InvitationRecord record, RequestKind kind) =>
      _pending.values.where((request) => request.record == record && request.kind == kind).firstOrNull;

  /// Adds a request. It is not repeated before its first [transmit].
  Request add(RequestKind kind, InvitationRecord record, Frame fields, {bool isRecovery = false}) {
    final id = _ids.next();
    return _pending[id] = Request._(id, kind, record, fields, isRecovery: isRecovery);
  }

  void remove(Request request) => _pending.remove(request.id);

  void transmit(Request request, {bool resetWait = false}) {
    final now = _session.scheduler.now;
    if (resetWait) request._wait = _minWaitMs;
    if (request.record case final Outgoing outgoing when request.kind == RequestKind.send) {
      if (outgoing.isUnsupported) return;
      if (request.maybeReceived) request._fields['resumed'] = outgoing.resumed;
    }
    request
      .._triedAt = now
      .._next = _session.scheduler.wakeIn(request._wait);
    if (now >= _fastUntil) request._wait = min(2 * request._wait, _maxWaitMs);
    final isSent = _session.send({
      request.kind.name: {'requestId': request.id, ...request._fields},
    });
    request._sent |= isSent;
    if (isSent) request._unanswered++;
  }

  /// Transmits a request for the first time, unless it was removed or was already transmitted after a Welcome.
  void start(Request request) {
    if (_pending.containsKey(request.id) && !request._sent) transmit(request);
  }

  /// The node has answered "try again".
  void postpone(Request request, Duration? retryAfter) {
    final wait = request.kind == RequestKind.send ? request._wait : request._wait ~/ 2;
    request
      .._unanswered = max(request._unanswered - 1, 0)
      .._next = _session.scheduler.wakeIn(max<int>(retryAfter?.inMilliseconds ?? 0, wait ~/ 2) + jitter(wait ~/ 2));
  }

  /// Repeats the unanswered Sends, because the node has mentioned an invitation whose id this device lacks.
  void repeatSends({bool atOnce = false}) {
    for (final request in firstSends) {
      if (request._triedAt case final time? when atOnce || _session.scheduler.now - time >= _minResendMs) {
        transmit(request);
      }
    }
  }

  /// Called when a new connection gets its Welcome. If the new node needs a recovery, it sends a Retell itself.
  void welcomed() {
    _fastUntil = _session.scheduler.now + _fastMs;
    _pending.removeWhere((_, request) => request.isRecovery);
    for (final request in _pending.values) {
      transmit(request, resetWait: true);
    }
  }

  void repeatDue() {
    for (final request in _pending.values) {
      if (_session.scheduler.isDue(request._next)) transmit(request);
    }
  }
}
