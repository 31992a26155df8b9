import 'dart:async';
import 'dart:math';

import '../connection.dart';
import '../outcome.dart';
import '../push.dart';
import '../session/session.dart';
import '../wire/checks.dart';
import '../wire/view.dart';
import 'invitations.dart';
import 'record.dart';

/// Returns the invitation of a push. It is a new invitation unless the client knows the id.
Incoming expectPush(Invitations invitations, Push push) {
  if (push.kind != PushKind.ring) throw invalid('expect() needs a push of the kind "ring", with invitation and caller');
  invitations.session.checkSleep(); // A sleep before the push must not count for it.
  invitations.showKeptOffer(push.id);
  switch (invitations[push.id]) {
    case Outgoing():
      throw invalid('this client has sent the invitation of the push');
    case final Incoming known:
      if (known.outcome == null) invitations.session.reconnect();
      return known;
    case null:
      return _Pushed(invitations, push).start();
  }
}

/// An invitation from its push until the node's first view of it (docs/clients/protocol.md, "A call from a push").
///
/// Meanwhile the links of the push take the place of the connection.
final class _Pushed {
  _Pushed(this._invitations, this._push)
    : _session = _invitations.session,
      _record = Incoming(_invitations, peer: _push.caller, content: _push.content, channelId: _push.channelId);

  static const _pollMs = 2000;

  final Invitations _invitations;
  final Session _session;
  final Push _push;
  final Incoming _record;

  bool get _waits => _record.isExpected && !_record.machine.ending;

  int get _remainingMs => (_record.deadline ?? 0) - _invitations.now;

  Incoming start() {
    _record
      ..machine.id = _push.id
      ..machine.stage = Stage.ringing
      ..deadline = _invitations.now + _push.ringTime.inMilliseconds
      ..peerName = _push.callerName
      ..peerPicture = _push.callerPicture
      ..video = _push.video
      ..others = _push.others
      ..waiting = waitingIn(_push)
      ..isSeparate = _push.data['separate'] == 'true'
      ..onEarlyAccept = _accepted
      ..declineByLink = _decline;
    if (_push.data['interrupts'] == 'true') _record.markInterrupting();
    _invitations.expect(_record);
    _poll();
    if (_waits) {
      _session
        ..wake()
        ..reconnect();
    }
    return _record;
  }

  void _poll() {
    if (!_waits) return;
    if (_push.callee.isNotEmpty && _session.user.isNotEmpty && _push.callee != _session.user) {
      // The device has changed hands, and the earlier user could not remove the registration.
      unawaited(_push.unregister());
      _invitations.endExpected(_record, Stage.failed, Reason.outcomeForgotten);
    } else if (_remainingMs <= 0) {
      _invitations.endExpected(_record, Stage.failed, Reason.expired);
    } else {
      if (!_push.hasStatusLink) _logIn();
      unawaited(_reportRinging());
      _session.scheduler.after(min(_pollMs, _remainingMs), _poll);
    }
  }

  /// The app learns of a failed login from the status of the connection.
  void _logIn() {
    if (_session.isLoginPaused) _session.hurryLogin();
    if (_session.status == ConnectionStatus.disconnected) {
      _session.loginWhile(() => _invitations.live.any((record) => !record.machine.ending));
    }
  }

  void _accepted() {
    if (_session.status == ConnectionStatus.disconnected) unawaited(_reportRinging());
  }

  /// Also logs in, but only for a call that is live and wanted. A login may log out the device that has answered.
  Future<void> _reportRinging() async {
    final afterAccept = _record.isDecisive;
    final status = await _push.requestStatus();
    if (!_waits) return;
    if (status != null && status.has('valid') && !status.flag('valid')) return _end(status.reason);
    if (status?.optionalInteger('remaining_ms') case final ms?) {
      _record.deadline = _invitations.now + min(ms, maxTimerMs);
    }
    if (afterAccept || (status != null && status.flag('valid') && !status.flag('login_displaces'))) _logIn();
  }

  void _end(Reason? reason) {
    final stage = switch (reason) {
      Reason.callerCanceled || Reason.callerLoggedOut || Reason.callerGone => Stage.canceled,
      Reason.answeredElsewhere || Reason.rejectedElsewhere => Stage.canceled,
      _ => Stage.failed,
    };
    _invitations.endExpected(_record, stage, reason ?? Reason.outcomeForgotten);
  }

  /// The invitation ends after the first attempt. Further attempts follow until its time is over.
  Future<void> _decline() async {
    final done = await (_record.refusedAsBusy ? _push.declineAsBusy() : _push.decline(_record.machine.response));
    _invitations.endExpected(_record, Stage.refused, _record.refusedAsBusy ? Reason.calleeBusy : null);
    if (!done && _push.data.containsKey('decline_url') && _remainingMs > 0) _session.scheduler.after(_pollMs, _decline);
  }
}
