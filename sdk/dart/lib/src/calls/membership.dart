import 'dart:async';

import '../call.dart';
import '../events.dart';
import '../invitations/record.dart';
import '../members.dart';
import '../outcome.dart';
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
  final _adds = <Outgoing>{};
  final changes = Events<List<Member>>();
  late final joins = Events<String>(onListen: announceJoins);

  /// It is replaced only when it changes.
  List<Member> list = const [];

  Iterable<Outgoing> get _invited => _call.invitations.whereType();

  Future<Outcome> add(String user, Terms terms) async {
    if (!_phone.groups) throw callError('GROUPS_UNSUPPORTED');
    if (_call.state != CallState.active) throw callError('NO_SUCH_CALL');
    final invitation = _call.record.owner.invite(user, terms);
    _adds.add(invitation);
    final outcome = await invitation.ended;
    _adds.remove(invitation);
    if (outcome case Failed(:final error?) when _rejections.contains(error.cause)) throw error;
    bool rings() => list.any((member) => member.user == user && member.state == MemberState.ringing);
    if (outcome is Accepted && rings()) await changes.stream.any((_) => !rings());
    return outcome;
  }

  /// Cancels the invitation of [user], or all invitations.
  void cancelAdds([String? user]) {
    for (final invitation in [..._adds, if (_call.isOpen) ..._invited]) {
      if (user == null || user == invitation.peer) unawaited(invitation.cancel());
    }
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
    final next = _current;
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
    cancelAdds();
    changes.close();
    joins.close();
  }

  List<Member> get _current {
    final leg = _call.leg;
    // The first leg of an open call gets no more rosters after its callee has refused.
    final isStale = leg.end != null && _call.outcome == null;
    if (leg.roster case final roster? when roster.id.isNotEmpty && !isStale) return roster.members;
    final present = _call.peerState == PeerState.reconnecting ? MemberState.reconnecting : MemberState.connected;
    if (leg.record is Incoming) return [withSwitches(leg.record.asMember(present), leg.peerSwitches)];
    return [
      for (final record in _invited)
        if (record.outcome is Accepted)
          withSwitches(record.asMember(present), leg.peerSwitches)
        else if (record.outcome == null && (_call.isOpen || _call.outcome == null))
          record.asMember(MemberState.ringing),
    ];
  }
}
