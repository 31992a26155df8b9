/**
 * The other users of a call, in the form that the application sees.
 *
 * @module
 */

import type { Call, Member, MemberState } from "./call.js";
import type { Invitation } from "../invitations/invitation.js";
import type { Push } from "../push/links.js";
import { microphoneField, microphoneStates, readSilence } from "./quality.js";
import type { InputFields, RosterFrame } from "../wire/frames.js";
import { withOthers } from "../wire/profile.js";

const states: MemberState[] = ["ringing", "connected", "reconnecting", "left"];

export const isSeated = ({ state }: Pick<Member, "state">): boolean =>
  state === "connected" || state === "reconnecting";

/** The caller of an open call has no `groupId` until shortly after the first answer. */
export const isGroup = (call: Call): boolean => !!call.groupId || call.open;

export const memberRings = (call: Call, user: string): boolean =>
  call.members.some((member) => member.user === user && member.state === "ringing");

/** Returns the title of an incoming call. Until the offer has brought a roster, only a push can count the others. */
export function ringTitle(call: Call, caller: string, push?: Push): string {
  const others = call.members.filter(({ user, state }) => user !== call.peer && state !== "left");
  const waiting = push?.transferred_name || push?.transferred;
  return withOthers(caller, call.groupId ? others.length : Number(push?.others), waiting);
}

/** The fields that a PeerLeg and a CallMember have about another user's leg. */
export interface SeatFields extends InputFields {
  hold?: boolean;
  legId?: number;
  leads?: boolean;
}

export const readSeat = (frame: SeatFields): Omit<Member, "user" | "name" | "picture" | "state"> => ({
  held: !!frame.hold,
  muted: !!frame.muted,
  cameraOff: !!frame.cameraOff,
  microphone: microphoneStates.find((state) => microphoneField(state) === frame.microphone) ?? "missing",
  ...(frame.microphoneSilence && { microphoneSilence: readSilence(frame.microphoneSilence) }),
  legId: frame.legId ?? 0,
  leads: !!frame.leads,
});

/** Converts a roster, and takes what it lacks from `known`. It skips members in a state of a newer version. */
export const readMembers = ({ members = [] }: RosterFrame, known: readonly Member[] = []): Member[] =>
  members.flatMap(({ user = "", ...frame }) => {
    const state = states.find((name) => frame.state === `MEMBER_STATE_${name.toUpperCase()}`);
    if (!state) return [];
    const before = known.find((member) => member.user === user);
    const [name, picture] = [frame.name || before?.name || "", frame.picture || before?.picture || ""];
    const seat = frame.legId ? readSeat(frame) : before;
    const person = { user, name, picture, state };
    const cancelable = state === "ringing" && !!frame.cancelable;
    return { ...readSeat({}), ...(isSeated(person) && seat), ...person, cancelable };
  });

/** Returns the members of a call that has no roster. */
export const invitedMembers = (invitations: readonly Invitation[]): Member[] =>
  invitations
    .filter(({ outcome }) => !outcome || outcome.outcome === "accepted")
    .map(({ peer, peerName, peerPicture, direction, outcome }) => ({
      ...readSeat({ leads: direction === "incoming" }),
      user: peer,
      name: peerName,
      picture: peerPicture,
      cancelable: false,
      state: outcome || direction === "incoming" ? "connected" : "ringing",
    }));
