import 'dart:async';

import '../call.dart';
import '../events.dart';
import '../invitation.dart';
import '../invitations/record.dart';
import '../outcome.dart';
import '../platform/clock.dart';
import '../session/session.dart';
import '../wire/checks.dart';
import '../wire/json.dart';
import '../wire/view.dart';
import 'early_offers.dart';
import 'exchange.dart';
import 'ice_cache.dart';
import 'leg.dart';
import 'limits.dart';
import 'media.dart';
import 'membership.dart';
import 'phone.dart';
import 'roster.dart';

/// One call on this device. It connects the call's invitations, legs and messages to the session and to the app.
final class LiveCall implements Call {
  /// Makes a call of one incoming invitation, or of the outgoing invitations to a user or a team. Call [update] next.
  LiveCall(this._phone, List<InvitationRecord> records)
    : _session = _phone.session,
      key = records.first.invitation.key,
      pair = Link(isCaller: records.first is Outgoing) {
    _use(records);
  }

  static const _maxEndTextBytes = 256;

  final Phone _phone;
  final Session _session;
  late final membership = Membership(this, _phone);
  final peerJoined = Events<void>();

  /// An event after each step until the call has an outcome, also after a step that the app does not see.
  final stepped = Events<void>();
  late final ice = IceCache(_session, _phone.queries, described);
  final _media = Media();
  final _inbox = Inbox();
  final _earlyOffers = EarlyOffers();
  final _changes = Events<CallState>();
  final _peerChanges = Events<PeerState>();
  final _answered = Completer<Outcome>();
  final _ended = Completer<CallEnd>();
  final _described = Completer<void>();

  /// What the user has dialed, once the node has said that it is an address.
  String? dialedAddress;

  /// The link of the call of two. When the call becomes a group, it continues as the link to that member.
  Link pair;

  /// The legs that decide the outcome.
  late List<Leg> _legs;

  /// The leg of the user who has accepted. Until a user accepts, it is the first leg.
  late Leg _main;

  /// The legs that are not settled. After this call has joined a crossing call, that includes the legs of its canceled
  /// invitations.
  final _open = <Leg>{};

  /// While this is positive the call does not end with its invitations, because it may join another call.
  var _holds = 0;
  var _hungUp = false;
  Object? _published;

  /// Whether this side has dialled without video, and its call has merged with a call of the other user.
  bool isAudioOnly = false;

  @override
  final String key;

  @override
  CallState state = CallState.sending;

  @override
  PeerState? peerState;

  @override
  Outcome? outcome;

  @override
  CallEnd? end;

  Leg get leg => _main;

  Frame get legFrame => _main.frame(_seatFields, _now);

  Frame get _seatFields => {
    if (_phone.joinable) ...{'joinable': true, 'video': video, 'channelId': channelId},
  };

  /// The [dialedAddress], while the app sees it instead of the users who ring for it.
  String? get shownAddress => record is Outgoing && _main.answeredAt == null ? dialedAddress : null;

  /// Completes when [mustUseRelay] is known. The back end decides that for each member of a team.
  Future<void> get described => _described.future;

  bool get mustUseRelay => _legs.any((leg) => leg.record.relayOnly);

  bool get isCalleeOffline {
    if (state != CallState.sending) return false;
    return _legs.every((leg) => leg.record.outcome != null || leg.record.calleeOffline);
  }

  bool get isAudioReady => _phone.isAudioReady;

  /// The links over which media can be negotiated.
  Iterable<Link> get links => _allLinks.where((link) => link == pair || link.exchange != null);

  Iterable<Link> get _allLinks => _main.roster?.links ?? [pair];

  /// The leg whose accept this caller has confirmed.
  Leg? get _confirmedLeg => _legs.where((leg) => leg.confirmedDevice != null).firstOrNull;

  /// The exchange with the device that this caller has confirmed. Null until a view has listed that device.
  Exchange? get confirmedExchange => switch (_confirmedLeg) {
    final leg? => leg.exchanges[leg.confirmedDevice],
    null => null,
  };

