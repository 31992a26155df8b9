/**
 * The query for the user's stored history.
 *
 * @module
 */

import type { HistoryAnswer } from "../wire/frames.js";
import { plain } from "../invitations/machine.js";
import { detailsOf, membersOf } from "../wire/profile.js";
import type { CallDetails, PastMember } from "../wire/profile.js";
import type { Query } from "../session/queries.js";

/** A call from or to the user that no longer rings. */
export interface PastCall extends CallDetails {
  readonly id: string;
  readonly direction: "outgoing" | "incoming";
  readonly peer: string;
  readonly channelId: string;
  /** The same for all callees of one call to a team; otherwise "". */
  readonly group: string;
  readonly accepted: boolean;
  /** The call was to the user, and nobody accepted or declined it. */
  readonly missed: boolean;
  /** Why it was not accepted, like "CALLER_CANCELED" or "EXPIRED"; "" if it was accepted or declined. */
  readonly reason: string;
  /** When it stopped ringing. */
  readonly endedAt: Date;
  /** The talk time. It is 0 until the call has ended, and if neither app uses calls. */
  readonly talkMs: number;
  /** For a group: the users who were in the call with this user. Without an accept they are as in a missed call. */
  readonly members?: readonly PastMember[];
}

/** A page of the user's history. */
export interface RecentCalls {
  /** The newest first, at most 50. */
  readonly calls: PastCall[];
  /** Pass it to `recentCalls` for the older calls. Undefined if there are none. */
  readonly next: string | undefined;
}

export async function queryHistory(
  ask: (query: Query) => Promise<HistoryAnswer>,
  pageToken: string | undefined,
  timeoutMs: number,
): Promise<RecentCalls> {
  const { calls = [], nextPageToken } = await ask({
    frame: (requestId) => ({ queryHistory: { requestId, pageToken } }),
    unsupported: (welcome) => !welcome.history && "this node keeps no history: it needs --history-retention",
    timeoutMs,
    patient: true,
  });
  return {
    calls: calls.map((call) => ({
      id: call.invitationId,
      direction: call.side === "SIDE_CALLER" ? "outgoing" : "incoming",
      peer: (call.peer as string | undefined) ?? "", // a node may omit an erased user
      ...detailsOf(call.peerName, call.peerPicture, call.video),
      channelId: call.channelId ?? "",
      group: call.group ?? "",
      accepted: call.accepted ?? false,
      missed: call.missed ?? false,
      reason: plain(call.reason),
      endedAt: new Date(Number(call.endedTimeMs ?? 0)),
      talkMs: call.talkMs ?? 0,
      ...membersOf(call.members),
    })),
    next: nextPageToken,
  };
}
