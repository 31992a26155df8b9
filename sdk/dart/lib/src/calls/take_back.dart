import '../exception.dart';
import '../invitations/record.dart';
import '../outcome.dart';
import '../session/queries.dart';
import '../wire/json.dart';
import '../wire/view.dart';
import 'causes.dart';
import 'phone.dart';

/// Takes a transfer back while it rings (docs/clients/protocol-groups.md, "Adding a user").
Future<void> takeTransferBack(Phone phone, Frame transfer) async {
  try {
    final answer = await phone.queries.ask(QueryKind.takeBack, () => {...transfer, 'takeBack': true});
    if (_hasStopped(answer)) return;
  } on RingfleetException catch (error) {
    if (phone.session.limits.hasAdds || error.code == ErrorCode.notLoggedIn) rethrow;
  }
  throw callError('GROUPS_UNSUPPORTED');
}

/// An older node ignores the field, and answers with the state of the ring.
bool _hasStopped(Json answer) {
  final view = View.within(answer);
  if (view == null || !view.stage.isFinal) return false;
  return outcomeOf(view.stage, view.code, view.reason, view.response) is! Accepted;
}