  /// Whether this device is the caller, and a connected device of a callee could get an early offer.
  bool get canOfferEarly {
    if (_hungUp || _confirmedLeg != null) return false;
    return _legs.any((leg) => EarlyOffers.ringing(leg).isNotEmpty);
  }

  /// The SDP that the caller's current leg has sent while the call rang.
  String? get earlyOffer => _earlyOffers.receivedFrom(_main.peerExchange);

  /// The same as [messages], with the legs that have sent them.
  Stream<Received> get received => _inbox.received;

  /// Returns the exchange with the leg at the other end of [link]. A caller has none before the answer.
  Exchange? exchangeOf(Link link) => link.seat == null ? _main.peerExchange : link.exchange;

  Clock get clock => _session.scheduler.clock;

  DateTime? get limitTime => switch (_main.endsAt) {
    final at? => clock.now.add(Duration(milliseconds: at - _now)),
    null => null,
  };

  InvitationRecord get record => _main.record;

  /// Whether the call has ended, and none of its legs has to be reported any more.
  bool get isDone => end != null && _open.isEmpty;

  bool get awaitsNode => _main.awaitsNode(_now);

  int get _now => _session.scheduler.now;

  bool get _isOnline => _session.welcome != null;

  @override
  String get id => record.id;

  @override
  String get callUuid => record.callUuid;

  @override
  String get peer => shownAddress ?? record.peer;

  @override
  String get peerName => record.peerName;

  @override
  String get peerPicture => record.peerPicture;

  @override
  bool get video => record.video && !isAudioOnly;

  @override
  String get content => record.content;

  @override
  String get channelId => record.channelId;

  @override
  CallDirection get direction => record is Outgoing ? CallDirection.outgoing : CallDirection.incoming;

  @override
  Invitation get invitation => record.invitation;

  @override
  List<Invitation> get invitations => List.unmodifiable(_legs.map((leg) => leg.record.invitation));

  @override
  Stream<CallState> get changes => _changes.stream;

  @override
  Stream<PeerState> get peerChanges => _peerChanges.stream;

  @override
  Stream<TextMessage> get messages => _inbox.stream;

  @override
  Future<Outcome> get answered => _answered.future;

  @override
  Future<CallEnd> get ended => _ended.future;

  @override
  Duration get talkTime => Duration(milliseconds: _main.talkMs(_now));

  @override
  Future<Outcome> accept([String response = '']) async {
    if (record case final Incoming incoming) await incoming.accept(response);
    return answered;
  }

  @override
  Future<bool> send(String text, {String? to}) {
    // While a team rings, its link leads to all its members.
    final onlyPeer = outcome != null || _legs.length == 1;
    final namesPeer = to == record.peer && onlyPeer;
    bool receives(Link link) => switch (link.seat) {
      final seat? => to == null ? seat.known : to == seat.member.user,
      null => to == null || namesPeer,
    };
    return sendOver([..._allLinks.where(receives)], text);
  }

  /// A receiver whose outbox is full misses the text. That is an error only if no outbox has room.
  Future<bool> sendOver(List<Link> receivers, String text) {
    final message = _phone.limits.check(text);
    if (_hungUp || end != null || receivers.isEmpty) return Future.value(false);
    Iterable<SizedText> backlog(Link link) => link.outbox.backlog(exchangeOf(link));
    final free = [...receivers.where((link) => backlog(link).hasRoomFor(message))];
    _phone.limits.admit(message, backlog(free.firstOrNull ?? receivers.first), copies: free.length);
    final receipts = Future.wait([for (final link in free) link.outbox.add(message)]);
    update();
    return receipts.then((delivered) => free.length == receivers.length && !delivered.contains(false));
  }

  /// Sends [sdp] to each device that rings, now or later. Throws if it is too long for a message.
  void offerEarly(String sdp) {
    _earlyOffers.own = _phone.limits.check(sdp);
    update();
  }

