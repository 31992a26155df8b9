import 'dart:math';

import '../call.dart';
import '../invitation.dart';
import '../invitations/record.dart';
import '../lasting.dart';
import '../members.dart';
import '../outcome.dart';
import '../quality.dart';
import '../wire/ids.dart';
import '../wire/json.dart';
import '../wire/view.dart';
import '../wire/welcome.dart';
import 'exchange.dart';
import 'media.dart';
import 'quality_meter.dart';
import 'roster.dart';

/// How long the device waits for the node's view after it has hung up. That view has the talk time of both sides.
const hangUpWaitMs = 1000;

/// The end of a leg. `by` is the wire name of a side, and is empty if the back end has hung up.
typedef LegEnd = ({
  CallEndReason reason,
  String by,
  String text,
  int talkMs,
  bool moved,
  bool timeLimit,
  bool nobodyCame,
  bool noMedia,
});

/// This device's part in a call for one invitation (docs/clients/protocol-calls.md, "Legs"). It has no clock and no
/// socket.
final class Leg {
  Leg(this.record, this.media, {required this.callWaiting, required this.onPeerJoined, required this.pair}) {
    if (record case Outgoing(opensCall: true, :final group?)) roster = Roster(group.id);
  }

  /// The maximum time for which an ended leg is reported.
  static const _lingerMs = 300000;

  /// Limits the number of exchanges, in case new devices of the callee keep appearing.
  static const _maxExchanges = 64;

  final InvitationRecord record;
  final bool callWaiting;
  final Media media;
  final void Function() onPeerJoined;

  /// Returns the link of the call of two.
  final Link Function() pair;
  int legId = randomId();

  /// Null in a call of two.
  Roster? roster;
  CallRoom? room;
  bool canAdd = false;

  /// Whether the leg has taken over the call from another one.
  bool hasJoined = false;

  /// Whether the apps of both sides are joinable.
  bool isOpen = false;

  /// The last PeerLeg of the other side's device.
  Json peerSwitches = const Json({});

  /// Null until the call is answered.
  QualityMeter? quality;
  int? _maxTalkMs;
  String? _ticket;

  /// The legs of the other side that views have listed, by device.
  final exchanges = <String, Exchange>{};

  /// The id of the invitation. It is empty until the node knows that this device has the invitation.
  String id = '';
  int? answeredAt;
  LegEnd? end;
  int endedAt = 0;

  /// Whether the node needs no more reports.
  bool settled = false;

  /// Whether the leg must be sent again, because the node lacks its current state.
  bool changed = false;

  /// Whether the last Login has the leg, and no Welcome has come since.
  bool inLogin = false;

  /// The other side's device. For a caller it is not set until the call is answered.
  String? _peerDevice;
  var _peerUnsupported = false;
  var _busy = false;

  /// An end that arrived while the invitation was still live. It is the app's hang-up, or the end that a view has
  /// reported.
  LegEnd? _earlyEnd;

  /// After this device hangs up, it waits for the node's view until this time.
  int? _waitUntil;

  /// The last node to which the leg was sent.
  Welcome? _node;

  /// The time since which the leg cannot be sent to a node, and for how long the device has slept meanwhile.
  ({int since, int slept})? _away;

  int? get _graceMs => _node?.callGrace;

  /// When the call reaches its time limit.
  int? get endsAt => switch ((answeredAt, _maxTalkMs)) {
    (final start?, final limit?) => start + limit,
    _ => null,
  };

  /// Whether the leg is answered, has no end, and was sent to a node before.
  bool get goesOn => answeredAt != null && end == null && _node != null;

  bool get peerHeld => roster?.allHold ?? peerSwitches.flag('hold');

  /// The users whose media the app has reported as connected.
  Iterable<String> get _heard => roster?.heard ?? [if (media.state == CallMedia.connected) record.peer];

  Side get side => record.machine.side;

  Exchange? get peerExchange => exchanges[_peerDevice];

  /// The callee's device whose accept this caller has confirmed.
  String? get confirmedDevice => switch (record) {
    Outgoing(:final machine) => machine.confirmed,
    Incoming() => null,
  };

  bool get takesEarlyOffer => side == Side.callee && answeredAt == null && end == null;

