/**
 * The state of a client, for React.
 *
 * @module
 */

import { useCallback, useEffect, useMemo, useSyncExternalStore } from "react";
import type { Call, IncomingCall } from "./calls/call.js";
import { isGroup } from "./calls/members.js";
import type { Client } from "./api/client.js";
import type { IncomingInvitation, Invitation, OutgoingInvitation } from "./invitations/invitation.js";
import type { ConnectionState } from "./session/session.js";
import { detailsOf } from "./wire/profile.js";
import type { CallDetails } from "./wire/profile.js";

export { useCallMedia } from "./react/media.js";
export type { CallMediaState, MemberMedia } from "./react/media.js";
export { Track } from "./react/track.js";
export type { TrackProps } from "./react/track.js";

export interface RingfleetState {
  readonly connection: ConnectionState;
  /** The invitations that ring here, or whose accept is not confirmed yet, the oldest first. */
  readonly incoming: readonly IncomingInvitation[];
  /** The invitations of this client that have not ended. */
  readonly outgoing: readonly OutgoingInvitation[];
  /** The call in progress, as in {@link CallsState}. */
  readonly call?: Call | undefined;
}

export interface CallsState {
  readonly connection: ConnectionState;
  /** The calls that ring here, the oldest first. */
  readonly ringing: readonly IncomingCall[];
  /** The call in progress: the last one that the user has made or accepted. A call on hold comes after the others. */
  readonly call: Call | undefined;
  /** All calls that have not ended, the oldest first. */
  readonly calls: readonly Call[];
  /** The call that has ended last, with its `outcome` and `end`. The next call or login clears it. */
  readonly ended: Call | undefined;
}

/**
 * The fields of a call that change. The optional ones are absent while they are unknown or false. `members` is present
 * in a group, in a call that can become one, and while the other side sends no sound or has its camera off.
 * `microphone` is absent while it is `ok`.
 */
export type CallSnapshot = Pick<Call, "state" | "peer" | "peerState" | "outcome" | "end"> &
  Partial<
    Pick<Call, "media" | "held" | "peerHeld" | "endsAt" | "joinable" | "members" | "canAdd" | "groupId" | "room">
  > &
  Partial<Pick<Call, "muted" | "cameraOff" | "microphone" | "microphoneSilence" | "qualityReason">> &
  CallDetails;

/** The fields of an invitation that change. */
export type InvitationSnapshot = Pick<OutgoingInvitation, "state" | "calleeOffline" | "outcome"> & CallDetails;

const rings = (call: Call): call is IncomingCall => call.direction === "incoming" && call.state === "ringing";

/** An incoming call that is being refused is not in progress. */
const isTaken = (call: Call) =>
  call.direction === "outgoing" || call.invitation.state === "accepting" || call.invitation.state === "accepted";

/** Numbers the calls in the order of their dial or accept, which may differ from the order of their rings. */
const takenAs = new WeakMap<Call, number>();
let takenCount = 0;

/** Neither a newer call that an accept has canceled, nor a call on hold, may hide the call in which the user talks. */
function inProgress(calls: readonly Call[]) {
  const taken = calls.filter(isTaken);
  for (const call of taken) if (!takenAs.has(call)) takenAs.set(call, ++takenCount);
  taken.sort((a, b) => takenAs.get(a)! - takenAs.get(b)!);
  const lasting = taken.filter(({ state }) => state !== "ending");
  return lasting.filter(({ held }) => !held).pop() ?? lasting.pop() ?? taken.pop();
}

/** Returns a value, and renders again when it has changed. */
const useValue = <T>(subscribe: (changed: () => void) => () => void, read: () => T) =>
  useSyncExternalStore(subscribe, read, read);

function useDetails(subscribe: (changed: () => void) => () => void, call: Call | Invitation): CallDetails {
  const name = useValue(subscribe, () => call.peerName);
  const picture = useValue(subscribe, () => call.peerPicture);
  const video = useValue(subscribe, () => call.video);
  return useMemo(() => detailsOf(name, picture, video), [name, picture, video]);
}

/**
 * Renders a component again whenever the connection or a call of the client changes. While it is mounted, each
 * invitation that rings becomes a call, as with a listener for `call`.
 */
