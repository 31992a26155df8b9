import 'dart:async';
import 'dart:math';

import '../call.dart';
import '../exception.dart';
import '../invitation.dart';
import '../invitations/crossing.dart';
import '../invitations/invitations.dart';
import '../invitations/record.dart';
import '../session/part.dart';
import '../session/queries.dart';
import '../session/session.dart';
import '../wire/json.dart';
import '../wire/welcome.dart';
import 'leg.dart';
import 'limits.dart';
import 'live_call.dart';
import 'login_legs.dart';

/// All calls of one client, and the rules between them (docs/clients/protocol-calls.md, "Several calls on one device").
final class Phone extends SessionPart {
  Phone(
    this._invitations,
    this.queries,
    this.limits, {
    required this.callWaiting,
    required this.wantsJoins,
    required this.wantsGroups,
    required this.onChange,
    required this.onTurnedAway,
  }) : session = _invitations.session;

  /// How long an offer that arrives during a call waits before it is declined. The node refuses invitations to a busy
  /// user without offering them, so an offer suggests that the call is already over. The device may not know that yet,
  /// because after a reconnect it gets offers before it learns that the call has ended.
  static const _declineAfterMs = 2000;

  final Invitations _invitations;
  final Session session;
  final Queries queries;
  final MessageLimits limits;
  final bool callWaiting;

  /// The app's options. They are null if the app has not set them.
  final bool? wantsJoins;
  final bool? wantsGroups;
  final void Function() onChange;
  final void Function(TurnedAway call) onTurnedAway;

  /// The calls that have not ended, or whose legs are still reported.
  final _all = <LiveCall>{};
  final _owners = Expando<LiveCall>();

  /// The app's media connects each member, and connects again after a join.
  var _handlesGroups = false;

  /// Whether the last Login has said that the app knows groups.
  var _announcedGroups = false;

  /// The hang-ups that a new invitation waits for.
  final _hangUps = <Future<void>>{};

  /// The length of a suspected sleep of the device. It is kept until the client knows whether the device has really
  /// slept.
  var _slept = 0;

  /// False while the system's call screen has not given the device's audio to the app.
  bool isAudioReady = true;

  late final _crossing = Crossing(
    _invitations,
    mayJoin: owns,
    onJoining: (own, decided) => _owners[own]?.holdUntil(decided),
    join: (offer, own) async {
      if (!owns(offer)) return _owners[own]?.join(offer);
      // A push has made the offer a call of its own.
      if (_owners[own]?.state != CallState.ending) _acceptDialled(offer, video: own.video);
    },
  );

  Iterable<LiveCall> get calls => _all.where((call) => call.end == null);

  Iterable<LiveCall> get _engaged => calls.where((call) => _isEngaged(call.state));

  Iterable<Incoming> get _ringing => _invitations.live.whereType<Incoming>().where((offer) => offer.isRinging);

  /// A future that a new invitation must wait for, or null. The wait is needed after a hang-up, because the callee may
  /// still count as busy with this device.
  Future<void>? get hangingUp => _hangUps.isEmpty ? null : Future.wait(_hangUps);

  static bool _isEngaged(CallState state) => state == CallState.accepting || state == CallState.active;

  bool owns(InvitationRecord record) => _owners[record] != null;

  void own(List<InvitationRecord> records, LiveCall call) {
    for (final record in records) {
      _owners[record] = call;
    }
  }

  /// An offer has arrived. Returns a future if the offer must not be shown before that has completed.
  Future<void>? arrived(Incoming offer) {
    if (callWaiting || _engaged.isEmpty) return offer.isExpected ? null : _crossing.arrived(offer);
    if (offer.interrupts) return null;
    final mayRing = Future.any([Future.wait(_engaged.map((call) => call.ended)), offer.whenInterrupting]);
    return session.scheduler.atMost(_declineAfterMs, mayRing).then((_) {
      if (_engaged.isNotEmpty && offer.isRinging) _decline(offer);
    });
  }

  /// A push may be late, so only its offer is a reason to give up a call that it crosses.
  void offered(Incoming offer) => unawaited(_crossing.arrived(offer));

  /// Returns the call of an incoming invitation, and makes it if there is none.
  LiveCall callOf(Incoming offer) => _owners[offer] ?? _add([offer]);

  /// Returns the call with these users. [invite] sends its invitations, unless such a call already exists.
  Call call(Set<String> users, List<Outgoing> Function() invite, {required bool video, bool open = false}) {
    bool isFromUsers(Incoming offer) => users.contains(offer.peer) && !offer.isSeparate && !open;
    bool isSame(LiveCall call) => switch (call.record) {
      final Incoming offer => isFromUsers(offer) && !offer.isRinging,
      Outgoing() when call.dialedAddress != null => !open && users.singleOrNull == call.dialedAddress,
      Outgoing(:final opensCall) =>
        opensCall == open &&
            call.invitations.length == users.length &&
            users.containsAll(call.invitations.map((member) => member.peer)),
    };
    final unanswered = calls.where((call) => call.outcome == null && call.state != CallState.ending);
    if (unanswered.where(isSame).firstOrNull case final call?) return call;
    final offer = _ringing.where(isFromUsers).firstOrNull;
    if (offer == null) return _add(invite());
    _acceptDialled(offer, video: video);
    return callOf(offer);
  }

