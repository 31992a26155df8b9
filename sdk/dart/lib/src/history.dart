import 'call.dart';
import 'members.dart';
import 'outcome.dart';

/// A call to the user that has ended without an answer. `peer` is the caller.
typedef MissedCall = ({String id, String peer, String channelId, Reason? reason, DateTime endedAt});

/// A call from or to the user that no longer rings.
final class PastCall {
  const PastCall({
    required this.id,
    required this.direction,
    required this.peer,
    required this.endedAt,
    this.channelId = '',
    this.group = '',
    this.accepted = false,
    this.missed = false,
    this.reason,
    this.talkTime = Duration.zero,
    this.peerName = '',
    this.peerPicture = '',
    this.video = false,
    this.seen = false,
    this.members = const [],
  });

  final String id;
  final CallDirection direction;
  final String peer;
  final String channelId;

  /// The same for all callees of one call to a team, and otherwise empty.
  final String group;
  final bool accepted;

  /// Whether the call was to the user, and nobody accepted or declined it.
  final bool missed;

  /// Null if the call was accepted or declined.
  final Reason? reason;

  /// When the call stopped ringing.
  final DateTime endedAt;

  /// Zero until the call has ended, and if both apps use only invitations.
  final Duration talkTime;

  /// As in [Call], at the time of the call.
  final String peerName;
  final String peerPicture;
  final bool video;

  /// Whether a device of the user has marked the call as seen. Only `missedCallDetails` sets it.
  final bool seen;

  /// The other users of a group call, each with only a user id, a name and a picture. Empty for a call of two.
  final List<Member> members;
}

/// Up to 50 calls, the newest first. `next` requests the older calls, and is null if there are none.
typedef RecentCalls = ({List<PastCall> calls, String? next});
