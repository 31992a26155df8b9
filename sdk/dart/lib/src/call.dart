import 'exception.dart';
import 'invitation.dart';
import 'outcome.dart';

/// Which side of a call this device is.
enum CallDirection { outgoing, incoming }

/// The state of a call. The first three are the states of its invitation.
enum CallState {
  sending,
  ringing,
  accepting,

  /// The call was answered.
  active,

  /// This side has hung up, and waits for the node.
  ending,
  ended,
}

/// The other side of an active call.
enum PeerState {
  connected,
  reconnecting,

  /// The peer or its node knows only invitations. Messages do not arrive, and the call lasts until this side hangs up.
  unsupported,
}

/// Why a call has ended. Newer nodes may send other reasons, so a `switch` needs a default case.
extension type const CallEndReason(String name) {
  static const hungUp = CallEndReason('HUNG_UP');
  static const loggedOut = CallEndReason('LOGGED_OUT');
  static const lost = CallEndReason('LOST');
  static const limitExceeded = CallEndReason('LIMIT_EXCEEDED');

  /// [Call.outcome] has the details.
  static const notAccepted = CallEndReason('NOT_ACCEPTED');
}

/// Who has hung up, has logged out or was lost.
enum EndedBy {
  self,
  peer,

  /// The back end, or a time limit of the invitation.
  server,
}

/// How a call has ended.
final class CallEnd {
  const CallEnd(
    this.reason, {
    required this.by,
    this.text = '',
    this.talkTime = Duration.zero,
    this.moved = false,
    this.timeLimit = false,
    this.nobodyCame = false,
    this.noMedia = false,
  });

  final CallEndReason reason;
  final EndedBy by;

  /// The text that was passed to [Call.hangUp].
  final String text;

  /// The time from the answer to the end, not counting a final period in which a device was disconnected.
  final Duration talkTime;

  /// Whether the call continues on another device of this user.
  final bool moved;

  /// Whether the call has reached the time limit that the back end has set.
  final bool timeLimit;

  /// Whether the user has waited alone for somebody who rang, for example after a transfer, and nobody came.
  final bool nobodyCame;

  /// Whether the server has ended the call, because no member had media for its no-media timeout.
  final bool noMedia;

  @override
  String toString() => 'CallEnd(${reason.name} by ${by.name} after $talkTime)';
}

/// A text, and the user who has sent it.
typedef TextMessage = ({String text, String from});

/// An invitation and what follows it: messages, a hang-up, and being busy meanwhile.
///
/// If two users call each other at the same time, both keep their call. On one side [direction], [id], [content] and
/// [channelId] then change, so read them after the answer.
abstract interface class Call {
  /// The id of [invitation].
  String get id;

  /// The id as a UUID, for the system's call screen. Empty while [id] is.
  String get callUuid;

  /// Unique in this client from the start, so it suits a `ValueKey`.
  String get key;

  /// The other user. Until somebody accepts, it is the address that was dialed, or the first member of a team.
  String get peer;
  String get content;
  String get channelId;
  CallDirection get direction;

  /// The name in [peer]'s token, as plain text. Empty if it is unknown. A caller learns it when the call rings.
  String get peerName;

  /// The URL of [peer]'s picture. Empty if it is unknown.
  String get peerPicture;

  /// Whether this is a video call.
  bool get video;

  /// The invitation with [peer].
  Invitation get invitation;

  /// One invitation for each member of a team, otherwise only [invitation].
  List<Invitation> get invitations;

  CallState get state;

  /// The state after each change of a property other than [talkTime]. The stream closes at the end of the call.
  Stream<CallState> get changes;

  /// Null until the call is answered and the node has described the other side.
  PeerState? get peerState;

  /// Each new [peerState]. The stream closes at the end of the call.
  Stream<PeerState> get peerChanges;

  /// The texts of the other side, in order. Texts wait while nobody listens. The stream closes after the last text.
  Stream<TextMessage> get messages;

  /// Completes with the outcome of the invitation, also if nobody has accepted. It never fails.
  Future<Outcome> get answered;

  /// The value of [answered], or null until then.
  Outcome? get outcome;

  /// Completes when the call has ended, after [answered]. It never fails.
  Future<CallEnd> get ended;

  /// The value of [ended], or null until then.
  CallEnd? get end;

  /// The time since the answer. It stops at the end.
  Duration get talkTime;

  /// Accepts an incoming call and returns [answered].
  ///
  /// Fails with a [RingfleetException] only if [response] is not a text of at most 8,192 bytes.
  Future<Outcome> accept([String response = '']);

  /// Sends a text of at most 32,768 bytes, also while the call rings. Texts arrive in order and once.
  ///
  /// The result is true when a device of the other side has the text, and false if the call ends first or the peer is
  /// [PeerState.unsupported]. It never fails. If the text cannot be sent, this method throws a [RingfleetException] at
  /// once, with the cause `MESSAGE_TEXT`, `MESSAGE_RATE` or `MESSAGE_BACKLOG`.
  ///
  /// In a group it goes to all members who are in the call, and the result is true when all of them have it.
  Future<bool> send(String text);

  /// Cancels, refuses or hangs up, depending on the state, and returns [ended].
  ///
  /// The other side gets the first 256 bytes of [text], unless the call is canceled.
  Future<CallEnd> hangUp([String text = '']);
}
