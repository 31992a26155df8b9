/**
 * The legs that ask to take over a call, from another device or from the page before a reload (docs/protocol-calls.md,
 * "Joining a call").
 *
 * @module
 */

import type { Call } from "./call.js";
import type { Phone } from "./phone.js";
import type { Invitation } from "../invitations/invitation.js";
import { randomId } from "../invitations/table.js";
import type { InvitationRecord } from "../invitations/table.js";
import { leaveNote, takeNote } from "../platform/page-note.js";
import type { Query } from "../session/queries.js";
import type { Session } from "../session/session.js";
import type { LegFrame, LegView, OngoingAnswer, OngoingCallFrame } from "../wire/frames.js";
import { RingfleetError } from "../wire/outcome.js";

/** A call of the user that this client can join. */
export interface OngoingCall extends Pick<
  Call,
  "id" | "direction" | "peer" | "peerName" | "peerPicture" | "video" | "channelId" | "talkMs"
> {
  /** The device that has the call. */
  readonly device: string;
  /** False if the app that has the call is disconnected, was closed or was restarted. */
  readonly connected: boolean;
}

export interface JoinsHost {
  readonly session: Session;
  readonly phone: Phone;
  readonly joinable: boolean;
  readonly callWaiting: boolean;
  ask(query: Query): Promise<OngoingAnswer>;
  invitationOf(record: InvitationRecord): Invitation;
  /** A reloaded page has got its call back. */
  rejoined(call: Call): void;
}

/** The leg that a join replaces. */
type Seat = Pick<OngoingCallFrame, "invitationId" | "side" | "peer" | "legId"> & { hold?: boolean };

interface Pending {
  readonly seat: Seat;
  readonly leg: LegFrame;
  readonly waiters: { resolve(call: Call): void; reject(error: RingfleetError): void }[];
}

const listTimeoutMs = 30_000;

const errors: Record<string, [code: string, message: string]> = {
  NOT_JOINABLE: ["FORBIDDEN", "both apps need the option joinable, and nodes that know it"],
  SEND_RATE: ["LIMIT_EXCEEDED", "this user calls and joins too fast"],
  CALL_MOVED: ["NOT_FOUND", "another device has just taken over the call"],
};

function joinError(cause: string) {
  const [code, message] = errors[cause] ?? ["NOT_FOUND", "the user has no such call in which both apps are joinable"];
  return new RingfleetError(code, message, undefined, cause);
}

function describe(frame: OngoingCallFrame): OngoingCall {
  const { invitationId: id, peer, peerName = "", peerPicture = "", video = false, channelId = "" } = frame;
  const { talkMs = 0, device = "", connected = false } = frame;
  const direction = frame.side === "SIDE_CALLER" ? "outgoing" : "incoming";
  return { id, direction, peer, peerName, peerPicture, video, channelId, talkMs, device, connected };
}

export function newJoins(host: JoinsHost) {
  const { session, phone } = host;
  const pending = new Map<string, Pending>();
  let graceMs = 0;
  /** When the pending joins fail, because there is no connection; 0: there is one. */
  let giveUpAt = 0;

  const active = (id: string) => phone.calls().find((call) => call.id === id && call.state === "active");

  const query = () =>
    host
      .ask({
        frame: (requestId) => ({ queryCalls: { requestId } }),
        unsupported: ({ maxAbsenceMs }) => !maxAbsenceMs && "this node cannot list ongoing calls",
        timeoutMs: listTimeoutMs,
        patient: true,
      })
      .then(
        ({ calls = [] }) => calls,
        (error: unknown) => {
          const node = session.welcome();
          if (node && !node.maxAbsenceMs) return [];
          throw error;
        },
      );

  const askFor = (seat: Seat) =>
    new Promise<Call>((resolve, reject) => {
      const { invitationId, side, peer, legId: replaces } = seat;
      if (!pending.has(invitationId)) {
        const busy = !host.callWaiting;
        const leg = { invitationId, legId: randomId(), side, peer, busy, keepsTicket: true, joinable: true, replaces };
        pending.set(invitationId, { seat, leg, waiters: [] });
        session.send({ leg });
        session.checkLiveness();
      }
      pending.get(invitationId)!.waiters.push({ resolve, reject });
    });

  const admitted = ({ seat, waiters }: Pending, view: LegView) => {
    const { id, direction, peer, channelId, peerName, peerPicture, video } = describe(view.joined!);
    const record = session.invitations.answeredEarlier(direction === "outgoing", id, peer, channelId);
    const call = phone.joined(host.invitationOf({ ...record, peerName, peerPicture, video }), view);
    call.hold(!!seat.hold);
    waiters.forEach((waiter) => waiter.resolve(call));
  };

  const failAll = (error: RingfleetError) => {
    pending.forEach(({ waiters }) => waiters.forEach((waiter) => waiter.reject(error)));
    pending.clear();
  };

  const tick = () => {
    if (pending.size && session.clock.due(giveUpAt)) failAll(joinError("NO_SUCH_CALL"));
  };

  session.extend({
    active: () => pending.size > 0,
    receive({ leg: view }) {
      const join = pending.get(view?.invitationId ?? "");
      if (!view || !join || join.leg.legId !== view.legId || !(view.joinError || view.joined)) return;
      pending.delete(join.leg.invitationId);
      if (view.joinError) join.waiters.forEach((waiter) => waiter.reject(joinError(view.joinError!)));
      else admitted(join, view);
    },
    welcomed({ callGraceMs = 0, maxAbsenceMs }) {
      [graceMs, giveUpAt] = [callGraceMs, 0];
      if (!maxAbsenceMs) failAll(joinError("NOT_JOINABLE"));
      pending.forEach(({ leg }) => session.send({ leg }));
      if (!host.joinable || !maxAbsenceMs) return;
      // If the call has ended or moved meanwhile, the page just has no call.
      for (const seat of takeNote<Seat>(session.user())) askFor(seat).then(host.rejoined, () => undefined);
    },
    disconnected(since) {
      giveUpAt = giveUpAt || since + graceMs;
      tick();
    },
    tick,
    leavingPage() {
      const legs = phone
        .calls()
        .flatMap((call) => (call.joinable && call.state === "active" && phone.legOf(call)) || []);
      const seats: Seat[] = [...legs, ...Array.from(pending.values(), ({ seat }) => seat)];
      leaveNote(
        session.user(),
        seats.map(({ invitationId, side, peer, legId, hold }) => ({ invitationId, side, peer, legId, hold })),
      );
    },
    ended: failAll,
  });

  return {
    list: async () => (await query()).map(describe).filter(({ id }) => !active(id) && !pending.has(id)),

    async join(id: string): Promise<Call> {
      if (!host.joinable) throw joinError("NOT_JOINABLE");
      const listed = active(id) || pending.has(id) ? [] : await query();
      const seat = pending.get(id)?.seat ?? listed.find(({ invitationId }) => invitationId === id);
      const call = active(id);
      if (call) return call;
      if (!seat || !session.open() || phone.calls().some((other) => other.id === id)) throw joinError("NO_SUCH_CALL");
      return askFor(seat);
    },
  };
}