  Iterable<Exchange?> get _talking => roster?.links.map((link) => link.exchange) ?? [peerExchange];

  /// The end, once it may be shown to the app.
  LegEnd? get finalEnd => _waitUntil == null ? end : null;

  int talkMs(int now) => end?.talkMs ?? max(now - (answeredAt ?? now), 0);

  /// Whether the node has to acknowledge a message or the end of an answered call.
  bool awaitsNode(int now) => end == null
      ? _talking.any((exchange) => exchange?.repeatAt != null)
      : answeredAt != null && !settled && now < endedAt + (_graceMs ?? 0);

  PeerState? get peerState => switch (peerExchange) {
    _ when roster != null => roster?.peerState,
    Exchange(:final connected) => connected ? PeerState.connected : PeerState.reconnecting,
    null => _peerUnsupported ? PeerState.unsupported : null,
  };

  /// Starts the leg with the view in which the node has given it the call.
  void takeSeat(Json view, Welcome? node, int now) {
    if (record.roster case final json?) _applyRoster(json, now);
    hasJoined = true;
    id = record.id;
    legId = view.integer('legId');
    answeredAt = now - (view.object('joined')?.integer('talkMs') ?? 0);
    if (view.object('joined') case final joined?) media.inherit(joined);
    _busy = !callWaiting;
    _node = node;
    applyView(view, now);
  }

  /// Applies the state of the invitation.
  void followInvitation(int now) {
    if (answeredAt != null || end != null) return;
    if (record.roster case final json? when roster == null) _applyRoster(json, now);
    if (!record.isExpected && id != record.id) {
      id = record.id;
      changed = true;
    }
    final outcome = record.outcome;
    final asksToAccept = side == Side.callee && record.state == InvitationState.accepting;
    if ((asksToAccept || outcome is Accepted) && !_busy && !callWaiting) _busy = changed = true;
    if (outcome is Accepted) {
      answeredAt = now;
      changed = true;
      if (record case Outgoing(:final machine)) _peerDevice = machine.confirmed;
      exchanges.removeWhere((device, _) => device != _peerDevice);
      if (roster case final group? when group.id.isEmpty) _seatPeer(group, Link());
      if (_waitUntil != null) _waitUntil = now + hangUpWaitMs;
      if (_earlyEnd case final end?) _setEnd(end, now);
    } else if (outcome != null) {
      endUnanswered(now);
    }
  }

  void endUnanswered(int now) {
    _waitUntil = null;
    _setEnd(_ownEnd(CallEndReason.notAccepted, now), now);
  }

  /// Makes the other user of the invitation the first member.
  void _seatPeer(Roster group, Link link) {
    link.exchange = peerExchange;
    group.seats[record.peer] = link.seat = Seat(record.asMember(MemberState.connected), peerSwitches)
      ..link = link
      ..leads = side == Side.callee
      ..heard = media.state == CallMedia.connected
      ..known = true;
  }

  void _applyRoster(Json json, int now, {bool samePaths = false}) {
    final group = roster ?? Roster();
    if (roster == null) answeredAt == null ? pair().outbox.giveUp() : _seatPeer(group, pair());
    roster = group..apply(json, samePaths: samePaths);
    if (media.state == CallMedia.connected && !group.hearsAnybody) {
      media.report(now, connected: false);
      changed |= answeredAt != null;
    }
  }

  void reportMedia(String user, int now, {required bool connected}) {
    final group = roster;
    if (group == null || group.seats.isEmpty) {
      if (user == record.peer) media.report(now, connected: connected);
    } else if (group.seats[user] case final seat? when seat.member.isInCall) {
      changed |= seat.heard != connected && answeredAt != null;
      seat.heard = connected;
      media.report(now, connected: group.hearsAnybody);
    }
  }

  void reportStats(String user, MediaStats stats) {
    final sender = roster?.seats[user]?.member ?? withSwitches(record.asMember(MemberState.connected), peerSwitches);
    if (_heard.contains(user)) quality?.add(user, stats, paused: media.held || sender.held || sender.muted);
  }

