/**
 * The subscriptions of `subscribePeersOnlineStatus`. Nodes keep no subscriptions, so the client asks at intervals and
 * reports the changes.
 *
 * @module
 */

import type { Presence } from "../wire/frames.js";
import type { RtmStatusCode } from "./types.js";

type Status = Record<string, RtmStatusCode.PeerOnlineState>;

/** The limit of agora-rtm-sdk. */
export const maxSubscriptions = 512;

const usersPerQuery = 256;

/** Times in milliseconds. */
const enum Time {
  Interval = 5_000,
  /**
   * The shortest pause between two rounds, so that subscribing in a loop stays below the node's rate limit for queries.
   */
  Pause = 1_000,
}

export function newSubscriptions(query: (users: string[]) => Promise<Presence>, report: (changes: Status) => void) {
  /** The state that was last reported for each subscribed user; undefined before the first report. */
  const states = new Map<string, RtmStatusCode.PeerOnlineState | undefined>();
  let timer: ReturnType<typeof setTimeout> | undefined;
  /** Whether a round or the pause after it is in progress. */
  let busy = false;
  /** Whether the next round begins right after the pause. */
  let urgent = false;

  const ask = async (users: string[]) => {
    const { online = [], unknown = [] } = await query(users);
    const changes: [string, RtmStatusCode.PeerOnlineState][] = [];
    for (const user of users) {
      const state = online.includes(user) ? "ONLINE" : "OFFLINE";
      if (!states.has(user) || states.get(user) === state || unknown.includes(user)) continue;
      states.set(user, state);
      changes.push([user, state]);
    }
    if (changes.length) report(Object.fromEntries(changes));
  };

  const round = async () => {
    busy = true;
    urgent = false;
    const users = Array.from(states.keys());
    // A failed query changes nothing, and the next round repeats it.
    while (users.length) await ask(users.splice(0, usersPerQuery)).catch(() => undefined);
    if (!states.size) busy = false;
    else
      timer = setTimeout(() => {
        busy = false;
        schedule(urgent ? 0 : Time.Interval - Time.Pause);
      }, Time.Pause);
  };

  const schedule = (ms: number) => {
    clearTimeout(timer);
    if (states.size) timer = setTimeout(() => void round(), ms);
  };

  /** Asks as soon as the rate allows. */
  const refresh = () => {
    urgent = true;
    if (!busy) schedule(0);
  };

  return {
    refresh,

    users: () => Array.from(states.keys()),

    /** Subscribes, and reports the state of these users soon. Returns false, and adds none, if they are too many. */
    add(users: readonly string[]) {
      if (new Set([...states.keys(), ...users]).size > maxSubscriptions) return false;
      for (const user of users) states.set(user, undefined);
      refresh();
      return true;
    },

    remove(users: readonly string[]) {
      for (const user of users) states.delete(user);
    },

    clear() {
      states.clear();
      if (!busy) clearTimeout(timer);
    },
  };
}
