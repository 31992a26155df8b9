import 'exception.dart';
import 'outcome.dart';

/// The state of an invitation, in the same words for both sides. The last four states are final.
enum InvitationState {
  /// No device of the callee shows the invitation yet.
  sending,
  ringing,

  /// The callee has accepted, and the other side is about to confirm.
  accepting,

  /// This side has canceled or refused, and the node is about to confirm.
  ending,
  accepted,
  refused,
  canceled,
  failed,
}

/// One attempt to start a call. Nothing follows its outcome; `Call` adds messages and a hang-up.
sealed class Invitation {
  /// Empty until the node has accepted the Send.
  String get id;

  /// The id as a UUID, which pushes and events have as `call_uuid`. Empty while [id] is.
  String get callUuid;

  /// Unique in this client from the start, so it suits a `ValueKey`.
  String get key;

  /// The other user.
  String get peer;

  /// The name in [peer]'s token, as plain text. Empty if it is unknown. A caller learns it when the call rings.
  String get peerName;

  /// The URL of [peer]'s picture. Empty if it is unknown.
  String get peerPicture;

  /// Whether this is a video call.
  bool get video;

  /// The caller's text. After a push it may be empty until the connection shows the invitation.
  String get content;

  /// The name of the media channel. Nodes do not interpret it.
  String get channelId;

  InvitationState get state;

  /// The state after each change of a property other than [remaining]. The stream closes after the outcome.
  Stream<InvitationState> get changes;

  /// Completes with the outcome, and never with an error.
  Future<Outcome> get ended;

  /// The value of [ended], or null until then.
  Outcome? get outcome;

  /// The time until the state ends by itself; null if it is unknown.
  Duration? get remaining;
}

/// An invitation that this client has sent.
abstract interface class OutgoingInvitation implements Invitation {
  /// Whether the callee has no connected device. The invitation goes on, because a device may still connect.
  bool get calleeOffline;

  /// Withdraws the invitation and returns [ended]. The outcome may be another one if the callee was faster.
  Future<Outcome> cancel();
}

/// An invitation that rings, or has rung, on this device.
abstract interface class IncomingInvitation implements Invitation {
  /// Accepts and returns [ended]. Begin the call only if the outcome is [Accepted].
  ///
  /// Fails with a [RingfleetException] only if [response] is not a text of at most 8,192 bytes.
  Future<Outcome> accept([String response = '']);

  /// Refuses and returns [ended]. A response that is too long is cut.
  Future<Outcome> refuse([String response = '']);
}

/// Invitations to several users that were sent together.
abstract interface class GroupInvitation {
  /// One invitation for each user, in the order in which the users were added.
  List<OutgoingInvitation> get invitations;

  /// The state of the invitation that has progressed furthest. If all have ended without an accept, it is the state of
  /// the one that ended last.
  InvitationState get state;

  /// The invitation of the user who has taken the call, or was the first to join.
  OutgoingInvitation? get accepted;

  /// Completes with [accepted] the first time that all invitations have ended.
  Future<OutgoingInvitation?> get ended;

  /// Invites one more user, or invites a user again.
  ///
  /// Returns null if the call is taken, or has ended without an accept.
  OutgoingInvitation? add(String callee);

  /// Cancels the invitation of one user.
  void remove(String callee);

  /// Cancels the invitations of all users who have not answered.
  void cancel();
}

/// Two invitations have crossed, and `incoming` was accepted in place of `own`.
typedef Joined = ({IncomingInvitation incoming, OutgoingInvitation own});

/// A call that was refused without ringing, because the user is busy or does not want to be disturbed.
typedef TurnedAway = ({String id, String peer, String content, String channelId});
