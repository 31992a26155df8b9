import 'dart:async';
import 'dart:math';

import '../events.dart';
import '../exception.dart';
import '../invitation.dart';
import '../members.dart';
import '../outcome.dart';
import '../wire/checks.dart';
import '../wire/ids.dart';
import '../wire/json.dart';
import '../wire/view.dart';
import 'group.dart';
import 'invitations.dart';
import 'machine.dart';

/// The longest time limit of a state, in milliseconds.
const maxTimerMs = 600000;

/// Returns the outcome of an invitation that has ended in [stage].
Outcome outcomeOf(Stage stage, ErrorCode? code, Reason? reason, String response, [RingfleetException? error]) =>
    switch (stage) {
      Stage.accepted => Accepted(response),
      Stage.refused => Refused(response, reason: reason),
      Stage.canceled => Canceled(reason: reason),
      _ => Failed(code ?? ErrorCode.expire, reason: reason, error: error),
    };

/// All that a client keeps about one invitation. The app sees it through the interfaces of [Invitation].
sealed class InvitationRecord {
  InvitationRecord(this.owner, {required this.peer, required this.content, required this.channelId})
    : beganAt = owner.now;

  final Invitations owner;
  final String peer;
  final String channelId;
  final int beganAt;
  String content;
  String peerName = '';
  String peerPicture = '';
  bool video = false;
  Outcome? outcome;
  int? endedAt;

  /// The members of the group call into which the invitation leads.
  Json? roster;

  /// Whether the media of the call must go through TURN.
  bool relayOnly = false;

  /// When the current stage ends by itself.
  int? deadline;

  /// When a node that had lost the invitation asked for it.
  int? retoldAt;

  /// The length of a suspected sleep of the device. It is kept until the client knows whether the device has really
  /// slept.
  int slept = 0;

  /// Called after each step, also after a step that the app does not see.
  void Function()? onStep;

  final _changes = Events<InvitationState>();
  final _ended = Completer<Outcome>();
  Object? _published;

  Machine get machine;
  Invitation get invitation;

  /// Whether only a push has announced the invitation. Nothing about it is sent on the connection then.
  bool get isExpected => false;
  bool get calleeOffline => false;

  /// Whether [relayOnly] is final, because the node has described the invitation or because it has ended.
  bool get isDescribed => outcome != null || _hasView;
  bool get _hasView => id.isNotEmpty && !isExpected;

  /// Whether the other side's outcome may depend on the report about this invitation.
  bool get isDecisive;

  String get id => machine.id;
  String get callUuid => callUuidOf(id);
  Stream<InvitationState> get changes => _changes.stream;
  Future<Outcome> get ended => _ended.future;

  InvitationState get state => switch (outcome) {
    Accepted() => InvitationState.accepted,
    Refused() => InvitationState.refused,
    Canceled() => InvitationState.canceled,
    Failed() => InvitationState.failed,
    null when machine.ending => InvitationState.ending,
    null when isDecisive => InvitationState.accepting,
    null => machine.stage == Stage.ringing ? InvitationState.ringing : InvitationState.sending,
  };

  Duration? get remaining => switch (deadline) {
    final time? when outcome == null => Duration(milliseconds: max(time - owner.now, 0)),
    _ => null,
  };

  /// The remaining time for a report. It is at least 1, because 0 would mean "unknown".
  int? get reportedMs => remaining?.inMilliseconds.clamp(1, maxTimerMs);

  Frame? get fullReport => isExpected ? null : machine.fullReport(reportedMs, machine.response);

  /// Takes what a view says about the call and the other user. A view that lacks a field does not clear it.
  void describe(View view) {
    if (view.peerName.isNotEmpty) peerName = view.peerName;
    if (view.peerPicture.isNotEmpty) peerPicture = view.peerPicture;
    video |= view.video;
    relayOnly |= view.relayOnly;
    roster ??= view.roster;
  }

  Member asMember(MemberState state) => Member(peer, state, name: peerName, picture: peerPicture);

  /// Moves the deadlines earlier by the length of the sleep, because the monotonic clock was stopped meanwhile.
  void countSleep() {
    if (deadline case final time?) deadline = time - slept;
    if (endedAt case final time?) endedAt = time - slept;
    slept = 0;
  }

  /// Takes the outcome from the machine, which has ended.
  void finish([RingfleetException? error]) {
    final Machine(:stage, :code, :reason, :response) = machine;
    endedAt = owner.now;
    outcome = outcomeOf(stage, code, reason, response, error);
  }

  /// Tells the listeners if a property has changed, and returns whether one has.
  bool publish() {
    final properties = (state, id, content, calleeOffline, peerName, peerPicture, video);
    if (properties == _published || _ended.isCompleted) return false;
    _published = properties;
    _changes.add(state);
    if (outcome case final outcome?) {
      _changes.close();
      _ended.complete(outcome);
    }
    return true;
  }
}

/// The options of an invitation. The constructor throws if a node would reject them.
final class Terms {
  Terms(this.content, this.channelId, this.expire, this.noResponse, {required this.video, this.opensCall = false}) {
    checkText('content', content, maxTextBytes);
    checkText('channelId', channelId, maxChannelBytes);
    checkTimer('expire', expire);
    checkTimer('noResponse', noResponse);
  }

