import 'dart:async';

import '../invitation.dart';
import '../outcome.dart';
import '../wire/ids.dart';
import '../wire/view.dart';
import 'record.dart';

/// Invitations to several users (docs/clients/protocol.md, "A call to several users").
final class Group implements GroupInvitation {
  Group(this._invite, {required this.isOpen, this.address}) : id = address?.group ?? randomKey();

  final Outgoing Function(String callee, Group group) _invite;

  /// Whether all callees may join. Otherwise the first accept cancels the other invitations.
  final bool isOpen;

  /// The same in all Sends, so that they count as one towards the send rate.
  final String id;

  /// Set if the members ring for an address.
  final Address? address;

  final _members = <String, Outgoing>{};
  final _ended = Completer<OutgoingInvitation?>();
  Outgoing? _lastEnded;

  @override
  Outgoing? accepted;

  @override
  List<Outgoing> get invitations => List.unmodifiable(_members.values);

  @override
  Future<OutgoingInvitation?> get ended => _ended.future;

  @override
  InvitationState get state =>
      (accepted ??
              _find({InvitationState.accepting}) ??
              _find({InvitationState.ringing}) ??
              _find({InvitationState.sending, InvitationState.ending}) ??
              _lastEnded)
          ?.state ??
      InvitationState.sending;

  Outgoing? _find(Set<InvitationState> states) => _members.values.where((m) => states.contains(m.state)).firstOrNull;

  @override
  Outgoing? add(String callee) {
    if (_members[callee] case final member? when member.outcome == null) return member;
    final isTaken = accepted != null || _find({InvitationState.accepting}) != null;
    if (isOpen ? _ended.isCompleted && accepted == null : _ended.isCompleted || isTaken) return null;
    final member = _invite(callee, this);
    _members.remove(callee);
    return _members[callee] = member;
  }

  @override
  void remove(String callee) => _members[callee]?.cancel();

  @override
  void cancel() => [..._members.keys].forEach(remove);

  /// Called after each change of a member, before any other member can take a step.
  void changed(Outgoing member) {
    if (member.isDecisive && member.outcome == null && !isOpen) {
      // A canceled invitation is never confirmed, so at most one member is accepted.
      for (final other in invitations) {
        if (other != member && !other.superseded) other.supersede();
      }
    }
    if (member.outcome == null) return;
    _lastEnded = member;
    if (member.outcome is Accepted) accepted ??= member;
    if (!_ended.isCompleted && _members.values.every((m) => m.outcome != null)) _ended.complete(accepted);
  }
}
