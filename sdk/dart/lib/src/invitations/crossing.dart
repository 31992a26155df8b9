import '../invitation.dart';
import '../outcome.dart';
import 'invitations.dart';
import 'record.dart';

/// Merges two calls into one when two users call each other (docs/clients/protocol.md, "Calls that cross").
final class Crossing {
  Crossing(this._invitations, {required this.mayJoin, required this.join, this.onJoining});

  /// How long an offer that crosses an outgoing invitation is not shown, because its caller may be about to cancel it.
  static const _withholdMs = 2000;

  final Invitations _invitations;

  /// Selects the outgoing invitations that may be given up.
  final bool Function(Outgoing own) mayJoin;

  /// Accepts the offer that replaces this user's own invitation.
  final Future<void> Function(Incoming offer, Outgoing own) join;

  /// Called before this user's own invitation is canceled. The future completes after [join], or when it is certain
  /// that [join] will not be called.
  final void Function(Outgoing own, Future<void> decided)? onJoining;

  final _joins = Expando<Future<void>>();

  /// An offer has arrived. Returns a future if the offer must not be shown before that has completed.
  Future<void>? arrived(Incoming offer) {
    final own = _crossedBy(offer);
    if (own == null) return null;
    return _sortsFirst(offer) ? _invitations.session.scheduler.atMost(_withholdMs, offer.ended) : _begin(offer, own);
  }

  /// The user has sent invitations, perhaps to somebody whose offer rings.
  void sent() {
    for (final offer in _invitations.live.whereType<Incoming>().toList()) {
      if (_crossedBy(offer) case final own? when offer.isRinging && !_sortsFirst(offer)) _begin(offer, own);
    }
  }

  /// User ids are ASCII, so comparing the strings compares their bytes.
  bool _sortsFirst(Incoming offer) => _invitations.session.user.compareTo(offer.peer) <= 0;

  Outgoing? _crossedBy(Incoming offer) => _invitations.live.whereType<Outgoing>().where((own) {
    final unanswered = own.state == InvitationState.sending || own.state == InvitationState.ringing;
    return own.peer == offer.peer && unanswered && !offer.isSeparate && !own.isSeparate && mayJoin(own);
  }).firstOrNull;

  Future<void>? _begin(Incoming offer, Outgoing own) {
    if (_joins[offer] != null) return _joins[offer];
    final decided = _joins[offer] = Future.microtask(() => _giveUp(offer, own));
    onJoining?.call(own, decided);
    return decided;
  }

  /// A team's call is given up as a whole, because any other member could still accept it.
  Future<void> _giveUp(Incoming offer, Outgoing own) async {
    final outcomes = await Future.wait([
      for (final member in own.group?.invitations ?? [own]) member.supersede(),
    ]);
    if (own.outcome is Canceled && !outcomes.any((outcome) => outcome is Accepted)) await join(offer, own);
  }
}
