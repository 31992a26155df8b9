/**
 * The other users of a call, in the form that the application sees.
 *
 * @module
 */

import type { Call, Member, MemberState } from "./call.js";
import type { Invitation } from "../invitations/invitation.js";
import type { RosterFrame } from "../wire/frames.js";

const states: MemberState[] = ["ringing", "connected", "reconnecting", "left"];

export const isSeated = ({ state }: Pick<Member, "state">): boolean =>
  state === "connected" || state === "reconnecting";

/** The caller of an open call has no `groupId` until shortly after the first answer. */
export const isGroup = (call: Call): boolean => !!call.groupId || call.open;

/** Converts a roster, and takes what it lacks from `known`. It skips members in a state of a newer version. */
export const readMembers = ({ members = [] }: RosterFrame, known: readonly Member[] = []): Member[] =>
  members.flatMap(({ user = "", hold, ...frame }) => {
    const state = states.find((name) => frame.state === `MEMBER_STATE_${name.toUpperCase()}`);
    if (!state) return [];
    const before = known.find((member) => member.user === user);
    const [name, picture] = [frame.name || before?.name || "", frame.picture || before?.picture || ""];
    const {
      legId = 0,
      leads = false,
      held = false,
    } = (isSeated({ state }) && (frame.legId ? { ...frame, held: hold } : before)) || {};
    return { user, name, picture, state, held, legId, leads };
  });

/** Returns the members of a call that has no roster. */
export const invitedMembers = (invitations: readonly Invitation[]): Member[] =>
  invitations
    .filter(({ outcome }) => !outcome || outcome.outcome === "accepted")
    .map(({ peer, peerName, peerPicture, direction, outcome }) => ({
      user: peer,
      name: peerName,
      picture: peerPicture,
      state: outcome || direction === "incoming" ? "connected" : "ringing",
      held: false,
      legId: 0,
      leads: direction === "incoming",
    }));