  @override
  Future<CallEnd> hangUp([String text = '']) {
    if (_hungUp || end != null) return ended;
    _hungUp = true;
    final repaired = repairText(text, _maxEndTextBytes);
    for (final leg in _legs) {
      leg.hangUp(repaired, _now);
    }
    membership.leave();
    for (final leg in membership.ringsOn ? [_main] : _legs) {
      unawaited(switch (leg.record) {
        final Outgoing outgoing => outgoing.cancel(),
        final Incoming incoming => incoming.refuse(repaired),
      });
    }
    update();
    return ended;
  }

  void holdUntil(Future<void> decided) {
    _holds++;
    decided.whenComplete(() {
      _holds--;
      update();
    });
  }

  /// Continues the call with an offer of the other user in place of its own invitations, and accepts that offer.
  void join(Incoming offer) {
    if (_hungUp || outcome != null || record is Incoming || !offer.isRinging) return;
    isAudioOnly = !video;
    _use([offer]);
    pair.outbox.keepThrough = 0;
    unawaited(offer.accept());
  }

  /// Continues the call with the team that rings for its callee, which is an address.
  void redirect(List<Outgoing> team) {
    dialedAddress = record.peer;
    _use(team);
  }

  void _use(List<InvitationRecord> records) {
    _legs = [
      for (final record in records)
        Leg(
          record..onStep = update,
          _media,
          callWaiting: _phone.callWaiting,
          onPeerJoined: _followPeer,
          pair: () => pair,
        ),
    ];
    _main = _legs.first;
    _open.addAll(_legs);
    _phone.own(records, this);
  }

  void _followPeer() {
    pair.outbox.giveUp();
    pair = Link();
    peerJoined.add(null);
  }

  void changeMedia(void Function(Media media, int now) change) {
    if (_hungUp || end != null) return;
    final before = _media.reported;
    change(_media, _now);
    _main.changed |= before != _media.reported && outcome != null;
    update();
  }

  Leg? legOf(String id) => _open.where((leg) => leg.id == id).firstOrNull;

  /// Applies [change] to each leg, and handles the consequences.
  void changeLegs(void Function(Leg leg) change) {
    _open.forEach(change);
    update();
  }

  void receiveMessage(Leg leg, Json message) {
    final peerLegId = message.integer('peerLegId');
    if (message.optionalString('earlyOffer') case final sdp? when leg.takesEarlyOffer) {
      _earlyOffers.keep(peerLegId, sdp);
      stepped.add(null);
    }
    final from = message.optionalString('peer') ?? leg.record.peer;
    final link = leg.roster == null && from == leg.record.peer ? pair : leg.roster?.seats[from]?.link;
    if (link == null) return;
    final exchange = _exchanges(leg, link).where((exchange) => exchange.legId == peerLegId).firstOrNull;
    // After the answer, other members of a team may still ring for a moment.
    if (exchange == null || (outcome == null ? leg.end != null : leg != _main)) return;
    exchange.acknowledge(link.outbox, message.integer('ack'), _now);
    if (message.optionalInteger('seq') case final seq?) {
      var isTaken = false;
      for (final (i, text) in [message.string('text'), ...message.strings('moreTexts')].indexed) {
        isTaken = leg.end == null && _inbox.offer(exchange, seq + i, text, from);
      }
      if (isTaken && message.flag('ackMayWait')) {
        exchange.delayAck(_now);
      } else {
        _sendAck(leg, link, exchange);
      }
    }
    update();
  }

  Iterable<Exchange> _exchanges(Leg leg, Link link) => link.seat == null ? leg.exchanges.values : [?link.exchange];

