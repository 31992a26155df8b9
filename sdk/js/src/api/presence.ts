/**
 * Who is online, in a call, or does not want to be disturbed.
 *
 * @module
 */

import type { Presence } from "../wire/frames.js";

/**
 * What the node tells about a user. A property is undefined if the node could not find out. `inCall` and `doNotDisturb`
 * are always undefined unless the nodes run with `--presence-activity`.
 */
export interface PresenceDetails {
  readonly online: boolean | undefined;
  /** A device of the user is in an answered call, also on hold or with call waiting. */
  readonly inCall: boolean | undefined;
  /** The user has do-not-disturb, or a device of the user has called `setBusy`. */
  readonly doNotDisturb: boolean | undefined;
}

/** Returns the details of each user in an answer. */
export function presenceDetails(answer: Presence): Map<string, PresenceDetails> {
  const details = new Map<string, PresenceDetails>();
  const add = (users: string[] = [], online?: boolean) => {
    for (const user of users) {
      const activity = answer.activities?.find((entry) => entry.user === user);
      details.set(user, {
        online,
        inCall: activity && !!activity.inCall,
        doNotDisturb: activity && !!activity.doNotDisturb,
      });
    }
  };
  add(answer.online, true);
  add(answer.offline, false);
  add(answer.unknown);
  return details;
}
