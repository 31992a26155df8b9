import 'dart:async';
import 'dart:math';

import '../calls/causes.dart';
import '../exception.dart';
import '../invitation.dart';
import '../outcome.dart';
import '../session/part.dart';
import '../session/session.dart';
import '../wire/checks.dart';
import '../wire/json.dart';
import '../wire/view.dart';
import '../wire/welcome.dart';
import 'group.dart';
import 'ledger.dart';
import 'machine.dart';
import 'record.dart';
import 'requests.dart';

/// The side of the client that faces the app. It is called synchronously, and calls the app in later microtasks.
abstract interface class InvitationObserver {
  /// Whether the app takes incoming invitations. Until it does, offers are not reported.
  bool get isListening;

  /// A new invitation rings. [changed] follows.
  void arrived(Incoming invitation);

  /// The node has offered an invitation that a push had announced, and that still rings.
  void offered(Incoming invitation);
  void changed(InvitationRecord record);
  void turnedAway(TurnedAway call);
}

/// All invitations of one device. It connects their machines to the session, and leaves each decision to them.
final class Invitations extends SessionPart {
  Invitations(this.session) : _requests = Requests(session), _ledger = Ledger(session);

  /// Protects the app from a faulty node. The node enforces the limits of a user.
  static const _maxLive = 10000;

  /// How long an unsettled invitation keeps the client active after the invitation has ended.
  static const _graceMs = 30000;

  /// The answer NOT_FOUND is not final for this long after a Retell.
  static const _recoveryMs = 5000;

  /// For this long after its time is over, a Send that may ring is repeated although the node rejects it.
  static const _abandonMs = 30000;

  /// If the client received nothing for this long before it gave up its connection, it assumes that the system had
  /// paused the app.
  static const _pausedMs = 60000;

  final Session session;
  final Requests _requests;
  final Ledger _ledger;
  late final InvitationObserver observer;

  /// The invitations that have not ended, the oldest first.
  final live = <InvitationRecord>{};

  /// The offers that wait for a listener, by their ids.
  final _kept = <String, ({View view, int at})>{};

  int get now => session.scheduler.now;

  InvitationRecord? operator [](String id) => _ledger[id];

  void checkCallee(String callee) {
    checkUser('callee', callee);
    if (callee == session.user) throw invalid('a user cannot invite itself');
  }

  /// Sends an invitation in a later microtask, or after [after]. If it is canceled before that, it never rings.
  Outgoing invite(String callee, Terms terms, {Group? group, Future<void>? after, AddressHandler? onAddress}) {
    checkCallee(callee);
    session.checkSleep(); // A sleep before this call must not count for it.
    final sendUntil = now + (terms.noResponse?.inMilliseconds ?? session.limits.noResponse);
    final record = Outgoing(this, callee, terms, sendUntil: sendUntil, group: group, onAddress: onAddress)
      ..machine.send();
    final error = !session.isOpen ? ErrorCode.notLoggedIn : (live.length >= _maxLive ? ErrorCode.limitExceeded : null);
    final request = error == null ? _requests.add(RequestKind.send, record, record.sendFields) : null;
    live.add(record);
    (after ?? Future<void>.value()).then((_) {
      if (request != null) _requests.start(request);
      if (error != null && record.outcome == null) _apply(record, record.machine.fail(error));
      _failIfUnsupported(record);
    });
    session.wake();
    _apply(record, Step.none);
    return record;
  }

  void _failIfUnsupported(Outgoing record) {
    if (record.outcome != null || !record.isUnsupported) return;
    _apply(record, record.machine.fail(ErrorCode.forbidden), callError('GROUPS_UNSUPPORTED'));
  }

  void cancel(Outgoing record) {
    final step = record.machine.cancel();
    if (step.error == null) _apply(record, _isUnsent(record) ? record.machine.withdraw(Reason.callerCanceled) : step);
  }

  void reply(Incoming record, String response, {required bool accept}) {
    final Incoming(:machine, :declineByLink) = record;
    if (record.isExpected && !accept) machine.stage = Stage.ringing; // The refusal replaces an accept that waits.
    final step = machine.reply(accept: accept);
    if (step.error != null) return;
    machine.response = response;
    if (accept && !record.isExpected) record.deadline = null; // The node's answer has the deadline of the accept.
    _apply(record, record.isExpected ? Step.none : step);
    if (record.isExpected) (accept ? record.onEarlyAccept : declineByLink)?.call();
  }

