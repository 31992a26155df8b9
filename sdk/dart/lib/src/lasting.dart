import 'call.dart';
import 'calls/live_call.dart';
import 'members.dart';

/// The state of the media from the other side, according to [LastingCall.reportMedia].
enum CallMedia {
  connecting,

  /// It has not connected within 15 s after the answer. It still may.
  failed,
  connected,

  /// It was connected, and is not now.
  stopped,
}

/// A call of the user that this device can take over.
final class OngoingCall {
  const OngoingCall({
    required this.id,
    required this.peer,
    required this.direction,
    this.peerName = '',
    this.peerPicture = '',
    this.video = false,
    this.channelId = '',
    this.talkTime = Duration.zero,
    this.device = '',
    this.connected = false,
    this.groupId = '',
    this.isOpen = false,
    this.members = const [],
  });

  final String id;
  final String peer;
  final CallDirection direction;
  final String peerName;
  final String peerPicture;
  final bool video;
  final String channelId;
  final Duration talkTime;

  /// The device that has the call.
  final String device;

  /// False if the app that has the call is disconnected, was closed or was restarted.
  final bool connected;

  /// The id and the members are empty for a call of two.
  final String groupId;
  final List<Member> members;
  final bool isOpen;
}

/// Media, hold, time limits and joins. [Call.changes] reports each change of these properties.
///
/// They are an extension, so that an app's own implementation of [Call] need not have them.
extension LastingCall on Call {
  LiveCall? get _live => switch (this) {
    final LiveCall live => live,
    _ => null,
  };

  /// Says whether the media from the other side is connected, which it also is during mute and hold.
  ///
  /// Report false when you begin to connect, and then each change. While the apps of both sides report true, the call
  /// outlasts the loss of all nodes for 30 minutes. In a group, report each member as [user]. The default is [peer].
  void reportMedia({required bool connected, String? user}) =>
      _live?.changeMedia((_, now) => _live?.leg.reportMedia(user ?? invitation.peer, now, connected: connected));

  /// Null until the first [reportMedia].
  CallMedia? get media => _live?.leg.media.state;

  /// Tells the other side whether the user has put the call on hold. The app pauses its media itself.
  void hold({required bool on}) => _live?.changeMedia((media, _) => media.held = on);

  bool get held => _live?.leg.media.held ?? false;

  bool get peerHeld => _live?.leg.peerHeld ?? false;

  /// When the call reaches the time limit that the back end has set. Null without one, and before the answer.
  DateTime? get endsAt => _live?.limitTime;

  /// Whether the apps of both sides are joinable, so that the call can move and outlive a restart.
  bool get joinable => _live?.leg.isOpen ?? false;

  /// What the user has dialed, once the node has said that it is an address such as "support". Otherwise empty.
  String get address => _live?.dialedAddress ?? '';

  /// Whether nothing rings yet, because each of the live [Call.invitations] has `calleeOffline`.
  bool get calleeOffline => _live?.isCalleeOffline ?? false;

  /// Whether this device has taken over the call with `join`.
  bool get isJoined => _live?.leg.hasJoined ?? false;

  /// An event for each new leg that replaces the other side. That leg has no media and none of the earlier messages.
  Stream<void> get peerJoins => _live?.peerJoined.stream ?? const Stream.empty();
}
