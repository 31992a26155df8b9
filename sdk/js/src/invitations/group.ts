/**
 * Calls several users at once. The first to accept takes the call, and the others stop ringing. In a conference all may
 * join.
 *
 * @module
 */

import { randomKey } from "./table.js";
import type { InvitationState } from "./table.js";
import { invalid } from "../wire/check.js";
import type { InviteOptions, OutgoingInvitation } from "./invitation.js";

export interface GroupOptions extends InviteOptions {
  /** All callees may join: an accept does not end the other invitations. */
  open?: boolean;
}

/** One call to several users, each with its own invitation. */
export interface GroupInvitation {
  /** In the order in which the users were added. Each change creates a new array. */
  readonly invitations: readonly OutgoingInvitation[];
  /**
   * The state of the whole call. It is `accepting` or `accepted` once a user has accepted. While a user may still
   * answer, it is `ringing` if any device rings. Otherwise it is the state of the last invitation that ended. It
   * changes with the invitations, so listen to the client's `change` event.
   */
  readonly state: InvitationState;
  /** The invitation of the user who has taken the call, or was the first to join. */
  readonly accepted: OutgoingInvitation | undefined;
  /** Resolves to `accepted` the first time that all invitations have ended. It never rejects. */
  readonly ended: Promise<OutgoingInvitation | undefined>;
  /**
   * Calls one more user, or calls a user again whose invitation has ended. Returns undefined when the call is taken, or
   * has ended without an accept. An open call that somebody has joined always accepts more users. Throws as
   * `client.invite` does.
   */
  add(callee: string): OutgoingInvitation | undefined;
  /** Withdraws the call for one user. */
  remove(callee: string): void;
  /** Withdraws the call for all who have not answered. */
  cancel(): void;
}

export interface Group {
  /** The id is the same in all Sends of the group, so that they count as one towards the send rate. */
  readonly id: string;
  readonly open: boolean;
  readonly call: GroupInvitation;
  /** Called as soon as this device has confirmed an accept, before it can confirm another one. */
  confirmed(invitation: OutgoingInvitation): void;
}

export interface GroupHost {
  readonly user: string;
  invite(callee: string, group: Group): OutgoingInvitation;
  /** Cancels an invitation with the reason ANSWERED_ELSEWHERE. */
  supersede(invitation: OutgoingInvitation): unknown;
}

export function newGroup(host: GroupHost, callees: readonly string[], open: boolean): GroupInvitation {
  let invitations: readonly OutgoingInvitation[] = [];
  let live = 0;
  let first: OutgoingInvitation | undefined;
  let last: OutgoingInvitation;
  let end: (accepted?: OutgoingInvitation) => void;

  const find = (...states: InvitationState[]) => invitations.find(({ state }) => states.includes(state));

  const takesMore = () => {
    const over = invitations.length > 0 && !live;
    return open ? !over || !!call.accepted : !over && !find("accepting", "accepted");
  };

  const call: GroupInvitation = {
    get invitations() {
      return invitations;
    },
    get accepted() {
      return first || find("accepted");
    },
    get state() {
      return (call.accepted || find("accepting") || find("ringing") || find("sending", "ending") || last).state;
    },
    ended: new Promise((resolve) => {
      end = resolve;
    }),
    add(callee) {
      const before = invitations.find((i) => i.peer === callee && !i.outcome);
      if (before) return before;
      if (!takesMore()) return undefined;
      const invitation = host.invite(callee, group);
      invitations = invitations.filter((i) => i.peer !== callee).concat(invitation);
      live++;
      void invitation.ended.then(({ outcome }) => {
        last = invitation;
        if (outcome === "accepted") first = first || invitation;
        if (!--live) end(first);
      });
      return invitation;
    },
    remove(callee) {
      invitations.forEach((i) => i.peer === callee && void i.cancel());
    },
    cancel() {
      invitations.forEach((i) => void i.cancel());
    },
  };

  const group: Group = {
    id: randomKey(),
    open,
    call,
    confirmed(invitation) {
      // A canceled invitation cannot be accepted, so at most one invitation is accepted.
      if (!open) invitations.forEach((i) => i !== invitation && host.supersede(i));
    },
  };

  const given: unknown = callees;
  if (!Array.isArray(given)) throw invalid('the callees must be an array, like ["bob", "carol"]');
  try {
    callees.filter((callee) => !host.user || callee !== host.user).forEach((callee) => call.add(callee));
  } catch (error) {
    call.cancel(); // before any Send went out
    throw error;
  }
  if (!live) throw invalid(`a call needs a callee${callees.length ? " other than the caller" : ""}`);
  return call;
}
