/**
 * Merges crossing calls into one call. Calls cross when two users call each other at the same time
 * (docs/clients/protocol.md, "Calls that cross").
 *
 * @module
 */

import { atMost } from "../platform/clock.js";
import type { After } from "../platform/clock.js";
import type { InvitationRecord } from "./table.js";
import type { Group } from "./group.js";
import type { IncomingInvitation, Invitation, OutgoingInvitation } from "./invitation.js";
import type { Outcome } from "../wire/outcome.js";

/** How long a call that crosses an outgoing call stays hidden, because the other side may be about to cancel it. */
const crossingMs = 2000;

export interface CrossingHost {
  readonly after: After;
  user(): string;
  recordOf(invitation: Invitation): InvitationRecord;
  /** All live invitations, including hidden ones. */
  live(): readonly Invitation[];
  groupOf(own: OutgoingInvitation): Group | undefined;
  /** Cancels an invitation with the reason ANSWERED_ELSEWHERE, so that it does not become a missed call. */
  supersede(own: OutgoingInvitation): Promise<Outcome>;
  /**
   * Called before `own` is canceled for a call that crosses it. `decided` resolves after `join`, or when it is certain
   * that `join` will not be called.
   */
  joining?(own: OutgoingInvitation, decided: Promise<void>): void;
  /** Accepts the call that continues instead of `own`. */
  join(call: IncomingInvitation, own: OutgoingInvitation): void | Promise<void>;
}

export function newCrossing(host: CrossingHost) {
  const joins = new WeakMap<IncomingInvitation, Promise<void>>();

  /** Returns the unanswered outgoing invitation that a call crosses. */
  const ownCall = (call: IncomingInvitation) =>
    host
      .live()
      .find(
        (own): own is OutgoingInvitation =>
          own.direction === "outgoing" &&
          own.peer === call.peer &&
          ![own, call].some((i) => host.recordOf(i).separate) &&
          (own.state === "sending" || own.state === "ringing"),
      );

  /** A team's call is given up as a whole, because any other callee could still accept it. */
  const join = async (call: IncomingInvitation, own: OutgoingInvitation) => {
    await Promise.resolve(); // the client is still handling the call's arrival
    const ends = await Promise.all((host.groupOf(own)?.call.invitations ?? [own]).map((i) => host.supersede(i)));
    if (own.state !== "canceled" || ends.some(({ outcome }) => outcome === "accepted")) return;
    await host.join(call, own);
  };

  /** Begins to join a call if this side must give up its own call. */
  const joinIfDue = (call: IncomingInvitation, own: OutgoingInvitation) => {
    if (host.user() <= call.peer || joins.has(call)) return;
    const decided = join(call, own);
    joins.set(call, decided);
    host.joining?.(own, decided);
  };

  return {
    /** Called when a call arrives. If it returns a promise, the call must not be shown until the promise resolves. */
    arrived(call: IncomingInvitation): Promise<unknown> | undefined {
      const own = ownCall(call);
      if (!own) return undefined;
      if (host.user() < call.peer) return atMost(host.after, crossingMs, call.ended);
      joinIfDue(call, own);
      return joins.get(call);
    },

    /** Called when the user has made calls, which may cross a call that is ringing here. */
    sent() {
      host.live().forEach((call) => {
        if (call.direction !== "incoming" || call.state !== "ringing") return;
        const own = ownCall(call);
        if (own) joinIfDue(call, own);
      });
    },
  };
}
