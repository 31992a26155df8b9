/**
 * The name and the picture of a user. The node cleans both, so a client only keeps them from breaking a login.
 *
 * @module
 */

import { repairText } from "./check.js";
import type { PersonFields } from "./frames.js";

const maxName = 128;
const maxPicture = 512;

export interface Profile {
  name?: string;
  picture?: string;
}

/** Returns a profile that fits into a Login or a token. A long picture is dropped, because half a URL is useless. */
export const limitProfile = ({ name, picture }: Profile): Profile => ({
  name: repairText(name, maxName) || undefined,
  picture: picture && repairText(picture, maxPicture) === picture ? picture : undefined,
});

/** What a list or a notice shows about a call. Fields that are unknown or false are absent. */
export interface CallDetails {
  /** The other user's name. Show it as text, never as HTML. */
  readonly peerName?: string;
  /** The URL of the other user's picture. */
  readonly peerPicture?: string;
  readonly video?: boolean;
}

/** Another user of a group call in a list of calls. */
export interface PastMember {
  readonly user: string;
  /** The user's name, or empty if it is unknown. Never show it as HTML. */
  readonly name: string;
  /** The URL of the user's picture, or empty. */
  readonly picture: string;
}

/** Returns the field `members` of a call in a list. A call of two has none. */
export function membersOf(frames: readonly PersonFields[] = []): { members?: PastMember[] } {
  const members = frames.map(({ user = "", name = "", picture = "" }) => ({ user, name, picture }));
  return members.length ? { members } : {};
}

/**
 * Returns the title of a ring or a missed call. `others` counts the users besides the caller and the callee. In a
 * transfer, `waiting` names one of them.
 */
export function withOthers(caller: string, others: number, waiting?: string): string {
  if (waiting && others > 0) return withOthers(`${waiting} (${caller})`, others - 1);
  return others > 0 ? `${caller} +${others}` : caller;
}

export const detailsOf = (peerName?: string, peerPicture?: string, video?: boolean): CallDetails => ({
  ...(peerName && { peerName }),
  ...(peerPicture && { peerPicture }),
  ...(video && { video }),
});
