import 'dart:async';

import '../call.dart';
import '../events.dart';
import '../invitations/record.dart';
import '../members.dart';
import '../outcome.dart';
import '../session/queries.dart';
import '../wire/json.dart';
import 'add.dart';
import 'causes.dart';
import 'live_call.dart';
import 'phone.dart';
import 'roster.dart';

/// The members of one call as the app sees them, and the invitations with which this device adds members.
final class Membership {
  Membership(this._call, this._phone);

  static const _rejections = {'NO_SUCH_CALL', 'GROUPS_UNSUPPORTED', 'ALREADY_MEMBER', 'CALL_FULL', 'MEMBER_REMOVED'};

  final LiveCall _call;
  final Phone _phone;
  final _adds = <Add>{};

  /// The frame of the transfer with which this device has left the call.
  Frame? _transferred;

  final changes = Events<List<Member>>();
  late final joins = Events<String>(onListen: announceJoins);

  /// It is replaced only when it changes.
  List<Member> list = const [];

  /// Whether the host has left an open call that goes on, so that its first invitations keep ringing.
  bool ringsOn = false;

  Iterable<Outgoing> get _invited => _call.invitations.whereType();

  /// The invitations of this device that lead into the group and have not ended.
  List<Outgoing> get _cancelable => [
    if (_call.isOpen && !ringsOn) ..._invited.where((invitation) => invitation.outcome == null),
  ];

  Member? operator [](String user) => list.where((member) => member.user == user).firstOrNull;

  Future<Outcome> add(String user, Terms terms, {required bool consulted}) async {
    _checkAdd(user);
    final outcome = await _begin(user, terms, consulted: consulted).ended;
    if (outcome case Failed(:final error?) when _rejections.contains(error.cause)) throw error;
    bool rings() => this[user]?.state == MemberState.ringing;
    if (outcome is Accepted && rings()) await changes.stream.any((_) => !rings());
    return outcome;
  }

  Future<void> transfer(String user, Terms terms) async {
    _checkAdd(user);
    final add = _begin(user, terms, isTransfer: true);
    final outcome = await add.ended;
    if (outcome is Accepted) {
      _transferred = add.frame;
      return;
    }
    if (outcome case Failed(:final error?)) throw error;
    throw callError(_call.state == CallState.active ? 'NOT_RINGING' : 'NO_SUCH_CALL');
  }

  /// Takes the transfer back while it rings (docs/clients/protocol-groups.md, "Adding a user").
  Future<void> takeBack() async {
    final transfer = _transferred ?? (throw callError('NO_SUCH_CALL'));
    await _phone.queries.ask(QueryKind.takeBack, () => {...transfer, 'takeBack': true});
  }

  void _checkAdd(String user) {
    if (!_phone.groups) throw callError('GROUPS_UNSUPPORTED');
    if (_call.state != CallState.active) throw callError('NO_SUCH_CALL');
    _call.record.owner.checkCallee(user);
  }

  Add _begin(String user, Terms terms, {bool consulted = false, bool isTransfer = false}) {
    final add = Add(_call, _phone, user, terms, consulted: consulted, isTransfer: isTransfer);
    _adds.add(add);
    return add;
  }

  void cancelAdd(String user) {
    if (_call.state == CallState.ending || _call.state == CallState.ended) return;
    final invitations = [..._cancelable.where((invitation) => invitation.peer == user)];
    final adds = [..._adds.where((add) => add.user == user && !add.isOver)];
    _cancel(invitations);
    for (final add in adds) {
      add.cancel();
    }
    if (invitations.isNotEmpty || adds.isNotEmpty) return;
    if (this[user]?.cancelable ?? false) _adds.add(Add.canceling(_call, _phone, user));
  }

  /// The user hangs up. The node cancels the adds for which it rings.
  void leave() {
    final remaining = _call.leg.roster?.seated.length ?? 0;
    ringsOn = _call.state == CallState.active && _call.isOpen && remaining >= 2;
    _cancel(_cancelable);
  }

  static void _cancel(List<Outgoing> invitations) {
    for (final invitation in invitations) {
      unawaited(invitation.cancel());
    }
  }

  /// Does what is due, after the app has been told of the call's changes.
  void update() {
    announceJoins();
    for (final add in [..._adds]) {
      add.update();
    }
    _adds.removeWhere((add) => add.isOver);
  }

  void publish() {
    if (_call.leg.roster?.seated.where((seat) => !seat.known).toList() case final newcomers?
        when newcomers.isNotEmpty) {
      // The event follows in the next microtask, so no code of the app runs between the two.
      scheduleMicrotask(() {
        for (final seat in newcomers) {
          seat.known = seat.member.isInCall;
        }
      });
    }
    final next = [..._current.map(_markCancelable)];
    if (next.length != list.length || next.indexed.any((entry) => entry.$2 != list[entry.$1])) {
      changes.add(list = List.unmodifiable(next));
    }
  }

  void announceJoins() {
    if (_call.state != CallState.active) return;
    for (final link in _call.links) {
      if ((link.announcedTo, link.seat) case (final served?, final seat?)) {
        joins.addOnce(served, () => seat.member.user);
      }
    }
  }

  void close() {
    _cancel(_cancelable);
    changes.close();
    joins.close();
  }

  /// An open call has no roster at first, so only this device knows which rings it can cancel.
  Member _markCancelable(Member member) {
    if (member.state != MemberState.ringing) return member;
    if (!_cancelable.any((invitation) => invitation.peer == member.user)) return member;
    return Member(member.user, member.state, name: member.name, picture: member.picture, cancelable: true);
  }

  List<Member> get _current {
    final leg = _call.leg;
    // The first leg of an open call gets no more rosters after its callee has refused.
    final isStale = leg.end != null && _call.outcome == null;
    if (leg.roster case final roster? when roster.id.isNotEmpty && !isStale) return roster.members;
    final present = _call.peerState == PeerState.reconnecting ? MemberState.reconnecting : MemberState.connected;
    if (leg.record is Incoming) return [withSwitches(leg.record.asMember(present), leg.peerSwitches)];
    final members = [
      for (final record in _invited)
        if (record.outcome is Accepted)
          withSwitches(record.asMember(present), leg.peerSwitches)
        else if (record.outcome == null && (_call.isOpen || _call.outcome == null))
          record.asMember(MemberState.ringing),
    ];
    final address = _call.shownAddress;
    if (address == null) return members;
    return [
      for (final first in members.take(1)) Member(address, first.state, name: first.name, picture: first.picture),
    ];
  }
}
