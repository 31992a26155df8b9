/** What the users of one random world have done and seen, and the comparison of their call logs with it. */

import type { Invitation, MissedCall, Outcome, PastCall } from "../../src/index.js";

export const nameOf = (user: string): string => `Dr. Zoë ${user}`;

/** The story of one invitation. */
interface Facts {
  caller?: string;
  callee?: string;
  video?: boolean;
  /** All callees may join, so a callee misses it even if another one talks. */
  conference?: boolean;
  /** The outcome that the caller's app got. */
  outcome?: Outcome;
  /** A device of the callee has begun to accept, by hand or because calls have crossed. */
  tried?: boolean;
  acceptedByHand?: boolean;
  /** An app of the callee got the outcome "accepted". */
  answered?: boolean;
  /** The callee has pressed Decline. */
  declined?: boolean;
}

export interface CallLog {
  readonly recent: PastCall[];
  readonly missed: MissedCall[];
}

export class Story {
  readonly faults = new Set<string>();
  readonly lines: string[] = [];
  readonly invitations = new Map<string, Facts>();
  private readonly began = Date.now();

  note(text: string): void {
    this.lines.push(`${Date.now() - this.began} ${text}`);
  }

  of(id: string): Facts {
    if (!this.invitations.has(id)) this.invitations.set(id, {});
    return this.invitations.get(id)!;
  }

  saw(user: string, { id, direction, peer, video, content, state, outcome }: Invitation): void {
    if (!id) return;
    const facts = this.of(id);
    facts.conference ||= content === "conference";
    if (direction === "outgoing") Object.assign(facts, { caller: user, callee: peer, video, outcome });
    else {
      Object.assign(facts, { caller: peer, callee: user, video });
      facts.tried ||= state === "accepting";
      facts.answered ||= state === "accepted";
    }
  }

  /** Returns the differences between the story and the call logs of all users. */
  compare(logs: Map<string, CallLog>): string[] {
    return Array.from(this.invitations).flatMap(([id, facts]) => {
      const rowsOf = (user = "") => logs.get(user)!.recent.filter((row) => row.id === id);
      const [sent, received] = [rowsOf(facts.caller), rowsOf(facts.callee)];
      const listed = logs.get(facts.callee!)!.missed.some((call) => call.id === id);
      const group = !facts.conference && sent[0]?.group;
      const colleagueTalked =
        !!group && logs.get(facts.caller!)!.recent.some((row) => row.group === group && row.accepted);
      const fault = this.judge({ ...facts, colleagueTalked }, sent, received, listed);
      return fault ? [`${id}: ${fault}: ${JSON.stringify({ facts, sent, received })}`] : [];
    });
  }

  private judge(
    facts: Facts & { colleagueTalked: boolean },
    sent: PastCall[],
    received: PastCall[],
    listed: boolean,
  ): string | undefined {
    const { outcome, declined, tried, answered } = facts;
    const reason = outcome && "reason" in outcome ? outcome.reason : undefined;
    // An app that has crashed, or whose session has ended, does not learn the outcome.
    const known = outcome && !["OUTCOME_FORGOTTEN", "CALLER_LOGGED_OUT", "CALLER_GONE"].includes(reason ?? "");
    const crossed = Array.from(this.invitations.values()).some(
      (f) => f.caller === facts.callee && f.callee === facts.caller,
    );
    const merged = crossed && !answered && (!known || reason === "ANSWERED_ELSEWHERE");
    if (merged && !sent.length && !received.length && !listed) return undefined;
    if (sent.length !== 1 || received.length !== 1) return "each side must have one row";

    const [out, row] = [sent[0]!, received[0]!];
    if (out.peer !== facts.callee || row.peer !== facts.caller) return "the peer is wrong";
    if (row.peerName !== nameOf(row.peer)) return "the caller's name is wrong";
    if (!!row.video !== facts.video || !!out.video !== facts.video) return "video is wrong";
    if (out.accepted !== row.accepted || out.talkMs !== row.talkMs) return "the two sides differ";
    if (known && row.accepted !== (outcome.outcome === "accepted")) return "the caller saw another outcome";
    if (row.accepted && !tried) return "nobody has accepted";
    if (!row.accepted && row.talkMs) return "nobody has talked";
    if (row.missed !== listed) return "missedCalls() and recentCalls() differ";
    if (out.missed || (row.missed && row.accepted)) return "this call cannot be missed";

    const refusedByPerson = !row.accepted && !row.reason;
    if (refusedByPerson && !declined) return "nobody has declined";
    if (known && refusedByPerson !== (outcome.outcome === "refused" && !reason))
      return "the caller saw another refusal";
    if (refusedByPerson && row.missed) return "a declined call is missed";
    if (facts.colleagueTalked) return row.missed ? "a colleague has talked, but the call is missed" : undefined;
    // An accept that reached the node is an answer, even if the caller has left before the call began.
    const handled = (tried && row.reason !== "CALLEE_BUSY") || refusedByPerson || row.reason === "ANSWERED_ELSEWHERE";
    return handled || row.missed ? undefined : "nobody has answered, but the call is not missed";
  }
}