  final String content;
  final String channelId;
  final Duration? expire;
  final Duration? noResponse;
  final bool video;
  final bool opensCall;

  Frame? get timers => expire == null && noResponse == null
      ? null
      : {'expireMs': expire?.inMilliseconds, 'noResponseMs': noResponse?.inMilliseconds};
}

typedef AddressHandler = void Function(Outgoing dialed, Address address);

final class Outgoing extends InvitationRecord implements OutgoingInvitation {
  Outgoing(super.owner, String callee, this._terms, {required this.sendUntil, this.group, this.onAddress})
    : super(peer: callee, content: _terms.content, channelId: _terms.channelId) {
    video = _terms.video;
  }

  final Terms _terms;
  final Group? group;

  @override
  final CallerMachine machine = CallerMachine();

  @override
  final String key = randomKey();

  /// Called before the invitation fails because its callee is an address.
  final AddressHandler? onAddress;

  /// When the Send is given up.
  int sendUntil;

  /// Whether the device has slept past [sendUntil].
  bool overdue = false;

  /// Whether the invitation is canceled because another one is accepted in its place.
  bool superseded = false;

  /// The field `callee_offline` of the newest view.
  bool sawOffline = false;

  @override
  Invitation get invitation => this;

  @override
  bool get isDecisive => machine.confirmed != null;

  @override
  bool get calleeOffline => sawOffline && state == InvitationState.sending;

  bool get opensCall => _terms.opensCall;

  /// Whether the invitation never merges with one that crosses it.
  bool get isSeparate => opensCall || (group?.isOpen ?? false);

  /// Whether the Send must not go out, because the Login of this connection has not announced groups.
  bool get isUnsupported => opensCall && owner.session.welcome?.hasGroups == false;

  Frame get sendFields => {
    'key': group?.address?.keys[peer] ?? key,
    'callee': peer,
    'content': content,
    'channelId': channelId,
    'video': video,
    'group': group?.id,
    'conference': isSeparate && !opensCall,
    'open': opensCall,
    'followsAddress': onAddress != null,
    'grant': group?.address?.grant,
    'timers': _terms.timers,
  };

  /// If a repeated Send has no state, the node restarts its timer. To prevent that, an overdue Send states that its
  /// time has run out.
  Frame get resumed => overdue && machine.stage == Stage.idle
      ? {'state': Side.caller.stageName(Stage.sent), 'remainingMs': 1}
      : machine.resumed(reportedMs);

  @override
  void countSleep() {
    sendUntil -= slept;
    super.countSleep();
  }

  @override
  Future<Outcome> cancel() {
    owner.cancel(this);
    return ended;
  }

  /// Cancels with the reason ANSWERED_ELSEWHERE, so that the callee has no missed call.
  Future<Outcome> supersede() {
    superseded = true;
    return cancel();
  }
}

final class Incoming extends InvitationRecord implements IncomingInvitation {
  Incoming(super.owner, {required super.peer, required super.content, required super.channelId});

  @override
  final CalleeMachine machine = CalleeMachine();

  /// Refuses by the link of the push. It is set while the invitation [isExpected].
  void Function()? declineByLink;

  /// Called when the user accepts while the invitation [isExpected].
  void Function()? onEarlyAccept;

  /// Whether the invitation never merges with a call of this device.
  bool isSeparate = false;

  /// How many users the call has besides the caller and this user, according to the push or the offer.
  int others = 0;

  /// The name or the id of the user who waits in a transfer, according to the push.
  String waiting = '';

  /// Whether the client has refused the invitation because the user is in a call.
  bool refusedAsBusy = false;

  final _interrupts = Completer<void>();

  /// Whether the invitation rings even during a call.
  bool get interrupts => _interrupts.isCompleted;

  /// Completes when [interrupts] becomes true.
  Future<void> get whenInterrupting => _interrupts.future;

  void markInterrupting() {
    if (!interrupts) _interrupts.complete();
  }

  @override
  void describe(View view) {
    super.describe(view);
    isSeparate |= view.separate || roster != null;
    if (view.roster case final roster?) {
      final present = roster.objects('members').where((member) => member.enumeration('state') != 'LEFT');
      others = present.where((member) => member.string('user') != peer).length;
    }
    if (view.interrupts) markInterrupting();
  }

  @override
  Invitation get invitation => this;

  @override
  String get key => id;

  @override
  bool get isExpected => declineByLink != null;

  @override
  bool get isDecisive => machine.stage == Stage.accepting || machine.stage == Stage.accepted;

  bool get isRinging => state == InvitationState.ringing;

  TurnedAway get summary => (id: id, peer: peer, content: content, channelId: channelId);

  @override
  Future<Outcome> accept([String response = '']) async {
    checkText('response', response, maxTextBytes);
    owner.reply(this, response, accept: true);
    return ended;
  }

  @override
  Future<Outcome> refuse([String response = '']) {
    owner.reply(this, repairText(response, maxTextBytes), accept: false);
    return ended;
  }
}
