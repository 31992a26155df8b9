/// The presence and activity of a user.
///
/// A property is null if the node could not find out. [inCall] and [doNotDisturb] are always null unless the nodes run
/// with `--presence-activity`.
final class PresenceDetails {
  /// Creates details, for example for the tests of an app.
  const PresenceDetails({this.online, this.inCall, this.doNotDisturb});

  /// Whether a device of the user is connected.
  final bool? online;

  /// Whether a device of the user is in an answered call, also on hold or with call waiting.
  final bool? inCall;

  /// Whether the user has do-not-disturb, or a device of the user has called `setBusy`.
  final bool? doNotDisturb;
}
