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
import 'causes.dart';
import 'phone.dart';
import 'roster.dart';

/// The legs that ask to take over a call (docs/clients/protocol-calls.md, "Joining a call").
final class Joins extends SessionPart {
  Joins(this._phone, this._invitations, this._queries);

  final Phone _phone;
  final Invitations _invitations;
  final Queries _queries;
  final _pending = <String, ({Frame leg, Json? roster, Completer<Call> result})>{};

  /// When the pending joins fail, because there is no connection.
  int? _giveUpAt;

  Future<List<OngoingCall>> list() async => [
    for (final call in (await _query()).map(_describe))
      if (_active(call.id) == null && _active(call.groupId) == null) call,
  ];

  Future<Call> join(String anyId) async {
    if (!_phone.joinable) throw callError('NOT_JOINABLE');
    if (_active(anyId) case final call?) return call;
    String? groupOf(Json? call) => call?.object('roster')?.string('callId');
    final listed = (await _query())
        .where((call) => call.string('invitationId') == anyId || groupOf(call) == anyId)
        .firstOrNull;
    final id = listed?.string('invitationId') ?? anyId;
    if (_active(id) ?? _active(groupOf(listed) ?? id) case final call?) return call;
    if (_pending[id] case final join?) return join.result.future;
    if (listed == null || !_phone.session.isOpen || _phone.calls.any((call) => call.id == id)) {
      throw callError('NO_SUCH_CALL');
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
        'inherits': true,
        'replaces': listed.integer('legId'),
        'group': _rosterOf(listed)?.fields,
      },
      roster: listed.object('roster'),
      result: Completer(),
    );
    _phone.session
      ..send({'leg': join.leg})
      ..wake()
      ..changed();
    return join.result.future;
  }

  Call? _active(String id) => _phone.calls
      .where((call) => id.isNotEmpty && (call.id == id || call.leg.roster?.id == id) && call.state == CallState.active)
      .firstOrNull;

  Future<Iterable<Json>> _query() async {
    final answer = await _queries.ask(QueryKind.calls, () => {});
    return answer.objects('calls').where((call) => _phone.groups || !call.has('roster'));
  }

  static Roster? _rosterOf(Json call) => switch (call.object('roster')) {
    final json? => Roster()..apply(json),
    null => null,
  };

  static OngoingCall _describe(Json call) {
    final roster = _rosterOf(call);
    return OngoingCall(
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
      groupId: roster?.id ?? '',
      isOpen: roster?.isOpen ?? false,
      members: roster?.members ?? const [],
    );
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
      _pending.remove(id)?.result.completeError(callError(cause));
    } else if (view.object('joined') case final call?) {
      final roster = _pending[id]?.roster ?? call.object('roster') ?? view.object('roster');
      final record = _recordOf(_describe(call))
        ..roster = roster
        ..relayOnly = call.flag('relayOnly');
      _pending.remove(id)?.result.complete(_phone.addJoined(record, view));
    }
  }

  @override
  void welcomed(Welcome welcome, {required bool first}) {
    _giveUpAt = null;
    for (final join in _pending.values) {
      _phone.session.send({'leg': join.leg});
    }
  }

  @override
  void disconnected() {
    _giveUpAt ??= _invitations.now + _phone.session.limits.callGrace;
    tick();
  }

  @override
  void tick() {
    if (isActive && _phone.session.scheduler.isDue(_giveUpAt)) _failAll(callError('NO_SUCH_CALL'));
  }

  @override
  void ended(RingfleetException error, {required bool loggedOut}) => _failAll(error);
}
