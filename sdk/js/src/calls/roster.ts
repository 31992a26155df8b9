/**
 * What a leg knows of its group call: the last roster, and a stream for each member (docs/clients/protocol-groups.md).
 *
 * Nothing here reads a clock or a socket.
 *
 * @module
 */

import type { Member } from "./call.js";
import { giveUp, newMail } from "./mail.js";
import type { Mail } from "./mail.js";
import { isSeated, readMembers } from "./members.js";
import type { LegGroup, RosterFrame } from "../wire/frames.js";
import { newStream, setConnected } from "../wire/stream.js";
import type { Stream } from "../wire/stream.js";

/** The exchange with one member who is connected or reconnecting. */
export interface Link {
  /** Undefined until a roster has named the member's leg. */
  stream?: Stream;
  mail: Mail;
  /** The event `members` has listed the member, so the app's messages may go there. */
  listed?: boolean;
  /** The app needs no event `memberJoined` for this stream. */
  announced?: boolean;
  /** The app has reported the member's media as connected. */
  heard?: boolean;
}

export interface Roster {
  /** Empty until the node has sent a roster. */
  callId: string;
  /** For the caller of an open call: the group of its Sends. */
  readonly name?: string;
  open: boolean;
  members: readonly Member[];
  readonly links: Map<string, Link>;
}

export const newRoster = (name?: string): Roster => ({ callId: "", name, open: !!name, members: [], links: new Map() });

/** Replaces the members, and makes the links follow them. */
export function setMembers(roster: Roster, members: readonly Member[]): void {
  const { links } = roster;
  const seated = members.filter(isSeated);
  roster.members = members;
  for (const [user, { mail }] of links) {
    if (seated.some((member) => member.user === user)) continue;
    giveUp(mail);
    links.delete(user);
  }
  for (const { user, legId } of seated) {
    const link = links.get(user) ?? { mail: newMail() };
    links.set(user, link);
    if (!legId || link.stream?.legId === legId) continue;
    if (link.stream) {
      giveUp(link.mail);
      link.mail = newMail();
      link.announced = false;
    }
    link.stream = newStream(legId);
  }
}

export function applyRoster(roster: Roster, frame: RosterFrame, samePaths?: boolean): void {
  roster.callId = frame.callId ?? "";
  roster.open = !!frame.open;
  setMembers(roster, readMembers(frame, roster.members));
  for (const { user = "", state, legId } of frame.members ?? []) {
    const stream = roster.links.get(user)?.stream;
    if (stream) setConnected(stream, !!legId && state === "MEMBER_STATE_CONNECTED", samePaths);
  }
}

export const heardUsers = ({ members, links }: Roster): string[] =>
  members.map(({ user }) => user).filter((user) => links.get(user)?.heard);

export const seatedUsers = (members: readonly Member[]): string[] => members.filter(isSeated).map(({ user }) => user);

const unlessEmpty = (users: string[]) => (users.length ? users : undefined);

/** Returns the field `group` of a Leg. */
export function groupField(roster: Roster): LegGroup {
  const { callId, name, members } = roster;
  const hears = unlessEmpty(heardUsers(roster));
  return callId ? { callId, users: unlessEmpty(seatedUsers(members)), hears } : { name, hears };
}
