/**
 * The query for missed calls.
 *
 * @module
 */

import type { MissedAnswer } from "../wire/frames.js";
import { plain } from "../invitations/machine.js";
import type { Query } from "../session/queries.js";

/** A call to the user that has ended without an answer. */
export interface MissedCall {
  readonly id: string;
  /** The caller. */
  readonly peer: string;
  readonly channelId: string;
  /** Why it was missed, like "CALLER_CANCELED", "EXPIRED" or "CALLEE_BUSY". */
  readonly reason: string;
  readonly endedAt: Date;
}

/**
 * Returns the calls that no device of the user has answered. Without `byUser` it returns the calls that this device has
 * not answered.
 */
export async function queryMissed(
  ask: (query: Query) => Promise<MissedAnswer>,
  { byUser, timeoutMs }: { byUser?: true; timeoutMs: number },
): Promise<MissedCall[]> {
  const { calls = [] } = await ask({
    frame: (requestId) => ({ queryMissed: { requestId, byUser } }),
    unsupported: (welcome) => !welcome.maxMissedCalls && "this node keeps no calls",
    timeoutMs,
    patient: true,
  });
  return calls
    .map(({ invitationId, caller, channelId = "", reason, endedTimeMs = 0 }) => ({
      id: invitationId,
      peer: caller,
      channelId,
      reason: plain(reason),
      endedAt: new Date(Number(endedTimeMs)),
    }))
    .filter(({ reason }) => !byUser || !reason.endsWith("_ELSEWHERE")); // older nodes ignore byUser
}
