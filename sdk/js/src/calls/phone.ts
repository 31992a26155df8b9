/**
 * All calls of one client, and the rules between them: a double click rings once, two calls that cross become one, and
 * a user in a call declines others.
 *
 * @module
 */

import type { TurnedAway } from "../session/availability.js";
import type { Call, CallState, IncomingCall } from "./call.js";
import type { InvitationRecord } from "../invitations/table.js";
import { newCrossing } from "../invitations/crossing.js";
import type { CrossingHost } from "../invitations/crossing.js";
import type { IncomingInvitation, Invitation } from "../invitations/invitation.js";
import { endSession, hangUpWaitMs, markAway } from "./leg.js";
import type { Leg } from "./leg.js";
import { newLiveCall } from "./live-call.js";
import type { CallHost, LiveCall } from "./live-call.js";
import type { Session } from "../session/session.js";

export interface PhoneHost extends Omit<CrossingHost, "join"> {
  readonly session: Session;
  readonly callWaiting: boolean;
  recordOf(invitation: Invitation): InvitationRecord;
  /** The list of calls, or one of the calls, has changed. */
  changed(): void;
  turnedAway(call: TurnedAway): void;
}

/**
 * How long an invitation that arrives during a call waits before it is declined. The node refuses invitations to a busy
 * user without offering them, so an offer suggests that the call is already over. After a reconnect the device gets
 * offers before it learns that the call has ended.
 */
const declineAfterMs = 2_000;

const isEngaged = (state: CallState | undefined) => state === "accepting" || state === "active";

const rings = (invitation: Invitation): invitation is IncomingInvitation =>
  invitation.direction === "incoming" && invitation.state === "ringing";

/** Resolves when the promise does, or after a time. */
const atMost = (ms: number, promise: Promise<unknown>) =>
  new Promise<void>((resolve) => {
    const timer = setTimeout(resolve, ms);
    void promise.then(() => {
      clearTimeout(timer);
      resolve();
    });
  });

export function newPhone(host: PhoneHost) {
  const { session } = host;
  const { now } = session.clock;
  /** The calls that have not ended, or whose legs are still reported. */
  const all = new Set<LiveCall>();
  const byId = new Map<string, LiveCall>();
  const owners = new WeakMap<Invitation, LiveCall>();
  /** The calls that have not ended. */
  let calls: readonly Call[] = [];
  /** One promise for each hang-up that a new invitation waits for. */
  const hangUps = new Set<Promise<void>>();

  const decline = (invitation: IncomingInvitation) => {
    void invitation.refuse();
    const { id, peer, content, channelId } = invitation;
    if (!owners.has(invitation)) host.turnedAway({ id, peer, content, channelId });
  };

  const callHost: CallHost = {
    session,
    callWaiting: host.callWaiting,
    recordOf: host.recordOf,
    route(id, live) {
      if (live) byId.set(id, live);
      else byId.delete(id);
    },
    changed({ call }, before) {
      calls = Array.from(all, (live) => live.call).filter(({ end }) => !end);
      host.changed();
      if (call.state === "ending" && isEngaged(before)) {
        const wait: Promise<void> = atMost(hangUpWaitMs, call.ended).then(() => void hangUps.delete(wait));
        hangUps.add(wait);
      }
      if (isEngaged(call.state) && !isEngaged(before) && !host.callWaiting) host.live().filter(rings).forEach(decline);
    },
    done: (live) => all.delete(live),
  };

  const add = (invitations: readonly Invitation[]) => {
    const live = newLiveCall(callHost, invitations);
    invitations.forEach((invitation) => owners.set(invitation, live));
    all.add(live);
    live.update();
    return live.call;
  };

  const crossing = newCrossing({
    ...host,
    live: () => host.live().filter((invitation) => owners.has(invitation)),
    join(invitation, own) {
      if (owners.has(invitation)) {
        void invitation.accept(); // meanwhile a push has made it a separate call
        return;
      }
      const live = owners.get(own)!;
      live.join(invitation);
      if (live.call.invitation === invitation) owners.set(invitation, live);
    },
    joining: (own, decided) => owners.get(own)!.holdUntil(decided),
  });

  const reportAgain = (leg: Leg) => {
    leg.changed = true;
  };

  session.extend({
    active: () => Array.from(all).some((live) => live.waiting()),
    receive({ leg: view, callMessage, messageError }) {
      const live = byId.get((view ?? callMessage ?? messageError)?.invitationId ?? "");
      if (!live) return;
      if (view) live.receiveView(view);
      else if (callMessage) live.receiveMessage(callMessage);
      // The stream's timer repeats a message that was rejected. But NOT_FOUND may also mean that the node lacks the
      // leg.
      else if (messageError?.error?.endsWith("NOT_FOUND")) live.apply(reportAgain);
    },
    welcomed({ callGraceMs }) {
      all.forEach((live) => live.apply(callGraceMs ? reportAgain : (leg) => markAway(leg, now(), 0)));
    },
    disconnected(since, sleptMs) {
      all.forEach((live) => live.apply((leg) => markAway(leg, since, sleptMs)));
    },
    tick: () => all.forEach((live) => live.update()),
    ended() {
      all.forEach((live) => {
        if (!host.recordOf(live.call.invitation).expected) live.apply((leg) => endSession(leg, now()));
      });
    },
  });

  return {
    calls: () => calls,

    /** Whether an invitation belongs to a call. */
    owns: (invitation: Invitation) => owners.has(invitation),

    /** Returns a promise if a new invitation has to wait, because its callee may still be busy with this device. */
    hangingUp: () => (hangUps.size ? Promise.all(hangUps) : undefined),

    /**
     * Called when an invitation arrives. If it returns a promise, the invitation must not be shown until the promise
     * resolves.
     */
    arrived(invitation: IncomingInvitation): Promise<unknown> | undefined {
      const engaged = () => calls.filter(({ state }) => isEngaged(state));
      const mayCross = calls.length && !host.recordOf(invitation).expected;
      if (host.callWaiting || !engaged().length) return mayCross ? crossing.arrived(invitation) : undefined;
      return atMost(declineAfterMs, Promise.all(engaged().map(({ ended }) => ended))).then(() => {
        if (engaged().length && rings(invitation)) decline(invitation);
      });
    },

    /** Returns the call of an incoming invitation, and makes it if there is none. */
    ring: (invitation: IncomingInvitation) => (owners.get(invitation)?.call ?? add([invitation])) as IncomingCall,

    /** Returns the call with these users. `invite` sends its invitations, unless there is such a call already. */
    call(users: readonly string[], invite: () => readonly Invitation[]): Call {
      const wanted = new Set(users);
      const same = ({ direction, peer, invitations }: Call) =>
        direction === "incoming"
          ? wanted.has(peer)
          : invitations.length === wanted.size && invitations.every((i) => wanted.has(i.peer));
      const ringing = host.live().find((i): i is IncomingInvitation => rings(i) && wanted.has(i.peer));
      const call =
        calls.find((c) => !c.outcome && c.state !== "ending" && same(c)) ?? add(ringing ? [ringing] : invite());
      if (call.direction === "incoming") void call.accept();
      return call;
    },
  };
}