export function useCalls(client: Client): CallsState {
  const subscribe = useCallback((changed: () => void) => client.on("change", changed), [client]);
  useEffect(() => client.on("call", () => undefined), [client]);
  const connection = useValue(subscribe, () => client.connection);
  const calls = useValue(subscribe, () => client.calls);
  const ended = useValue(subscribe, () => client.endedCall);
  return useMemo(
    () => ({ connection, ringing: calls.filter(rings), call: inProgress(calls), calls, ended }),
    [connection, calls, ended],
  );
}

/** Renders a component again whenever a call changes, and returns its state. A component under `memo` needs it. */
export function useCall(call: Call): CallSnapshot {
  const subscribe = useCallback((changed: () => void) => call.on("change", changed), [call]);
  const state = useValue(subscribe, () => call.state);
  const peer = useValue(subscribe, () => call.peer);
  const peerState = useValue(subscribe, () => call.peerState);
  const outcome = useValue(subscribe, () => call.outcome);
  const end = useValue(subscribe, () => call.end);
  const details = useDetails(subscribe, call);
  const media = useValue(subscribe, () => call.media);
  const held = useValue(subscribe, () => call.held);
  const peerHeld = useValue(subscribe, () => call.peerHeld);
  const endsAt = useValue(subscribe, () => call.endsAt);
  const joinable = useValue(subscribe, () => call.joinable);
  const muted = useValue(subscribe, () => call.muted);
  const cameraOff = useValue(subscribe, () => call.cameraOff);
  const microphone = useValue(subscribe, () => call.microphone !== "ok" && call.microphone);
  const microphoneSilence = useValue(subscribe, () => call.microphoneSilence);
  const qualityReason = useValue(subscribe, () => call.qualityReason);
  const members = useValue(subscribe, () => hasNotableMembers(call) && call.members);
  const canAdd = useValue(subscribe, () => call.canAdd);
  const groupId = useValue(subscribe, () => call.groupId);
  const room = useValue(subscribe, () => call.room);
  return useMemo(() => {
    const optional = { media, held, peerHeld, endsAt, joinable, members, canAdd, groupId, room };
    const inputs = { muted, cameraOff, microphone, microphoneSilence };
    const present = Object.entries({ ...optional, ...inputs, qualityReason }).filter(([, value]) => value);
    return { state, peer, peerState, outcome, end, ...details, ...Object.fromEntries(present) };
  }, [
    state,
    peer,
    peerState,
    outcome,
    end,
    details,
    media,
    held,
    peerHeld,
    endsAt,
    joinable,
    members,
    canAdd,
    groupId,
    room,
    muted,
    cameraOff,
    microphone,
    microphoneSilence,
    qualityReason,
  ]);
}

/**
 * Renders a component again whenever the connection or an invitation of the client changes. Create the client outside
 * of components. This hook does not log in, so the application must.
 */
export function useRingfleet(client: Client): RingfleetState {
  const subscribe = useCallback((changed: () => void) => client.on("change", changed), [client]);
  const connection = useValue(subscribe, () => client.connection);
  const invitations = useValue(subscribe, () => client.invitations);
  const calls = useValue(subscribe, () => client.calls);
  return useMemo(
    () => ({
      connection,
      incoming: invitations.filter((call) => call.direction === "incoming"),
      outgoing: invitations.filter((call) => call.direction === "outgoing"),
      call: inProgress(calls),
    }),
    [connection, invitations, calls],
  );
}

/**
 * Renders a component again whenever an invitation changes, and returns its state. An invitation stays the same object
 * while its state changes, so a component under `memo` needs this hook.
 */
export function useInvitation(invitation: Invitation): InvitationSnapshot {
  const subscribe = useCallback((changed: () => void) => invitation.on("change", changed), [invitation]);
  const state = useValue(subscribe, () => invitation.state);
  const calleeOffline = useValue(subscribe, () => invitation.direction === "outgoing" && invitation.calleeOffline);
  const details = useDetails(subscribe, invitation);
  return useMemo(
    () => ({ state, calleeOffline, outcome: invitation.outcome, ...details }),
    [invitation, state, calleeOffline, details],
  );
}

function hasNotableMembers(call: Call) {
  const hasSomethingOff = call.members.some(
    ({ muted, cameraOff, microphone, microphoneSilence }) =>
      muted || cameraOff || microphone !== "ok" || microphoneSilence,
  );
  return isGroup(call) || call.canAdd || hasSomethingOff;
}