  /// Continues the call of an invitation to an address with the invitations that [invite] sends to its [users]. If one
  /// of them is calling this device, that call is accepted instead.
  void redirect(Outgoing dialed, Set<String> users, List<Outgoing> Function() invite) {
    final call = _owners[dialed];
    if (call == null) return;
    final offer = _ringing.where((offer) => users.contains(offer.peer) && !offer.isSeparate).firstOrNull;
    if (offer == null) return call.redirect(invite());
    unawaited(call.hangUp());
    _acceptDialled(offer, video: call.video);
  }

  /// Accepts an offer because the user has dialled its caller.
  void _acceptDialled(Incoming offer, {required bool video}) {
    if (!offer.isRinging) return;
    callOf(offer).isAudioOnly = !video;
    unawaited(offer.accept());
  }

  /// The app's view of a call has changed.
  void callChanged(LiveCall call, CallState before) {
    onChange();
    if (call.state == CallState.ending && _isEngaged(before)) {
      final wait = session.scheduler.atMost(hangUpWaitMs, call.ended);
      _hangUps.add(wait);
      wait.whenComplete(() => _hangUps.remove(wait));
    }
    if (_isEngaged(call.state) && !_isEngaged(before) && !callWaiting) _endAllExcept(call);
  }

  void _endAllExcept(LiveCall kept) {
    for (final call in calls.toList()) {
      if (call == kept || (call.record is Incoming && !_isEngaged(call.state))) continue;
      // The accept of a pushed call was not sent yet, and the user has not declined that call.
      if (call.record case final Incoming offer when offer.isExpected) offer.refusedAsBusy = true;
      unawaited(call.hangUp());
    }
    _ringing.toList().forEach(_decline);
  }

  void updated(LiveCall call) {
    if (call.isDone) _all.remove(call);
    if (call.awaitsNode && session.welcome != null && !session.liveness.knowsActivity) session.changed();
  }

  LiveCall _add(List<InvitationRecord> records) {
    final call = LiveCall(this, records);
    _all.add(call);
    return call..update();
  }

  /// Adds the call that the node has given to a new leg with [view].
  LiveCall addJoined(InvitationRecord record, Json view) {
    final call = LiveCall(this, [record])..leg.takeSeat(view, session.welcome, session.scheduler.now);
    _all
      ..removeWhere((earlier) => earlier.id == call.id && earlier.end != null)
      ..add(call);
    return call..update();
  }

  void _decline(Incoming offer) {
    if (!offer.isRinging || offer.interrupts) return;
    offer.refusedAsBusy = true;
    unawaited(offer.refuse());
    if (!owns(offer)) onTurnedAway(offer.summary);
  }

  void _changeLegs(void Function(Leg leg) change) {
    for (final call in [..._all]) {
      call.changeLegs(change);
    }
  }

  @override
  bool get isActive => _all.any((call) => call.awaitsNode);

  bool get groups => wantsGroups ?? (_handlesGroups && wantsJoins != false);
  bool get joinable => groups || (wantsJoins ?? _handlesGroups);

  /// Turns on the options that the app has not set.
  void handleGroups() {
    _handlesGroups = true;
    session.changed();
  }

  @override
  int? get graceMs => _engaged.isEmpty ? null : session.limits.callGrace;

  @override
  bool get hasMedia => _engaged.any((call) => call.leg.media.hasConnected);

  @override
  Frame loginFields({required bool resume, required int room}) => {
    'groups': _announcedGroups = groups,
    'obeysRelayOnly': true,
    'inCall': _engaged.isNotEmpty,
    if (resume) ...loginLegs(_all, room),
  };

  @override
  bool get needsNewLogin => groups && !_announcedGroups;

  @override
  void loggingOut() {
    for (final call in _all) {
      call.flushAcks();
    }
    if (session.welcome == null) return;
    if (joinable) return _changeLegs((leg) => leg.logOut(session.scheduler.now));
    // No hang-up will bring the summary of the media.
    _changeLegs((leg) => leg.changed |= leg.media.hasConnected);
  }

  @override
  bool get needsConnection => _all.isNotEmpty;

  @override
  void receive(Json frame) {
    final json = frame.object('leg') ?? frame.object('callMessage') ?? frame.object('messageError');
    final id = json?.optionalString('invitationId');
    if (json == null || id == null) return;
    for (final call in [..._all]) {
      final leg = call.legOf(id);
      if (leg == null) continue;
      if (frame.has('callMessage')) return call.receiveMessage(leg, json);
      if (frame.has('leg')) leg.applyView(json, session.scheduler.now);
      // The exchange repeats a message that was rejected, but NOT_FOUND may also mean that the node lacks the leg.
      if (json.error?.code == ErrorCode.notFound) leg.changed = true;
      return call.update();
    }
  }

  @override
  void welcomed(Welcome welcome, {required bool first}) => _changeLegs((leg) => welcomeLeg(leg, welcome));

  @override
  void tick() => _changeLegs((_) {});

  @override
  void maybeSlept(int ms) => _slept += ms;

  @override
  void stayedConnected() => _slept = 0;

  @override
  void disconnected() {
    // The connection was lost earlier than now if the system had paused the app.
    final since = min(session.scheduler.now, session.liveness.noticedBy);
    final sleptMs = _slept;
    _slept = 0;
    _changeLegs((leg) => leg.markAway(since, sleptMs: sleptMs));
  }

  @override
  void ended(RingfleetException error, {required bool loggedOut}) => _changeLegs((leg) {
    if (!leg.record.isExpected) leg.endSession(session.scheduler.now);
  });
}
