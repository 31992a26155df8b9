import 'exception.dart';

/// The detailed cause of an [Outcome], by its name in docs/codes.md.
///
/// Newer nodes may send other reasons, so a `switch` needs a default case.
extension type const Reason(String name) {
  static const callerCanceled = Reason('CALLER_CANCELED');
  static const callerLoggedOut = Reason('CALLER_LOGGED_OUT');
  static const callerGone = Reason('CALLER_GONE');
  static const calleeOffline = Reason('CALLEE_OFFLINE');
  static const noResponse = Reason('NO_RESPONSE');
  static const expired = Reason('EXPIRED');
  static const callerOffline = Reason('CALLER_OFFLINE');
  static const acceptNotConfirmed = Reason('ACCEPT_NOT_CONFIRMED');
  static const calleeLost = Reason('CALLEE_LOST');
  static const answeredElsewhere = Reason('ANSWERED_ELSEWHERE');
  static const rejectedElsewhere = Reason('REJECTED_ELSEWHERE');
  static const outcomeForgotten = Reason('OUTCOME_FORGOTTEN');
  static const calleeBusy = Reason('CALLEE_BUSY');

  /// Whether another device or another member of the team has responded, so that the call was not missed.
  bool get isElsewhere => this == answeredElsewhere || this == rejectedElsewhere;
}

/// How an invitation has ended. It ends once, and as [Accepted] on both sides or on neither.
sealed class Outcome {
  const Outcome({this.reason});

  /// Null if the callee has accepted or refused, and if the invitation was never sent.
  final Reason? reason;
}

/// Both sides have agreed, so the call may begin.
final class Accepted extends Outcome {
  const Accepted([this.response = '']);

  /// The text that the callee has passed to `accept`.
  final String response;

  @override
  String toString() => 'Accepted($response)';
}

/// The callee has refused, or was busy ([Reason.calleeBusy]).
final class Refused extends Outcome {
  const Refused(this.response, {super.reason});

  /// The callee's text.
  final String response;

  @override
  String toString() => 'Refused(${reason?.name ?? response})';
}

/// The caller has canceled, or another device of the callee has responded.
final class Canceled extends Outcome {
  const Canceled({super.reason});

  @override
  String toString() => 'Canceled(${reason?.name})';
}

/// Nobody has responded in time, or the invitation could not be sent.
final class Failed extends Outcome {
  const Failed(this.code, {super.reason, this.error});

  final ErrorCode code;

  /// The details, if the node has rejected the invitation. Nothing has rung then.
  final RingfleetException? error;

  @override
  String toString() => 'Failed(${code.name}, ${reason?.name ?? error?.message})';
}
