/**
 * A device that returns with a call puts its leg into the Login, so the node has the call a round trip earlier
 * (docs/clients/protocol-calls.md, "Legs in the Login").
 *
 * @module
 */

import { jsonBytes } from "../invitations/table.js";
import type { LegFrame, Welcome } from "../wire/frames.js";
import { noteNode } from "./leg.js";
import type { Leg } from "./leg.js";
import type { LiveCall } from "./live-call.js";

const maxLoginLegs = 4;

const goesOn = (leg: Leg) => !!leg.answeredAt && !!leg.graceMs && !leg.end;

/** Returns the legs for a Login that is about to be sent. It returns none unless all of them fit into `room` bytes. */
export function loginLegs(calls: readonly LiveCall[], room: number): LegFrame[] {
  for (const live of calls) live.mainLeg().inLogin = false;
  const chosen = calls.filter((live) => goesOn(live.mainLeg())).slice(0, maxLoginLegs);
  const legs = chosen.map((live) => live.answeredLeg()!);
  if (jsonBytes({ legs }) > room) return [];
  for (const live of chosen) {
    const leg = live.mainLeg();
    leg.inLogin = true;
    leg.changed = false;
  }
  return legs;
}

/** A leg is sent again after a Welcome, unless the node has taken it from the Login and it has not changed since. */
export function welcomeLeg(leg: Leg, welcome: Welcome): void {
  if (welcome.tookLegs && leg.inLogin) noteNode(leg, welcome);
  else leg.changed = true;
  leg.inLogin = false;
}
