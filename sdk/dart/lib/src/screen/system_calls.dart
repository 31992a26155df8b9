/// A call on the system's call screen.
final class SystemCall {
  const SystemCall(
    this.uuid, {
    this.peer = '',
    this.push = const {},
    this.answered = false,
    this.ringTime,
    this.peerName = '',
    this.peerPicture = '',
    this.video = false,
    this.others = 0,
    this.waiting = '',
  });

  /// In lower case.
  final String uuid;
  final String peer;

  /// The other user's name as plain text, and the URL of a picture. Empty if they are unknown.
  final String peerName;
  final String peerPicture;
  final bool video;

  /// How many users a ringing or missed group call has besides [peer] and this user. Otherwise it is 0.
  final int others;

  /// After the push of a transfer: the name or the id of the user who waits. That user is one of the [others].
  final String waiting;

  /// The data of the push that has announced the call, if any. The system must store it with the call, because the
  /// isolate that handles the user's response may be another one.
  final Map<Object?, Object?> push;

  /// Whether the user has answered on the system's screen.
  final bool answered;

  /// The time at which the system should stop ringing if the app has exited. Null if the time is unknown.
  final Duration? ringTime;

  /// The name to show on the screen. For a group it is followed by [others], as in "Alice +2".
  /// A transfer begins with the user who is [waiting], as in "Bob (Alice)".
  String get displayName {
    final name = peerName.isEmpty ? peer : peerName;
    final (named, rest) = waiting.isNotEmpty && others > 0 ? ('$waiting ($name)', others - 1) : (name, others);
    return rest > 0 ? '$named +$rest' : named;
  }
}

/// What has happened on the system's screen.
enum SystemActionKind {
  /// The system shows a call that native code or another isolate has reported.
  shown,

  /// The user has answered.
  answer,

  /// The user has declined or hung up.
  end,
}

typedef SystemAction = ({SystemActionKind kind, SystemCall call});

/// Why the app removes a call from the screen. These are the reasons of CallKit, and `localEnded`.
enum SystemEndReason { localEnded, remoteEnded, unanswered, answeredElsewhere, declinedElsewhere, failed }

/// The system's call screen. The package ringfleet_call_screen has an implementation for Flutter.
abstract interface class SystemCalls {
  /// The user's actions on the screen. The stream may echo the app's own reports as actions, and it may lose actions
  /// while the app starts.
  Stream<SystemAction> get actions;

  /// The calls that are on the screen now, whoever has reported them.
  Future<List<SystemCall>> shownCalls();

  /// Makes the device ring. Fails if the system refuses the call, which then rings only on the other devices.
  Future<void> reportIncoming(SystemCall call);

  /// Shows an outgoing call, which keeps the app running in the background. Fails if the system refuses the call.
  Future<void> reportOutgoing(SystemCall call);

  /// Both sides have agreed on the call.
  Future<void> reportConnected(String uuid);

  Future<void> reportEnded(String uuid, SystemEndReason reason);

  /// Shows a missed call. A second report with the same UUID must replace the first.
  Future<void> reportMissed(SystemCall call);
}

/// A [SystemCalls] may also implement this interface, to show the name of a callee, which is known only when it rings.
abstract interface class SystemCallUpdates {
  /// The name, the picture or the kind of a call on the screen has changed.
  Future<void> reportUpdated(SystemCall call);
}
