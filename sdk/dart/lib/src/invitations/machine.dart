import '../exception.dart';
import '../outcome.dart';
import '../wire/json.dart';
import '../wire/view.dart';

/// A request about an invitation. The names are the fields of a frame.
enum RequestKind { send, cancel, accept, refuse }

/// What the client has to do after a step of a machine.
final class Step {
  const Step({this.event = false, this.report, this.request, this.error});

  static const none = Step();

  /// Whether the invitation has begun to ring, or has ended.
  final bool event;

  /// A report that is sent once. If it is lost, the node repeats its view.
  final Frame? report;

  /// A request that is repeated until it is answered.
  final RequestKind? request;

  /// The rule that the step has broken. Nothing was changed then.
  final ErrorCode? error;
}

/// One invitation on one device. It decides what the device reports, and therefore what both sides agree on.
///
/// A machine has no clock and no socket. It takes the same steps as the Go package internal/core/device, and a test
/// replays all of them.
sealed class Machine {
  /// Empty until the node has answered the Send.
  String id = '';
  Stage stage = Stage.idle;
  ErrorCode? code;
  Reason? reason;
  String response = '';

  /// Whether the node needs no more reports.
  bool settled = false;

  /// Whether the user has asked to cancel or to refuse.
  bool ending = false;

  Side get side;

  bool get ended => stage.isFinal;

  /// The report with which the device answers a view.
  Frame? get report => id.isEmpty ? null : (ended ? side.done(id, stage) : _liveReport);

  Frame? get _liveReport;

  /// The report for a node that may have lost the invitation. [response] is the response of an accept that the caller
  /// has not confirmed yet.
  Frame? fullReport(int? remainingMs, String response);

  /// Applies a view of the node.
  Step update(View view) {
    if (!ended) return _updateLive(view);
    settled |= view.settled;
    return settled ? Step.none : Step(report: report);
  }

  Step _updateLive(View view);

  /// The node has answered a request with an error.
  Step rejected(ErrorCode error) => !ended && error == ErrorCode.notFound ? forget() : Step.none;

  /// The linger is over, or the node does not know the invitation.
  Step forget() {
    if (ended) {
      settled = true;
    } else if (side == Side.caller || stage != Stage.idle) {
      return fail(ErrorCode.expire, Reason.outcomeForgotten);
    }
    return Step.none;
  }

  Step fail(ErrorCode code, [Reason? reason]) => endHere(Stage.failed, code: code, reason: reason);

  /// Ends the invitation on this side only.
  Step endHere(Stage stage, {ErrorCode? code, Reason? reason}) {
    this
      ..stage = stage
      ..code = code
      ..reason = reason
      ..settled = true;
    return const Step(event: true);
  }

  Step _end(View view, String response) {
    stage = view.stage;
    code = view.code;
    reason = view.reason;
    settled = view.settled;
    this.response = response;
    return Step(event: true, report: report);
  }
}

/// The caller's side. It confirms one accept or asks to cancel, never both.
final class CallerMachine extends Machine {
  /// The callee's device whose accept this device has confirmed.
  String? confirmed;
  String _confirmedResponse = '';
  bool _sent = false;

  @override
  Side get side => Side.caller;

  @override
  Frame? get _liveReport => confirmed == null
      ? null
      : {
          'invitationId': id,
          'confirmed': {'calleeDevice': confirmed},
        };

  @override
  Frame? fullReport(int? remainingMs, String response) => id.isEmpty
      ? null
      : report ??
            {
              'invitationId': id,
              'sent': {'remainingMs': remainingMs},
            };

  /// The field `resumed` of a repeated Send.
  Frame resumed(int? remainingMs) => {
    if (stage != Stage.idle) ...{
      'state': side.stageName(stage),
      'remainingMs': remainingMs,
      'confirmedDevice': confirmed,
    },
  };

  Step send() {
    if (ended) return const Step(error: ErrorCode.alreadyEnd);
    if (stage != Stage.idle || _sent) return const Step(error: ErrorCode.alreadySent);
    _sent = true;
    return const Step(request: RequestKind.send);
  }

  /// If the invitation has no id yet, the Cancel waits for the answer to the Send.
  Step cancel() {
    if (ended || confirmed != null) return const Step(error: ErrorCode.alreadyEnd);
    if (stage == Stage.idle && !_sent) return const Step(error: ErrorCode.notStarted);
    ending = true;
    return stage == Stage.idle ? Step.none : const Step(request: RequestKind.cancel);
  }

  /// Cancels on this side only. It is used if the node has not received the Send, or if the session is over.
  Step withdraw(Reason reason) => update(View(side, id, Stage.canceled, reason: reason, settled: true));

  @override
  Step rejected(ErrorCode error) {
    if (stage != Stage.idle) return super.rejected(error);
    if (error == ErrorCode.alreadyEnd) return forget();
    _sent = ending = false;
    return Step.none;
  }

  @override
  Step _updateLive(View view) {
    id = view.id;
    if (view.stage.isFinal) {
      // After a confirmation only the report of the callee's device decides.
      if (confirmed != null && !view.verdict) return Step(report: report);
      return _end(view, view.response.isEmpty && view.stage == Stage.accepted ? _confirmedResponse : view.response);
    }
    final cancelWaited = stage == Stage.idle && ending;
    final advanced = view.stage.index > stage.index;
    if (advanced) stage = view.stage;
    final confirms = view.confirmDevice != null && !ending;
    if (confirms && confirmed == null) {
      confirmed = view.confirmDevice;
      _confirmedResponse = view.response;
    }
    return Step(
      event: advanced && stage == Stage.ringing,
      report: confirms ? report : null,
      request: cancelWaited ? RequestKind.cancel : null,
    );
  }
}

/// A callee's side. It reports "accepted" or "failed", never both.
final class CalleeMachine extends Machine {
  /// The final state that a device reports for an invitation that it has never shown.
  ///
  /// An earlier program may have accepted, but its report is lost. That is a failure.
  static Stage unseen(View view) => view.stage.isFinal && view.stage != Stage.accepted ? view.stage : Stage.failed;

  @override
  Side get side => Side.callee;

  @override
  Frame? get _liveReport => stage == Stage.idle ? null : {'invitationId': id, 'seen': <String, Object?>{}};

  @override
  Frame? fullReport(int? remainingMs, String response) => ended || stage == Stage.idle
      ? report
      : {
          'invitationId': id,
          'seen': {
            'remainingMs': remainingMs,
            if (stage == Stage.accepting) 'accepting': {'response': response},
          },
        };

  /// Accepts or refuses. A refused invitation keeps its stage until the node has decided which side was first.
  Step reply({required bool accept}) {
    if (stage == Stage.idle) return const Step(error: ErrorCode.notFound);
    if (ended || ending) return const Step(error: ErrorCode.alreadyEnd);
    if (stage == Stage.accepting) return const Step(error: ErrorCode.alreadyAccept);
    accept ? stage = Stage.accepting : ending = true;
    return Step(request: accept ? RequestKind.accept : RequestKind.refuse);
  }

  @override
  Step _updateLive(View view) {
    id = view.id;
    if (stage == Stage.idle) {
      if (view.isOffer) {
        stage = Stage.ringing;
        return Step(event: true, report: report);
      }
      settled = view.settled;
      return settled ? Step.none : Step(report: side.done(id, unseen(view)));
    }
    if (view.stage == Stage.accepting) return Step.none;
    final notAsked = view.stage == Stage.accepted && stage == Stage.ringing;
    return view.isOffer || notAsked ? Step(report: report) : _end(view, response);
  }
}
