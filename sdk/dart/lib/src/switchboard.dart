import 'dart:async';

import 'call.dart';
import 'calls/limits.dart';
import 'calls/phone.dart';
import 'events.dart';
import 'invitation.dart';
import 'invitations/crossing.dart';
import 'invitations/group.dart';
import 'invitations/invitations.dart';
import 'invitations/record.dart';
import 'outcome.dart';
import 'session/queries.dart';
import 'wire/checks.dart';
import 'wire/view.dart';

/// Stands between the app and the invitations: it places outgoing invitations, and decides when the app sees an offer.
final class Switchboard implements InvitationObserver {
  Switchboard(
    this._invitations,
    Queries queries,
    MessageLimits limits, {
    required bool callWaiting,
    required bool? joinable,
    required bool? groups,
    required this.changes,
  }) {
    _invitations.observer = this;
    phone = Phone(
      _invitations,
      queries,
      limits,
      callWaiting: callWaiting,
      wantsJoins: joinable,
      wantsGroups: groups,
      onChange: () => changes.add(null),
      onTurnedAway: turnedAway,
    );
  }

  final Invitations _invitations;
  final Events<void> changes;
  final turnedAwayCalls = Events<TurnedAway>();
  late final Phone phone;
  late final incomingCalls = Events<Call>(onListen: _listened);
  late final incomingInvitations = Events<IncomingInvitation>(onListen: _listened);
  late final joined = Events<Joined>(onListen: _findCrossing);

  /// The offers that ring, each with the subscriptions that have received it.
  final _offers = <Incoming, Set<Object>>{};

  /// The offers that are not shown yet, because they cross an outgoing invitation or because the user is in a call.
  final _withheld = <Incoming>{};

  /// Joins plain invitations. The phone does the same for calls.
  late final _crossing = Crossing(
    _invitations,
    mayJoin: (own) => joined.hasListener && !phone.owns(own),
    join: (offer, own) async {
      if (await offer.accept() is Accepted) joined.add((incoming: offer, own: own));
    },
  );

  Iterable<Invitation> get invitations =>
      _invitations.live.where((record) => !_withheld.contains(record)).map((record) => record.invitation);

  Outgoing invite(String callee, Terms terms, {Group? group, AddressHandler? onAddress}) {
    final record = _invitations.invite(callee, terms, group: group, after: phone.hangingUp, onAddress: onAddress);
    _findCrossing();
    return record;
  }

  /// Invites one callee for a call, which goes on with a team if that callee is an address.
  Outgoing dial(String callee, Terms terms) {
    void follow(Outgoing dialed, Address address) {
      final users = address.keys.keys.toSet()..remove(_invitations.session.user);
      if (users.isEmpty) return;
      phone.redirect(dialed, users, () => inviteGroup(users, terms, isOpen: false, address: address).invitations);
    }

    return invite(callee, terms, onAddress: follow);
  }

  /// Returns the users of a group, without duplicates and without the client's own user.
  Set<String> members(Iterable<String> callees) {
    final users = callees.toSet()
      ..remove(_invitations.session.user)
      ..forEach(_invitations.checkCallee);
    return users.isEmpty ? throw invalid('a call needs a callee other than the caller') : users;
  }

  Group inviteGroup(Set<String> users, Terms terms, {required bool isOpen, Address? address}) {
    final group = Group(
      (callee, group) => invite(callee, terms, group: group),
      isOpen: isOpen,
      address: address,
    );
    users.forEach(group.add);
    return group;
  }

  @override
  bool get isListening => incomingCalls.hasListener || incomingInvitations.hasListener;

  @override
  void arrived(Incoming invitation) {
    _offers[invitation] = {};
    final wait = phone.arrived(invitation) ?? _crossing.arrived(invitation);
    if (wait == null) return;
    _withheld.add(invitation);
    wait.whenComplete(() {
      if (_withheld.remove(invitation)) changed(invitation);
    });
  }

  @override
  void offered(Incoming invitation) => phone.offered(invitation);

  @override
  void changed(InvitationRecord record) {
    if (record is Incoming && !record.isRinging) {
      _offers.remove(record);
      _withheld.remove(record);
    }
    _announce();
    changes.add(null);
  }

  @override
  void turnedAway(TurnedAway call) => turnedAwayCalls.add(call);

  void close() {
    for (final events in [incomingCalls, incomingInvitations, joined, turnedAwayCalls]) {
      events.close();
    }
  }

  void _announce() {
    for (final MapEntry(key: offer, value: served) in _offers.entries.toList()) {
      if (_withheld.contains(offer) || !offer.isRinging) continue;
      incomingInvitations.addOnce(served, () => offer);
      incomingCalls.addOnce(served, () => phone.callOf(offer));
    }
  }

  void _listened() => scheduleMicrotask(() {
    _announce();
    _invitations.showKept();
  });

  /// Runs in a later microtask, when a team's call has all its invitations.
  void _findCrossing() {
    if (joined.hasListener) scheduleMicrotask(_crossing.sent);
  }
}
