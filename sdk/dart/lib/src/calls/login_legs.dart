// A device that returns with a call puts its leg into the Login, so the node has the call a round trip earlier
// (docs/clients/protocol-calls.md, "Legs in the Login").

import '../wire/json.dart';
import '../wire/welcome.dart';
import 'leg.dart';
import 'live_call.dart';

const _maxLoginLegs = 4;

/// Returns the field for a Login that is about to be sent. It is empty unless all legs fit into [room] bytes.
Frame loginLegs(Iterable<LiveCall> calls, int room) {
  for (final call in calls) {
    call.leg.inLogin = false;
  }
  final chosen = calls.where((call) => call.leg.goesOn).take(_maxLoginLegs).toList();
  final field = {'legs': chosen.map((call) => call.legFrame).toList()};
  if (chosen.isEmpty || frameBytes(field) > room) return const {};
  for (final call in chosen) {
    call.leg
      ..inLogin = true
      ..changed = false;
  }
  return field;
}

/// A leg is sent again after a Welcome, unless the node has taken it from the Login and it has not changed since.
void welcomeLeg(Leg leg, Welcome welcome) {
  if (welcome.tookLegs && leg.inLogin) {
    leg.noteSent(welcome);
  } else {
    leg.changed = true;
  }
  leg.inLogin = false;
}
