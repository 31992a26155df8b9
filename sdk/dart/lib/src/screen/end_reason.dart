import '../outcome.dart';
import 'system_calls.dart';

/// Translates the reason for which an invitation was not accepted.
SystemEndReason systemEndReason(Reason? reason) => switch (reason) {
  Reason.answeredElsewhere => SystemEndReason.answeredElsewhere,
  Reason.rejectedElsewhere => SystemEndReason.declinedElsewhere,
  Reason.callerCanceled || Reason.callerLoggedOut || Reason.callerGone => SystemEndReason.unanswered,
  Reason.expired || Reason.noResponse || Reason.calleeOffline || Reason.calleeBusy => SystemEndReason.unanswered,
  _ => SystemEndReason.failed,
};