  /// Brings the quality of an answered leg up to date. The node learns each change of its reason.
  void followQuality(int now) {
    if (answeredAt == null || end != null) return;
    final meter = quality ??= QualityMeter(now);
    final before = meter.reason;
    meter.update(_heard, media.microphone, media.silence, now);
    changed |= meter.reason != before;
  }

  /// The app hangs up. If the invitation has not ended, the caller of this method also cancels or refuses it.
  void hangUp(String text, int now) {
    if (end != null || _earlyEnd != null) return;
    _waitUntil = now + hangUpWaitMs;
    _endAfterInvitation(_ownEnd(CallEndReason.hungUp, now, text), now);
  }

  void applyView(Json view, int now) {
    if (view.integer('legId') != legId || settled) return;
    _peerUnsupported = view.flag('unsupported');
    final json = view.object('end');
    final samePaths = view.flag('samePaths');
    if (view.object('roster') case final next? when json == null && end == null) {
      _applyRoster(next, now, samePaths: samePaths);
    }
    if (roster == null) _applyPeers(view.objects('peers'), samePaths: samePaths);
    if (json == null) {
      canAdd = view.flag('canAdd');
      if (view.object('room') case final next?) room = CallRoom(next.string('url'), next.string('token'));
      _ticket = view.optionalString('ticket') ?? _ticket;
      isOpen = view.flag('joinable');
      _maxTalkMs = view.optionalInteger('maxTalkMs');
      return;
    }
    final talkMs = json.integer('talkMs');
    if (end case final own? when _waitUntil != null) {
      end = (
        reason: own.reason,
        by: own.by,
        text: own.text,
        talkMs: talkMs,
        moved: false,
        timeLimit: false,
        nobodyCame: false,
        noMedia: false,
      );
    }
    _waitUntil = null;
    settled = view.flag('settled');
    final reason = CallEndReason(json.enumeration('reason') ?? 'UNSPECIFIED');
    _endAfterInvitation((
      reason: reason,
      by: json.string('by'),
      text: json.string('text'),
      talkMs: talkMs,
      moved: json.flag('moved'),
      timeLimit: json.flag('timeLimit'),
      nobodyCame: json.flag('nobodyCame'),
      noMedia: json.flag('noMedia'),
    ), now);
  }

  void _applyPeers(Iterable<Json> peers, {required bool samePaths}) {
    final listed = {for (final peer in peers) peer.integer('legId')};
    for (final exchange in exchanges.values) {
      if (!listed.contains(exchange.legId)) exchange.followView(connected: false);
    }
    for (final peer in peers) {
      _notePeer(peer, samePaths: samePaths);
    }
  }

  void _notePeer(Json peer, {required bool samePaths}) {
    final (device, peerLegId) = (peer.string('device'), peer.integer('legId'));
    if (peer.flag('joined') && answeredAt != null && end == null && peerExchange?.legId != peerLegId) {
      if (exchanges.isNotEmpty) onPeerJoined();
      exchanges.clear();
      _peerDevice = device;
    }
    if (side == Side.callee || hasJoined) _peerDevice ??= device;
    if (device == _peerDevice) peerSwitches = peer;
    if (_peerDevice != null && device != _peerDevice) return;
    final known = exchanges[device];
    if (known == null && exchanges.length >= _maxExchanges) return;
    // If the other app is restarted while the call rings, it has a new leg, which needs all messages again.
    final exchange = exchanges[device] = known != null && known.legId == peerLegId ? known : Exchange(peerLegId);
    exchange.followView(connected: peer.flag('connected'), samePaths: samePaths);
  }

  /// The leg cannot be sent, because there is no connection.
  void markAway(int since, {int sleptMs = 0}) {
    if (_node != null) _away = (since: _away?.since ?? since, slept: (_away?.slept ?? 0) + sleptMs);
  }

  /// When a leg that cannot be sent ends as lost, and until when it has had a node or media by then.
  ({int at, int contact})? get _loss {
    final (away, grace, longest) = (_away, _graceMs ?? 0, _node?.maxAbsence ?? 0);
    if (away == null) return null;
    if (!media.hasConnected) return (at: away.since + 2 * grace - away.slept, contact: away.since);
    final latest = away.since + longest - away.slept;
    final contact = max(away.since, media.state == CallMedia.connected ? latest : media.since);
    return (at: min(contact + grace, latest), contact: contact);
  }

