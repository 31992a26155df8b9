import 'dart:async';

import '../call.dart';
import '../exception.dart';
import '../invitations/record.dart';
import '../members.dart';
import '../outcome.dart';
import '../session/queries.dart';
import '../session/session.dart';
import '../wire/ids.dart';
import '../wire/json.dart';
import '../wire/view.dart';
import 'live_call.dart';
import 'phone.dart';

/// An invitation that the node sends for this device's call (docs/clients/protocol-groups.md, "Adding a user").
final class Add {
  Add(this._call, this._phone, this.user, Terms terms, {bool consulted = false, bool isTransfer = false})
    : _isTransfer = isTransfer,
      _fields = {
        'key': randomKey(),
        'content': terms.content,
        'timers': terms.timers,
        'transfer': isTransfer,
        'returns': isTransfer, // A node of the previous release returns a transfer only on request.
        'consulted': consulted,
      } {
    _ask(timeoutMs: isTransfer ? _transferMs : terms.noResponse?.inMilliseconds ?? _session.limits.noResponse);
  }

  /// Cancels an add whose key this device lacks, because another device or an earlier run of the app has made it.
  Add.canceling(this._call, this._phone, this.user) : _isTransfer = false, _fields = const {} {
    cancel();
  }

  static const _transferMs = 15000;
  static const _pollMs = 1000;

  final LiveCall _call;
  final Phone _phone;
  final String user;
  final bool _isTransfer;
  final Frame _fields;
  final _ended = Completer<Outcome>();
  Query? _query;
  var _isCanceling = false;
  var _hasBegun = false;

  /// When to ask for the outcome, unless the user is listed as ringing.
  int? _askAt;

  /// Whether nothing more is sent.
  bool isOver = false;

  /// A transfer is [Accepted] as soon as its ring has begun.
  Future<Outcome> get ended => _ended.future;

  /// The fields that all frames of this add share.
  Frame get frame => {'invitationId': _call.id, 'user': user, ..._fields};

  Session get _session => _phone.session;

  void cancel() {
    if (_isCanceling || isOver) return;
    _isCanceling = true;
    _ask();
  }

  /// Does what is due. It follows each change of the call.
  void update() {
    if (isOver) return;
    if (_call.state == CallState.ending) return _withdraw();
    if (_call.end case final end?) {
      final isLogout = end.reason == CallEndReason.loggedOut;
      return _finish(Canceled(reason: isLogout ? Reason.callerLoggedOut : Reason.callerCanceled));
    }
    if (_query != null) return;
    if (_call.membership[user]?.state == MemberState.ringing) {
      _askAt = _session.scheduler.now;
    } else if (_session.scheduler.isDue(_askAt)) {
      _ask();
    }
  }

  void _ask({int? timeoutMs}) {
    _withdraw();
    final fields = {...frame, 'cancel': _isCanceling};
    final query = _query = _phone.queries.start(QueryKind.add, () => fields, timeoutMs: timeoutMs);
    void handle(void Function() step) {
      if (_query != query) return;
      _query = null;
      step();
      update();
    }

    query.answer.then(
      (answer) => handle(() => _receive(answer)),
      onError: (Object error) => handle(() => _fail(error as RingfleetException)),
    );
  }

  void _receive(Json answer) {
    _hasBegun = true;
    _askAt = _session.scheduler.now + _pollMs;
    final mayHaveOutcome = !_isTransfer && answer.has('local');
    if (_isCanceling && !mayHaveOutcome) {
      _finish(const Canceled(reason: Reason.callerCanceled));
    } else if (_isTransfer) {
      _finish(const Accepted());
      unawaited(_call.hangUp());
    } else if (View.within(answer) case final view? when view.stage.isFinal) {
      _finish(outcomeOf(view.stage, view.code, view.reason, view.response));
    }
  }

  void _fail(RingfleetException error) {
    final isUnanswered = error.code == ErrorCode.timeout || error.code == ErrorCode.unavailable;
    if (_isTransfer) {
      final outcome = Failed(error.code, error: error);
      isUnanswered ? _giveUp(outcome) : _finish(outcome);
    } else if (!isUnanswered) {
      _finish(Failed(error.code, error: error));
    } else if (!_hasBegun) {
      _giveUp(const Failed(ErrorCode.unavailable));
    } else {
      _ask();
    }
  }

  /// The node may have received the Add, although it has not answered.
  void _giveUp(Outcome outcome) {
    if (_isCanceling) return _finish(outcome);
    _ended.complete(outcome);
    cancel();
  }

  void _withdraw() {
    _phone.queries.withdraw(_query);
    _query = null;
  }

  void _finish(Outcome outcome) {
    isOver = true;
    _withdraw();
    if (!_ended.isCompleted) _ended.complete(outcome);
  }
}