  /// Shows an invitation that a push has announced.
  void expect(Incoming record) => _ring(record, () => _apply(record, Step.none));

  /// Ends an invitation unless the node has offered it meanwhile.
  void endExpected(Incoming record, Stage stage, [Reason? reason, ErrorCode? code]) {
    if (!record.isExpected) return;
    record.declineByLink = null;
    _apply(record, record.machine.endHere(stage, reason: reason, code: code));
  }

  /// Shows the offers that have waited, if that is possible now and their time is not over.
  void showKept() {
    if (_kept.isNotEmpty) session.checkSleep();
    if (_mayRing) [..._kept.keys].forEach(showKeptOffer);
  }

  /// Shows the offer with this id even if nobody listens, if it is kept and has not expired.
  void showKeptOffer(String id) {
    if (_kept.remove(id) case (:final view, :final at) when (view.remainingMs ?? maxTimerMs) > now - at) {
      _receiveUnknown(view, age: now - at, isWanted: true);
    }
  }

  bool get _mayRing => session.mayRing && observer.isListening;

  /// Whether it is certain that no node has received the Send.
  bool _isUnsent(Outgoing record) => _requests.find(record, RequestKind.send)?.maybeReceived == false;

  void _report(Frame? word) {
    if (word != null) session.send({'word': word});
  }

  /// Adds an incoming invitation. The observer hears of it before its first change.
  void _ring(Incoming record, void Function() firstStep) {
    live.add(record);
    observer.arrived(record);
    firstStep();
  }

  /// Does what a machine asks for, and then tells the app.
  void _apply(InvitationRecord record, Step step, [RingfleetException? error]) {
    final machine = record.machine;
    _ledger.add(record);
    if (step.report != null && !machine.settled) {
      // A node that repeats an offer may have lost its deadline, or the accept.
      final repeated = record is Incoming && !step.event && _requests.find(record, RequestKind.accept) == null;
      _report(repeated ? record.fullReport : step.report);
    }
    if (step.request case final kind? when _requests.find(record, kind) == null) {
      _requests.transmit(
        _requests.add(kind, record, {
          'invitationId': record.id,
          if (record is Outgoing) 'answeredElsewhere': record.superseded else 'response': machine.response,
          if (record is Incoming) 'busy': record.refusedAsBusy,
        }),
      );
    }
    if (machine.ended && live.remove(record)) {
      _requests.about(record).forEach(_requests.remove);
      record.finish(error);
      _ledger.retire(record);
    }
    if (record.publish()) {
      if (record is Outgoing) record.group?.changed(record);
      observer.changed(record);
      session.changed();
    }
    record.onStep?.call();
  }

  void _update(InvitationRecord record, View view, {int age = 0}) {
    record.describe(view);
    final step = record.machine.update(view);
    if (record is Outgoing) record.sawOffline = view.calleeOffline;
    if (view.stage == record.machine.stage) {
      final before = record.deadline;
      if (view.remainingMs case final remaining?) {
        // A repeated offer does not prolong the ringing.
        final deadline = now + remaining - age;
        record.deadline = record is Incoming ? min(before ?? deadline, deadline) : deadline;
      } else if (before != null && before > now) {
        record.deadline = null;
      }
    }
    _apply(record, step);
  }

  @override
  void receive(Json frame) {
    if (frame.object('answer') case final answer?) return _receiveAnswer(answer);
    if (frame.object('retell') case final retell?) return _receiveRetell(retell);
    if (View.within(frame) case final view?) _receiveView(view);
  }

  void _receiveView(View view) {
    final record = _ledger[view.id];
    if (record == null) return _receiveUnknown(view);
    if (record.machine.side != view.side) return;
    if (record is Incoming && record.isExpected) return _receiveExpected(record, view);
    if (!record.machine.settled) return _update(record, view);
    if (!view.settled) _report(record.machine.report);
  }