  /// Does what is due.
  void update() {
    [..._open].forEach(_updateLeg);
    if (outcome == null) _decideOutcome();
    final isDescribed = outcome != null || _legs.every((leg) => leg.record.isDescribed);
    if (isDescribed && !_described.isCompleted) _described.complete();
    for (final leg in outcome == null ? _legs : [_main]) {
      if (!_isOnline || leg.end != null) continue;
      for (final link in leg.roster?.links ?? [pair]) {
        for (final exchange in _exchanges(leg, link)) {
          if (_getsTexts(link, exchange)) _sendMessages(leg, link, exchange);
        }
      }
    }
    if (outcome == null) {
      _sendEarlyOffers();
      stepped.add(null);
    }
    for (final leg in _open) {
      _sendAcks(leg, onlyDue: true);
    }
    if (end == null) _publish();
    membership.update();
    _phone.updated(this);
  }

  /// From its confirm on, a caller sends texts only to the confirmed device, because they may have its addresses.
  bool _getsTexts(Link link, Exchange exchange) {
    if (outcome != null || link.seat != null) return true;
    return _confirmedLeg == null || exchange == confirmedExchange;
  }

  void _sendEarlyOffers() {
    final offer = _earlyOffers.own;
    if (offer == null || !_isOnline || !canOfferEarly) return;
    for (final leg in _legs) {
      for (final exchange in EarlyOffers.ringing(leg).where(_earlyOffers.isDueFor)) {
        if (_phone.limits.pace(offer) case final pause when pause > 0) {
          _session.scheduler.wakeIn(pause);
          return;
        }
        _earlyOffers.markSent(exchange);
        _session.send({
          'callMessage': {..._takeAck(leg, pair, exchange), 'earlyOffer': offer.text},
        });
      }
    }
  }

  /// Sends the acknowledgements of all legs without further delay.
  void flushAcks() {
    for (final leg in _open) {
      _sendAcks(leg, onlyDue: false);
    }
  }

  /// Sends the acknowledgements that wait.
  void _sendAcks(Leg leg, {required bool onlyDue}) {
    for (final link in leg.roster?.links ?? [pair]) {
      for (final exchange in _exchanges(leg, link)) {
        if (exchange.ackAt == null) continue;
        if (!onlyDue || _session.scheduler.isDue(exchange.ackAt)) _sendAck(leg, link, exchange);
      }
    }
  }

  void _updateLeg(Leg leg) {
    leg
      ..followInvitation(_now)
      ..followQuality(_now);
    if (leg.advance(_now) case final next?) _session.scheduler.wakeAt(next);
    if (leg.end != null) _sendAcks(leg, onlyDue: false);
    if (leg.inLogin && leg.changed) _session.outdateLogin();
    if (_session.welcome case final node? when leg.changed) {
      if (leg.takeFrame(node, _seatFields, _now) case final frame?) _session.send({'leg': frame});
    }
    if (leg.end != null && leg.settled) _open.remove(leg);
  }

  void _decideOutcome() {
    final taken = _legs.where((leg) => leg.answeredAt != null).firstOrNull;
    _main = taken ?? _legs.where((leg) => leg.record.state == InvitationState.accepting).firstOrNull ?? _legs.first;
    if (taken == null && (_holds > 0 || _legs.any((leg) => leg.end == null))) return;
    final deciding = taken ?? _legs.reduce((a, b) => b.endedAt > a.endedAt ? b : a);
    if (taken?.roster != null) {
      // The other invitations of an open call continue as adds.
      for (final leg in _legs.where((leg) => leg != taken && leg.end == null)) {
        _updateLeg(leg..endUnanswered(_now));
      }
    } else if (taken != null) {
      if (taken.side == Side.caller) pair.outbox.keepThrough = pair.outbox.lastSeq;
      _inbox.retain(taken.peerExchange);
    }
    _answered.complete(outcome = deciding.record.outcome);
  }

