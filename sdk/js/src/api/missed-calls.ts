/**
 * The query for missed calls.
 *
 * @module
 */

import type { MissedAnswer } from "../wire/frames.js";
import { plain } from "../invitations/machine.js";
import { detailsOf, membersOf } from "../wire/profile.js";
import type { CallDetails, PastMember } from "../wire/profile.js";
import { invalid } from "../wire/check.js";
import type { Query } from "../session/queries.js";

/** A call to the user that has ended without an answer. */
export interface MissedCall extends CallDetails {
  readonly id: string;
  /** The caller. */
  readonly peer: string;
  readonly channelId: string;
  /** Why it was missed, like "CALLER_CANCELED", "EXPIRED" or "CALLEE_BUSY". */
  readonly reason: string;
  readonly endedAt: Date;
  /** True if a device of the user has marked the call with `markMissedCallsSeen`. */
  readonly seen?: boolean;
  /** For a group: the other users who were in the call or rang for it. */
  readonly members?: readonly PastMember[];
}

/** Returns the calls that no device of the user has answered. */
export async function queryMissed(
  ask: (query: Query) => Promise<MissedAnswer>,
  timeoutMs: number,
): Promise<MissedCall[]> {
  const { calls = [] } = await ask({
    frame: (requestId) => ({ queryMissed: { requestId, byUser: true } }),
    unsupported: (welcome) => !welcome.maxMissedCalls && "this node keeps no calls",
    timeoutMs,
    patient: true,
  });
  return calls.map((call) => ({
    id: call.invitationId,
    peer: (call.caller as string | undefined) ?? "", // a node may omit an erased user
    channelId: call.channelId ?? "",
    reason: plain(call.reason),
    endedAt: new Date(Number(call.endedTimeMs ?? 0)),
    ...detailsOf(call.callerName, call.callerPicture, call.video),
    ...(call.seen && { seen: true }),
    ...membersOf(call.members),
  }));
}

/** Marks the user's missed calls as seen, up to the newest of `calls`. */
export async function markSeen(
  ask: (query: Query) => Promise<MissedAnswer>,
  calls: readonly Pick<MissedCall, "endedAt">[],
  timeoutMs: number,
): Promise<void> {
  const given: unknown = calls;
  const newest = Array.isArray(given) ? calls.reduce((time, { endedAt }) => Math.max(time, Number(endedAt)), 0) : NaN;
  if (!Number.isSafeInteger(newest)) throw invalid("markMissedCallsSeen() needs an array of calls from missedCalls()");
  if (!newest) return;
  await ask({
    frame: (requestId) => ({ queryMissed: { requestId, byUser: true, markSeenMs: `${newest}` } }),
    unsupported: (welcome) => !welcome.missedSeen && "this node keeps no calls",
    timeoutMs,
    patient: true,
  });
}

const deletion = (fields: { deleteIds?: string[]; clearUntilMs?: string }, timeoutMs: number): Query => ({
  frame: (requestId) => ({ queryMissed: { requestId, ...fields } }),
  unsupported: (welcome) => !welcome.deletesCalls && "this node keeps no calls",
  timeoutMs,
  patient: true,
});

/** Deletes calls from the user's missed and recent calls. */
export async function deleteCalls(
  ask: (query: Query) => Promise<MissedAnswer>,
  ids: readonly string[],
  timeoutMs: number,
): Promise<void> {
  const given: unknown = ids;
  const valid = Array.isArray(given) && given.length <= 100 && given.every((id) => typeof id === "string");
  if (!valid) throw invalid("deleteCalls() needs an array of up to 100 ids");
  if (ids.length) await ask(deletion({ deleteIds: [...ids] }, timeoutMs));
}

/** Deletes the calls that ended up to a time. */
export async function clearCallLog(
  ask: (query: Query) => Promise<MissedAnswer>,
  until: Date,
  timeoutMs: number,
): Promise<void> {
  const ms = Number(until);
  if (!Number.isSafeInteger(ms)) throw invalid("clearCallLog() needs a Date, such as the endedAt of the newest call");
  if (ms > 0) await ask(deletion({ clearUntilMs: `${ms}` }, timeoutMs));
}