  void _receiveUnknown(View view, {int age = 0, bool isWanted = false}) {
    if (view.side == Side.caller) {
      // An unanswered Send may have created this invitation. If there is no such Send, an earlier run of the app sent
      // it.
      _requests.repeatSends();
      if (_requests.firstSends.isEmpty && view.stage.isFinal && !view.settled) {
        _report(view.side.done(view.id, view.stage));
      }
      return;
    }
    _kept.remove(view.id);
    final record = Incoming(this, peer: view.caller, content: view.content, channelId: view.channelId)..describe(view);
    record.machine.id = view.id;
    if (view.settled) {
      if (view.reason == Reason.calleeBusy) observer.turnedAway(record.summary);
    } else if (!view.isOffer) {
      // The invitation was never shown here, and must not be shown after this report.
      record.machine.endHere(CalleeMachine.unseen(view), code: view.code, reason: view.reason);
      _report(record.machine.report);
      _ledger.retire(record..finish());
      record.publish();
    } else if (live.length + _kept.length < _maxLive) {
      if (isWanted || _mayRing) return _ring(record, () => _update(record, view, age: age));
      _kept[view.id] = (view: view, at: now);
    }
  }

  /// Handles the first view of an invitation that a push has announced.
  void _receiveExpected(Incoming record, View view) {
    if (record.machine.ending) return; // The link is refusing it, and the node repeats the view.
    if (!view.isOffer) {
      final stage = CalleeMachine.unseen(view);
      if (!view.settled) _report(view.side.done(view.id, stage));
      return endExpected(record, stage, stage == view.stage ? view.reason : Reason.outcomeForgotten, view.code);
    }
    record
      ..declineByLink = null
      ..deadline = null
      ..describe(view)
      ..content = view.content;
    record.isDecisive ? _apply(record, const Step(request: RequestKind.accept)) : _update(record, view);
    if (record.isRinging) observer.offered(record);
  }

  void _receiveAnswer(Json answer) {
    final request = _requests[answer.digits('requestId')];
    if (request == null) return;
    final Request(:record, :kind, :isFirstSend) = request;
    final error = answer.error;
    final retry = switch (error?.code) {
      ErrorCode.unavailable => true,
      ErrorCode.limitExceeded => !isFirstSend,
      ErrorCode.notFound => kind != RequestKind.send && now < (record.retoldAt ?? -_recoveryMs) + _recoveryMs,
      _ => false,
    };
    if (retry) {
      _requests.postpone(request, error?.retryAfter);
      if (record is Outgoing && isFirstSend && record.machine.ending) _abandon(record, request);
      return;
    }
    _requests.remove(request);
    final view = View.within(answer);
    if (isFirstSend) return _sendAnswered(record, answer, view?.side == Side.caller ? view : null);
    if (view != null && view.id == record.id) _receiveView(view);
    if (error != null && !request.isRecovery) _apply(record, record.machine.rejected(error.code));
  }

  /// Ends a canceled invitation whose Send was just answered with "try again", unless it may still ring.
  void _abandon(Outgoing record, Request send) {
    final machine = record.machine;
    if (!send.maybeReceived) {
      _apply(record, send.timedOut ? machine.fail(ErrorCode.unavailable) : machine.withdraw(Reason.callerCanceled));
    } else if (now >= record.sendUntil + _abandonMs) {
      _apply(record, machine.forget());
    }
  }

  void _sendAnswered(InvitationRecord record, Json answer, View? view) {
    final (machine, id, error) = (record.machine, answer.string('invitationId'), answer.error);
    if (view != null && (view.stage.isFinal || (error == null && view.stage != Stage.idle))) {
      _update(record, view);
    } else if (error == null && id.isNotEmpty) {
      _update(record, View(Side.caller, id, Stage.sent));
    } else {
      if (answer.object('address') case final address? when record is Outgoing && !machine.ending) {
        record.onAddress?.call(record, Address(address));
      }
      final code = error?.code ?? ErrorCode.alreadyEnd;
      // The node has allowed a call to an address, so its rejection does not override a hang-up.
      final isWithdrawn = answer.object('address') != null && machine.ending;
      if (isWithdrawn && record is Outgoing) return _apply(record, record.machine.withdraw(Reason.callerCanceled));
      final step = machine.rejected(code);
      _apply(record, machine.ended ? step : machine.fail(code), error);
    }
  }