  void _sendMessages(Leg leg, Link link, Exchange exchange) {
    for (var message = exchange.next(link.outbox, _now); message != null; message = exchange.next(link.outbox, _now)) {
      if (_phone.limits.pace(message) case final pause when pause > 0) {
        _session.scheduler.wakeIn(pause);
        break;
      }
      final ackMayWait = exchange.ackMayWait(link.outbox);
      final seq = exchange.markSent(_now);
      final frame = {..._takeAck(leg, link, exchange), 'seq': seq, 'text': message.text, 'ackMayWait': ackMayWait};
      _session.sendText(frame, bytes: message.bytes);
    }
    if (exchange.repeatAt case final time?) _session.scheduler.wakeAt(time);
  }

  void _sendAck(Leg leg, Link link, Exchange exchange) => _session.send({'callMessage': _takeAck(leg, link, exchange)});

  /// Returns the fields that each CallMessage has. No acknowledgement waits after that, because they include it.
  Frame _takeAck(Leg leg, Link link, Exchange exchange) {
    exchange.ackAt = null;
    return {
      'invitationId': leg.id,
      'peerLegId': exchange.legId,
      'peer': link.seat?.member.user,
      'ack': exchange.received,
    };
  }

  /// Tells the app what has changed.
  void _publish() {
    if (_main.answeredAt != null && _main.end == null && _isOnline) {
      final next = _main.peerState;
      if (next != null && next != peerState) _peerChanges.add(peerState = next);
    }
    if ((outcome, _main.finalEnd) case (final outcome?, final legEnd?)) end = _describe(legEnd, outcome);
    if (end != null || peerState == PeerState.unsupported) {
      for (final link in _allLinks) {
        link.outbox.giveUp();
      }
    }
    final before = state;
    state = _currentState;
    final lasting = (_media.reported, _main.peerHeld, _main.isOpen, _main.endsAt);
    membership.publish();
    final group = (membership.list, _main.roster?.id, _main.canAdd, _main.room);
    final details = (lasting, group, _main.quality?.reason, _media.speaker, isAudioReady, isCalleeOffline);
    final properties = (state, peerState, _main, id, content, outcome, peerName, peerPicture, video, details);
    if (properties == _published) return;
    _published = properties;
    _changes.add(state);
    if (end case final end?) {
      for (final link in _allLinks) {
        link.outbox.clear();
      }
      membership.close();
      _inbox.close();
      _changes.close();
      _peerChanges.close();
      peerJoined.close();
      stepped.close();
      _ended.complete(end);
    }
    _phone.callChanged(this, before);
  }

  CallState get _currentState {
    if (end != null) return CallState.ended;
    if (_hungUp) return CallState.ending;
    if (outcome != null) return CallState.active;
    final states = {for (final leg in _legs) leg.record.state};
    if (states.contains(InvitationState.accepting)) return CallState.accepting;
    if (states.contains(InvitationState.ringing)) return CallState.ringing;
    if (states.contains(InvitationState.sending)) return CallState.sending;
    return _holds > 0 ? state : CallState.ending;
  }

  CallEnd _describe(LegEnd end, Outcome outcome) {
    final (caller, callee) = record is Outgoing ? (EndedBy.self, EndedBy.peer) : (EndedBy.peer, EndedBy.self);
    return switch (outcome) {
      Accepted() => CallEnd(
        end.reason,
        by: {Side.caller.wireName: caller, Side.callee.wireName: callee}[end.by] ?? EndedBy.server,
        text: end.text,
        talkTime: Duration(milliseconds: end.talkMs),
        moved: end.moved,
        timeLimit: end.timeLimit,
        nobodyCame: end.nobodyCame,
        noMedia: end.noMedia,
      ),
      Refused(:final response) => CallEnd(end.reason, by: callee, text: response),
      Canceled(reason: Reason(isElsewhere: true)) when record is Incoming => CallEnd(end.reason, by: EndedBy.server),
      Canceled() => CallEnd(end.reason, by: caller),
      Failed() => CallEnd(end.reason, by: EndedBy.server),
    };
  }

  @override
  String toString() => 'Call(${direction.name}, $peer, ${state.name})';
}
