/**
 * The legs that ask to take over a call, from another device or from the page before a reload
 * (docs/clients/protocol-calls.md, "Joining a call").
 *
 * @module
 */

import type { Call, Member } from "./call.js";
import { readMembers } from "./members.js";
import { seatedUsers } from "./roster.js";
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
  /** This and the next properties are present for a group. */
  readonly groupId?: string;
  readonly open?: boolean;
  readonly members?: readonly Member[];
}

export interface JoinsHost {
  readonly session: Session;
  readonly phone: Phone;
  readonly joinable: () => boolean;
  readonly callWaiting: boolean;
  ask(query: Query): Promise<OngoingAnswer>;
  invitationOf(record: InvitationRecord): Invitation;
  /** A reloaded page has got its call back. */
  rejoined(call: Call): void;
}

/** The leg that a join replaces. */
type Seat = Pick<OngoingCallFrame, "invitationId" | "side" | "peer" | "legId"> &
  Pick<LegFrame, "hold" | "muted" | "cameraOff" | "group"> & { afterReload?: boolean };

interface Pending {
  readonly seat: Seat;
  readonly leg: LegFrame;
  readonly waiters: { resolve(call: Call): void; reject(error: RingfleetError): void }[];
}

const listTimeoutMs = 30_000;

const errors: Record<string, [code: string, message: string]> = {
  NOT_JOINABLE: ["FORBIDDEN", "both apps need the option joinable"],
  SEND_RATE: ["LIMIT_EXCEEDED", "this user calls and joins too fast"],
  CALL_MOVED: ["NOT_FOUND", "another device has just taken over the call"],
  CALL_FULL: ["LIMIT_EXCEEDED", "the call has no free seat"],
  MEMBER_REMOVED: ["FORBIDDEN", "the back end has removed the user from this call"],
  GROUPS_UNSUPPORTED: ["FORBIDDEN", "a group call needs the client's option groups"],
};

function joinError(cause: string) {
  const [code, message] = errors[cause] ?? ["NOT_FOUND", "the user has no such call in which both apps are joinable"];
  return new RingfleetError(code, message, undefined, cause);
}

function describe(frame: OngoingCallFrame): OngoingCall {
  const { invitationId: id, peer, peerName = "", peerPicture = "", video = false, channelId = "" } = frame;
  const { talkMs = 0, device = "", connected = false, roster } = frame;
  const group = roster && { groupId: roster.callId, open: !!roster.open, members: readMembers(roster) };
  const direction = frame.side === "SIDE_CALLER" ? "outgoing" : "incoming";
  return { id, direction, peer, peerName, peerPicture, video, channelId, talkMs, device, connected, ...group };
}

const seatOf = ({ roster, ...frame }: OngoingCallFrame): Seat => ({
  ...frame,
  group: roster && { callId: roster.callId, users: seatedUsers(readMembers(roster)) },
});

/** The legs of one group have different invitations, so a call is also known by its group's id. */
const idsOf = ({ invitationId, group }: Seat) => (group?.callId ? [invitationId, group.callId] : [invitationId]);

export function newJoins(host: JoinsHost) {
  const { session, phone } = host;
  const pending = new Map<string, Pending>();
  let graceMs = 0;
  /** When the pending joins fail, because there is no connection; 0: there is one. */
  let giveUpAt = 0;

  const own = (ids: string[]) =>
    phone.calls().find(({ id, groupId }) => [id, groupId].some((each) => each && ids.includes(each)));

  const joining = (ids: string[]) =>
    Array.from(pending.values()).find(({ seat }) => idsOf(seat).some((id) => ids.includes(id)))?.seat;

  const isHere = (ids: string[]) => own(ids)?.state === "active" || !!joining(ids);

  const query = async () => {
    const frame = (requestId: string) => ({ queryCalls: { requestId } });
    const { calls = [] } = await host.ask({ frame, timeoutMs: listTimeoutMs, patient: true });
    return calls;
  };

  const askFor = (seat: Seat) =>
    new Promise<Call>((resolve, reject) => {
      const { invitationId, side, peer, legId: replaces } = seat;
      if (!pending.has(invitationId)) {
        const busy = !host.callWaiting;
        const leg: LegFrame = {
          invitationId,
          legId: randomId(),
          side,
          peer,
          busy,
          keepsTicket: true,
          joinable: true,
          replaces,
          inherits: true,
        };
        if (seat.group) leg.group = { callId: seat.group.callId, users: seat.group.users };
        pending.set(invitationId, { seat, leg, waiters: [] });
        session.send({ leg });
        session.checkLiveness();
      }
      pending.get(invitationId)!.waiters.push({ resolve, reject });
    });

  const admitted = ({ seat, waiters }: Pending, view: LegView) => {
    const { id, direction, peer, channelId, peerName, peerPicture, video } = describe(view.joined!);
    const record = session.invitations.answeredEarlier(direction === "outgoing", id, peer, channelId);
    record.roster = view.joined!.roster;
    record.relayOnly = view.joined!.relayOnly;
    const call = phone.joined(host.invitationOf({ ...record, peerName, peerPicture, video }), view, !!seat.afterReload);
    // The page before a reload may know of more than the nodes do.
    if (seat.hold) call.hold(true);
    if (seat.muted) call.mute(true);
    if (seat.cameraOff) call.setCameraOff(true);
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
    welcomed({ callGraceMs = 0 }) {
      [graceMs, giveUpAt] = [callGraceMs, 0];
      pending.forEach(({ leg }) => session.send({ leg }));
      if (!host.joinable()) return;
      // If the call has ended or moved meanwhile, the page just has no call.
      for (const seat of takeNote<Seat>(session.user()))
        askFor({ ...seat, afterReload: true }).then(host.rejoined, () => undefined);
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
        seats.map(({ invitationId, side, peer, legId, hold, muted, cameraOff, group }) => ({
          invitationId,
          side,
          peer,
          legId,
          hold,
          muted,
          cameraOff,
          group,
        })),
      );
    },
    ended: failAll,
  });

  return {
    list: async () =>
      (await query())
        .filter((frame) => !own([frame.roster?.callId ?? ""]) && !isHere(idsOf(seatOf(frame))))
        .map(describe),

    async join(id: string): Promise<Call> {
      if (!host.joinable()) throw joinError("NOT_JOINABLE");
      const listed = (isHere([id]) ? [] : await query()).map(seatOf).find((each) => idsOf(each).includes(id));
      const ids = listed ? idsOf(listed) : [id];
      const [seat, call] = [joining(ids) ?? listed, own(ids)];
      if (call?.state === "active") return call;
      if (!seat || !session.open() || call) throw joinError("NO_SUCH_CALL");
      return askFor(seat);
    },
  };
}
