/// Call signalling: a [Client] rings other users, and both sides get the same [Outcome].
///
/// A client belongs to the isolate that created it, and only one isolate of an app may log in. Streams and futures
/// deliver in later microtasks, in the order of the changes. Canceling a subscription never ends a call.
library;

import 'src/client.dart';
import 'src/outcome.dart';

export 'src/call.dart';
export 'src/client.dart';
export 'src/connection.dart';
export 'src/exception.dart';
export 'src/history.dart';
export 'src/ice.dart';
export 'src/invitation.dart';
export 'src/lasting.dart';
export 'src/members.dart';
export 'src/outcome.dart';
export 'src/presence.dart';
export 'src/push.dart' show Push, PushApp, PushKind;
export 'src/quality.dart';
export 'src/screen/background_calls.dart';
export 'src/screen/call_coordinator.dart';
export 'src/screen/system_calls.dart';
