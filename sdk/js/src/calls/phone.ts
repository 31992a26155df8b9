/**
 * All calls of one client, and the rules between them: a double click rings once, two calls that cross become one, and
 * without call waiting a device is in one call at a time.
 *
 * @module
 */

import type { TurnedAway } from "../session/availability.js";
import { isOver } from "./call.js";
import type { Call, CallState, IncomingCall } from "./call.js";
import { atMost } from "../platform/clock.js";
import { detailsOf } from "../wire/profile.js";
import { newCrossing } from "../invitations/crossing.js";
import type { CrossingHost } from "../invitations/crossing.js";
import type { IncomingInvitation, Invitation } from "../invitations/invitation.js";
import { endSession, hangUpWaitMs, logOut, markAway } from "./leg.js";
import type { Leg } from "./leg.js";
import { newLiveCall } from "./live-call.js";
import type { CallHost, LiveCall } from "./live-call.js";
import { loginLegs, welcomeLeg } from "./login-legs.js";
import { isGroup } from "./members.js";
import { rivalryOf } from "./rivals.js";
import type { Session } from "../session/session.js";
import type { LegView } from "../wire/frames.js";

export interface PhoneHost extends Omit<CrossingHost, "join"> {
  readonly session: Session;
  readonly callWaiting: boolean;
  readonly joinable: () => boolean;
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

export type Phone = ReturnType<typeof newPhone>;

export function newPhone(host: PhoneHost) {
  const { session } = host;
  const { now, after } = session.clock;
  /** The calls that have not ended, or whose legs are still reported. */
  const all = new Set<LiveCall>();
  const byId = new Map<string, LiveCall>();
  const owners = new WeakMap<Invitation, LiveCall>();
  /** The calls that have not ended. */
  let calls: readonly Call[] = [];
  let endedCall: Call | undefined;
  /** One promise for each hang-up that a new invitation waits for. */
  const hangUps = new Set<Promise<void>>();
  /** The invitations of the calls that the page had before a reload. They ran together there. */
  const reloaded = new WeakSet<Invitation>();

  const hangingUp = () => (hangUps.size ? Promise.all(hangUps) : undefined);

  /** Refuses an invitation because the user is in a call, unless the invitation may interrupt that call. */
  const decline = (invitation: Invitation) => {
    const record = host.recordOf(invitation);
    if (!rings(invitation) || record.interrupts) return;
    record.busy = true;
    void invitation.refuse();
    const { id, peer, content, channelId, peerName, peerPicture, video } = invitation;
    if (!owners.has(invitation))
      host.turnedAway({ id, peer, content, channelId, ...detailsOf(peerName, peerPicture, video) });
  };

  const runTogether = (earlier: Call, later: Call) => {
    const isHeld = !!rivalryOf(earlier).holdable && isEngaged(earlier.state);
    return isHeld || [earlier, later].every(({ invitation }) => reloaded.has(invitation));
  };

  /** Returns the calls that must end for `chosen` without call waiting. */
  const rivalsOf = (chosen: Call) =>
    calls
      .filter((call) => call.direction === "outgoing" || isEngaged(call.state))
      .filter((call) => call !== chosen && !runTogether(call, chosen));

  /** Whether the caller of `ring` has asked this user first in `call`. The node ends that call at the accept. */
  const hasAskedFor = (call: Call, ring: Call) => {
    const isHandOver = isGroup(ring) && !ring.returned && host.recordOf(ring.invitation).interrupts;
    return isHandOver && call.state === "active" && !isGroup(call) && call.peer === ring.peer;
  };

  const endedByAccept = (ring: Call) => {
    const rivals = host.callWaiting ? [] : rivalsOf(ring);
    return calls.filter((call) => !isOver(call) && (rivals.includes(call) || hasAskedFor(call, ring)));
  };

  const endOthers = (chosen: Call) => {
    for (const call of rivalsOf(chosen)) {
      const record = host.recordOf(call.invitation);
      if (record.expected) record.busy = true; // its accept was never sent, so the hang-up becomes a refusal
      void call.hangUp();
    }
    host.live().forEach(decline);
  };

  const callHost: CallHost = {
    session,
    callWaiting: host.callWaiting,
    recordOf: host.recordOf,
    joinable: host.joinable,
    hangingUp,
    route: (id, live) => byId.set(id, live),
    unroute: (id, live) => byId.get(id) === live && byId.delete(id),
    changed({ call }, before) {
      calls = Array.from(all, (live) => live.call).filter(({ end }) => !end);
      if (call.state === "ended" && before !== "ended") endedCall = call;
      host.changed();
      if (call.state === "ending" && isEngaged(before)) {
        const wait: Promise<void> = atMost(after, hangUpWaitMs, call.ended).then(() => void hangUps.delete(wait));
        hangUps.add(wait);
      }
      if (isEngaged(call.state) && !isEngaged(before) && !host.callWaiting) endOthers(call);
    },
    done: (live) => all.delete(live),
  };

  const add = (invitations: readonly Invitation[], seat?: LegView) => {
    const live = newLiveCall(callHost, invitations);
    invitations.forEach((invitation) => owners.set(invitation, live));
    rivalryOf(live.call).endedByAccept = () => endedByAccept(live.call);
    rivalryOf(live.call).others = () => calls.filter((call) => call !== live.call);
    if (seat) rivalryOf(live.call).takenOver = reloaded.has(live.call.invitation) ? "reload" : "move";
    all.add(live);
    endedCall = undefined;
    if (seat) live.takeSeat(seat);
    else live.update();
    return live.call;
  };

  const acceptByDialling = ({ call, dropVideo }: LiveCall, video: boolean) => {
    if (call.direction !== "incoming" || call.state !== "ringing") return;
    if (!video) dropVideo();
    void call.accept();
  };

  const crossing = newCrossing({
    ...host,
    live: () => host.live().filter((invitation) => owners.has(invitation)),
    join(invitation, own) {
      const live = owners.get(own)!;
      if (owners.has(invitation)) {
        // A push has made it a call of its own.
        if (live.call.state !== "ending") acceptByDialling(owners.get(invitation)!, own.video);
        return;
      }
      live.join(invitation);
      if (live.call.invitation === invitation) owners.set(invitation, live);
    },
    joining: (own, decided) => owners.get(own)!.holdUntil(decided),
  });

  const reportAgain = (leg: Leg) => {
    leg.changed = true;
  };

  /** A login that ends sends no hang-up, which would have brought the acknowledgements and the summary of the media. */
  const sendLastReports = () =>
    all.forEach((live) => {
      live.flushAcks();
      if (live.hasMedia()) live.apply(reportAgain);
    });

  const leave = (live: LiveCall) => {
    live.flushAcks();
    live.apply((leg) => logOut(leg, now()));
  };

  session.extend({
    active: () => Array.from(all).some((live) => live.waiting()),
    needsConnection: () => all.size > 0,
    legs: () => Array.from(all).flatMap((live) => live.answeredLeg() ?? []),
    loginLegs: (room) => loginLegs(Array.from(all), room),
    hasMedia: () => Array.from(all).some((live) => live.hasMedia()),
    loggingOut() {
      if (host.joinable()) all.forEach(leave);
      else sendLastReports();
    },
    leavingPage: sendLastReports,
    deadlines: () => Array.from(all).flatMap((live) => live.deadlines()),
    receive({ leg: view, callMessage, messageError }) {
      const live = byId.get((view ?? callMessage ?? messageError)?.invitationId ?? "");
      if (!live) return;
      if (view) live.receiveView(view);
      else if (callMessage) live.receiveMessage(callMessage);
      // The stream's timer repeats a message that was rejected. But NOT_FOUND may also mean that the node lacks the
      // leg.
      else if (messageError?.error?.endsWith("NOT_FOUND")) live.apply(reportAgain);
    },
    welcomed: (welcome) => all.forEach((live) => live.apply((leg) => welcomeLeg(leg, welcome))),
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

    endedCall: () => endedCall,

    forgetEnded() {
      endedCall = undefined;
    },

    /** Returns the leg of an answered call. */
    legOf: (call: Call) => owners.get(call.invitation)?.answeredLeg(),

    /** Adds the call that the node has given to a new leg with this view. */
    joined(invitation: Invitation, view: LegView, afterReload: boolean) {
      if (afterReload) reloaded.add(invitation);
      byId.get(invitation.id)?.apply((earlier) => endSession(earlier, now()));
      return add([invitation], view);
    },

    /**
     * Continues the call of an invitation to an address with the invitations that `invite` sends to its users. If one
     * of them is calling this device, that call is accepted instead.
     */
    redirect(dialed: Invitation, users: readonly string[], invite: () => readonly Invitation[]) {
      const live = owners.get(dialed)!;
      if (live.call.invitation !== dialed) return; // it has joined a crossing call
      const ringing = host.live().find((i) => rings(i) && users.includes(i.peer) && !host.recordOf(i).separate);
      if (ringing) {
        void live.call.hangUp();
        if (!owners.has(ringing)) add([ringing]);
        acceptByDialling(owners.get(ringing)!, dialed.video);
        return;
      }
      const team = invite();
      team.forEach((invitation) => owners.set(invitation, live));
      live.redirect(team);
    },

    /** Whether an invitation belongs to a call. */
    owns: (invitation: Invitation) => owners.has(invitation),

    /** Returns a promise if a new invitation has to wait, because its callee may still be busy with this device. */
    hangingUp,

    /**
     * Called when an invitation arrives. If it returns a promise, the invitation must not be shown until the promise
     * resolves.
     */
    arrived(invitation: IncomingInvitation): Promise<unknown> | undefined {
      const engaged = () => calls.filter(({ state }) => isEngaged(state));
      const record = host.recordOf(invitation);
      // A push may be late, so only its offer is a reason to give up a call.
      if (record.expected) record.offered = () => void crossing.arrived(invitation);
      if (host.callWaiting || record.interrupts || !engaged().length)
        return calls.length && !record.expected ? crossing.arrived(invitation) : undefined;
      const mayRing = new Promise((resolve) => {
        void Promise.all(engaged().map(({ ended }) => ended)).then(resolve);
        invitation.on("change", () => record.interrupts && resolve(undefined)); // the offer may know more than the push
      });
      return atMost(after, declineAfterMs, mayRing).then(() => {
        if (engaged().length) decline(invitation);
      });
    },

    /** Returns the call of an incoming invitation, and makes it if there is none. */
    ring: (invitation: IncomingInvitation) => (owners.get(invitation)?.call ?? add([invitation])) as IncomingCall,

    /** Returns the call with these users. `invite` sends its invitations, unless there is such a call already. */
    call(users: readonly string[], video: boolean, open: boolean, invite: () => readonly Invitation[]): Call {
      const wanted = new Set(users);
      const merges = (i: Invitation) => !open && wanted.has(i.peer) && !host.recordOf(i).separate;
      const same = ({ direction, invitation, invitations, address }: Call) => {
        if (direction === "incoming") return merges(invitation);
        const dialed = address ? [address] : invitations.map(({ peer }) => peer);
        return dialed.length === wanted.size && dialed.every((user) => wanted.has(user));
      };
      const ringing = host.live().find((i): i is IncomingInvitation => rings(i) && merges(i));
      const call =
        calls.find((c) => !c.outcome && c.state !== "ending" && c.open === open && same(c)) ??
        add(ringing ? [ringing] : invite());
      acceptByDialling(owners.get(call.invitation)!, video);
      return call;
    },
  };
}