  /// The node has lost an invitation, and asks for it.
  void _receiveRetell(Json retell) {
    final side = retell.string('side') == Side.caller.wireName ? Side.caller : Side.callee;
    final record = _ledger[retell.string('invitationId')];
    if (record == null && side == Side.caller) _requests.repeatSends(atOnce: true);
    if (record == null || record.machine.side != side) return;
    record.retoldAt = now;
    if (record is Outgoing && record.outcome == null) {
      final send = _requests.find(record, RequestKind.send);
      _requests.transmit(
        send ?? _requests.add(RequestKind.send, record, record.sendFields, isRecovery: true),
        resetWait: true,
      );
      _report(record.machine.report);
    } else {
      _report(record.fullReport);
    }
    for (final request in _requests.about(record)) {
      if (request.kind != RequestKind.send) _requests.transmit(request, resetWait: true);
    }
  }

  @override
  bool get isActive => live.isNotEmpty || _ledger.unsettled.any((record) => now < (record.endedAt ?? now) + _graceMs);

  @override
  bool get needsConnection => live.isNotEmpty || _ledger.unsettled.isNotEmpty;

  @override
  int? get graceMs => live.isEmpty ? null : session.limits.grace;

  /// If this device has confirmed an accept, the Logout waits for the outcome.
  @override
  bool get delaysLogout => live.any((record) => record is Outgoing && record.isDecisive);

  @override
  bool get owesReport =>
      delaysLogout || _ledger.unsettled.any((record) => record is Incoming && record.outcome is Accepted);

  @override
  Frame loginFields({required bool resume, required int room}) => resume ? _ledger.words(room) : const {};

  @override
  void welcomed(Welcome welcome, {required bool first}) {
    if (!first) return;
    _ledger.welcomed();
    _requests.welcomed();
  }

  @override
  void tick() {
    if (live.isNotEmpty) session.scheduler.wakeIn(1000); // Each tick looks for sleep.
    for (final record in _requests.firstSends.map((request) => request.record).whereType<Outgoing>()) {
      _failIfUnsupported(record);
      if (record.machine.ended || record.machine.ending || !session.scheduler.isDue(record.sendUntil)) continue;
      _requests.find(record, RequestKind.send)?.timedOut = true;
      _isUnsent(record) ? _apply(record, record.machine.fail(ErrorCode.unavailable)) : cancel(record);
    }
    if (session.welcome == null) return;
    _requests.repeatDue();
    _ledger.reportDue();
  }

  Set<InvitationRecord> get _all => {...live, ..._ledger.all};

  @override
  void maybeSlept(int ms) {
    for (final record in _all) {
      record.slept += ms;
    }
  }

  @override
  void stayedConnected() {
    for (final record in _all) {
      record.slept = 0;
    }
    showKept();
  }

  /// Applies the suspected sleep, and ends the invitations that expired during it, so that they ring neither here nor
  /// elsewhere.
  @override
  void disconnected() {
    _kept.clear(); // The node offers again what still rings.
    for (final record in _all) {
      final slept = record.slept;
      final away = now - max(session.liveness.heardAt, record.beganAt) + slept;
      record.countSleep();
      if (record.outcome != null || record.isExpected || (slept == 0 && away <= _pausedMs)) continue;
      if (record is Outgoing) record.overdue = record.sendUntil <= now;
      if (record is Incoming && !record.isDecisive && record.remaining == Duration.zero) {
        _apply(record, record.machine.fail(ErrorCode.expire, Reason.expired));
      } else if (away > session.limits.linger) {
        _apply(record, record.machine.forget());
      }
    }
  }

  @override
  void lingerPassed() {
    for (final record in [...live]) {
      if (!record.isExpected) _apply(record, record.machine.forget());
    }
  }

  @override
  void ended(RingfleetException error, {required bool loggedOut}) {
    _kept.clear();
    for (final record in [...live]) {
      switch (record) {
        case Outgoing(isDecisive: false, :final machine):
          _apply(record, machine.withdraw(loggedOut ? Reason.callerLoggedOut : Reason.callerGone));
        case Incoming(isExpected: true) when !loggedOut:
          break; // A push may ring before there is a session.
        case Incoming(:final machine, :final isDecisive):
          _apply(record..declineByLink = null, machine.forget());
          if (!isDecisive) _ledger.remove(record); // It may ring again after another login.
        case Outgoing(:final machine):
          _apply(record, machine.forget());
      }
    }
  }
}
