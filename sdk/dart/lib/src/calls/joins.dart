import 'dart:async';

import '../call.dart';
import '../exception.dart';
import '../invitations/invitations.dart';
import '../invitations/record.dart';
import '../lasting.dart';
import '../session/part.dart';
import '../session/queries.dart';
import '../wire/ids.dart';
import '../wire/json.dart';
import '../wire/view.dart';
import '../wire/welcome.dart';
import 'phone.dart';

/// The legs that ask to take over a call (docs/protocol-calls.md, "Joining a call").
final class Joins extends SessionPart {
  Joins(this._phone, this._invitations, this._queries);

  final Phone _phone;
  final Invitations _invitations;
  final Queries _queries;
  final _pending = <String, ({Frame leg, Completer<Call> result})>{};

  /// When the pending joins fail, because there is no connection.
  int? _giveUpAt;

  Future<List<OngoingCall>> list() async => [
    for (final call in await _query())
      if (_active(call.string('invitationId')) == null) _describe(call),
  ];

  Future<Call> join(String id) async {
    if (!_phone.joinable) throw _error('NOT_JOINABLE');
    if (_active(id) case final call?) return call;
    final listed = (await _query()).where((call) => call.string('invitationId') == id).firstOrNull;
    if (_active(id) case final call?) return call;
    if (_pending[id] case final join?) return join.result.future;
    if (listed == null || !_phone.session.isOpen || _phone.calls.any((call) => call.id == id)) {
      throw _error('NO_SUCH_CALL');
    }
    final join = _pending[id] = (
      leg: {
        'invitationId': id,
        'legId': randomId(),
        'side': listed.string('side'),
        'peer': listed.string('peer'),
        'busy': !_phone.callWaiting,
        'keepsTicket': true,
        'joinable': true,
        'replaces': listed.integer('legId'),
      },
      result: Completer(),
    );
    _phone.session
      ..send({'leg': join.leg})
      ..wake()
      ..changed();
    return join.result.future;
  }

  Call? _active(String id) => _phone.calls.where((call) => call.id == id && call.state == CallState.active).firstOrNull;

  Future<Iterable<Json>> _query() async {
    try {
      return (await _queries.ask(QueryKind.calls, () => {})).objects('calls');
    } on RingfleetException {
      if (_phone.session.welcome case Welcome(maxAbsence: null)) return const [];
      rethrow;
    }
  }

  static OngoingCall _describe(Json call) => OngoingCall(
    id: call.string('invitationId'),
    peer: call.string('peer'),
    direction: call.string('side') == Side.caller.wireName ? CallDirection.outgoing : CallDirection.incoming,
    peerName: call.string('peerName'),
    peerPicture: call.string('peerPicture'),
    video: call.flag('video'),
    channelId: call.string('channelId'),
    talkTime: call.duration('talkMs') ?? Duration.zero,
    device: call.string('device'),
    connected: call.flag('connected'),
  );

  static RingfleetException _error(String cause) {
    final (code, message) = switch (cause) {
      'NOT_JOINABLE' => (ErrorCode.forbidden, 'both apps need the option joinable, and nodes that know it'),
      'SEND_RATE' => (ErrorCode.limitExceeded, 'this user calls and joins too fast'),
      'CALL_MOVED' => (ErrorCode.notFound, 'another device has just taken over the call'),
      _ => (ErrorCode.notFound, 'the user has no such call in which both apps are joinable'),
    };
    return RingfleetException(code, message, cause: cause);
  }

  /// Returns an accepted invitation that stands for the one which another leg has answered.
  InvitationRecord _recordOf(OngoingCall call) {
    final InvitationRecord record = call.direction == CallDirection.outgoing
        ? Outgoing(_invitations, call.peer, Terms('', call.channelId, null, null, video: call.video), sendUntil: 0)
        : Incoming(_invitations, peer: call.peer, content: '', channelId: call.channelId);
    return record
      ..peerName = call.peerName
      ..peerPicture = call.peerPicture
      ..video = call.video
      ..machine.id = call.id
      ..machine.endHere(Stage.accepted)
      ..finish()
      ..publish();
  }

  void _failAll(RingfleetException error) {
    for (final join in _pending.values) {
      join.result.completeError(error);
    }
    _pending.clear();
  }

  @override
  bool get isActive => _pending.isNotEmpty;

  @override
  void receive(Json frame) {
    final view = frame.object('leg');
    final id = view?.string('invitationId');
    if (view == null || _pending[id]?.leg['legId'] != view.integer('legId')) return;
    if (view.optionalString('joinError') case final cause?) {
      _pending.remove(id)?.result.completeError(_error(cause));
    } else if (view.object('joined') case final call?) {
      _pending.remove(id)?.result.complete(_phone.addJoined(_recordOf(_describe(call)), view));
    }
  }

  @override
  void welcomed(Welcome welcome, {required bool first}) {
    _giveUpAt = null;
    if (welcome.maxAbsence == null) _failAll(_error('NOT_JOINABLE'));
    for (final join in _pending.values) {
      _phone.session.send({'leg': join.leg});
    }
  }

  @override
  void disconnected() {
    _giveUpAt ??= _invitations.now + (_phone.session.limits.callGrace ?? 0);
    tick();
  }

  @override
  void tick() {
    if (isActive && _phone.session.scheduler.isDue(_giveUpAt)) _failAll(_error('NO_SUCH_CALL'));
  }

  @override
  void ended(RingfleetException error, {required bool loggedOut}) => _failAll(error);
}