  /// Ends the leg because the session has ended. The invitations have already ended, and the node tells the other side.
  void endSession(int now) {
    settled = true;
    _waitUntil = null;
    if (end == null) _setEnd(_ownEnd(CallEndReason.loggedOut, min(_loss?.contact ?? now, now)), now);
  }

  /// Applies the time limits that have passed, and returns the next deadline.
  int? advance(int now) {
    if (end == null) {
      final next = _advanceCall(now);
      if (end == null) return next;
    }
    // The record of the call needs this end, even after a long outage.
    final forgetAt = endedAt + max<int>(_lingerMs, _ticket == null ? 0 : _node?.maxAbsence ?? 0);
    if (now >= (_waitUntil ?? now)) _waitUntil = null;
    if (now >= forgetAt) settled = true;
    return _waitUntil ?? (settled ? null : forgetAt);
  }

  int? _advanceCall(int now) {
    final (start, limit, loss) = (answeredAt, _maxTalkMs, _loss);
    if (start == null) return null;
    final timeIsUpAt = limit == null ? null : start + limit + hangUpWaitMs;
    if (timeIsUpAt != null && timeIsUpAt <= min(now, loss?.at ?? now)) {
      _setEnd((
        reason: CallEndReason.hungUp,
        by: '',
        text: '',
        talkMs: limit ?? 0,
        moved: false,
        timeLimit: true,
        nobodyCame: false,
        noMedia: false,
      ), now);
    } else if (loss != null && loss.at <= now) {
      _setEnd(_ownEnd(CallEndReason.lost, loss.contact), now);
    }
    final deadlines = [?timeIsUpAt, ?loss?.at, ?media.advance(now, start)];
    return deadlines.isEmpty ? null : deadlines.reduce(min);
  }

  /// Ends an answered leg, because a Logout alone would make its seat wait for a new leg.
  void logOut(int now) {
    if (answeredAt != null && end == null) _setEnd(_ownEnd(CallEndReason.loggedOut, now), now);
  }

  /// Returns the Leg frame that must be sent to [node] now, if any. [seat] has the fields of a joinable leg.
  Frame? takeFrame(Welcome node, Frame seat, int now) {
    if (!changed || id.isEmpty || settled) return null;
    changed = false;
    noteSent(node);
    return frame(seat, now);
  }

  /// Notes that [node] has the leg.
  void noteSent(Welcome node) {
    _node = node;
    _away = null;
  }

  Frame frame(Frame seat, int now) => {
    'invitationId': id,
    'legId': legId,
    'side': side.wireName,
    'peer': record.peer,
    'peerDevice': _peerDevice,
    'peerSeen': peerExchange != null,
    'answered': answeredAt != null,
    'busy': _busy,
    'takesEarlyOffer': takesEarlyOffer,
    'group': roster?.fields,
    'talkMs': talkMs(now),
    if (answeredAt case final start?) ...{
      'keepsTicket': true,
      'ticket': _ticket,
      'quality': quality?.fields(end == null ? now : endedAt),
      ...media.fields(start),
      ...seat,
    },
    if (end case LegEnd(:final reason, :final by, :final text, :final talkMs, :final timeLimit))
      'end': {
        'reason': 'CALL_END_REASON_${reason.name}',
        'by': by,
        'text': text,
        'talkMs': talkMs,
        'timeLimit': timeLimit,
      },
  };

  LegEnd _ownEnd(CallEndReason reason, int until, [String text = '']) => (
    reason: reason,
    by: side.wireName,
    text: text,
    talkMs: talkMs(until),
    moved: false,
    timeLimit: false,
    nobodyCame: false,
    noMedia: false,
  );

  /// A leg ends only after its invitation, so that both sides agree on whether the call was answered.
  void _endAfterInvitation(LegEnd next, int now) {
    if (answeredAt == null) {
      _earlyEnd ??= next;
    } else if (end == null) {
      _setEnd(next, now);
    }
  }

  void _setEnd(LegEnd next, int now) {
    end = next;
    endedAt = now;
    changed = true;
    settled |= _graceMs == null; // No node knows the leg.
    if (settled) _waitUntil = null;
  }
}
