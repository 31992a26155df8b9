/**
 * How the system's call screen sees the calls of a client.
 *
 * @module
 */

import type { Client } from "../api/client.js";
import { isOver } from "../calls/call.js";
import type { Call } from "../calls/call.js";
import { ringTitle } from "../calls/members.js";
import type { Push } from "../push/links.js";
import type { EndReason } from "./modules.js";

/** The push that has announced a call. */
const pushes = new WeakMap<Call, Push>();

export function expectCall(client: Client, push: Push): Call {
  const call = client.expect(push);
  pushes.set(call, push);
  return call;
}

/** Returns the title of a call that rings or was missed. */
export const titleOf = (call: Call): string => ringTitle(call, call.peerName || call.peer, pushes.get(call));

export const rings = (call: Call): boolean => call.direction === "incoming" && call.state === "ringing";

/** Returns the call for the screen, which has room for one. */
export function foremost(calls: readonly Call[]): Call | undefined {
  const live = calls.filter((call) => !isOver(call));
  return live.find(({ state, held }) => state === "active" && !held) ?? live.find((call) => !rings(call)) ?? live[0];
}

/** Returns why a call leaves the screen. An incoming call is `unanswered` only if the user has missed it. */
export function endReason({ outcome, end, direction }: Call): EndReason {
  if (end?.moved || outcome?.reason === "ANSWERED_ELSEWHERE") return "answeredElsewhere";
  if (outcome?.outcome === "accepted") return end && end.reason !== "HUNG_UP" ? "failed" : "remoteEnded";
  if (/^CALLE[RE]_|EXPIRED|NO_RESPONSE/.test(outcome?.reason ?? "")) return "unanswered";
  if (outcome?.outcome === "failed") return "failed";
  return direction === "incoming" ? "declinedElsewhere" : "remoteEnded";
}
