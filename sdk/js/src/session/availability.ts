/**
 * The two ways to refuse calls for a time. Busy belongs to a login, and do-not-disturb belongs to the user.
 *
 * @module
 */

import { checkDuration, checkText, maxText } from "../wire/check.js";
import type { BusyFrame, ClientFrame, DoNotDisturbState, View } from "../wire/frames.js";
import { detailsOf } from "../wire/profile.js";
import type { CallDetails } from "../wire/profile.js";
import type { Query } from "./queries.js";

/** A call that was refused without ringing. */
export interface TurnedAway extends CallDetails {
  readonly id: string;
  /** The caller. */
  readonly peer: string;
  readonly content: string;
  readonly channelId: string;
}

/** The user's do-not-disturb, while it is on. */
export interface DoNotDisturb {
  readonly remainingMs: number;
  /** The response that callers receive. */
  readonly response: string;
}

/** The largest number of milliseconds in a frame: 49 days. */
const maxRemainingMs = 2 ** 32 - 1;

const queryTimeoutMs = 30_000;

/**
 * Validates a setting, and returns a function that returns its remaining time. It uses the wall clock, which also
 * advances during sleep.
 */
export function countDown(ms: number, response: string): () => BusyFrame {
  checkDuration("the time", ms);
  checkText("response", response, maxText);
  const until = Date.now() + ms;
  return () => {
    const remainingMs = Math.ceil(Math.max(Math.min(until - Date.now(), ms, maxRemainingMs), 0));
    return { remainingMs, response: remainingMs ? response : "" };
  };
}

/** Returns the call if a view says that it was refused because the user is busy. */
export const turnedAwayOf = (view: View): TurnedAway | undefined => {
  const { invitationId: id = "", caller: peer = "", content = "", channelId = "" } = view;
  if (!view.settled || view.reason !== "REASON_CALLEE_BUSY") return undefined;
  return { id, peer, content, channelId, ...detailsOf(view.callerName, view.callerPicture, view.video) };
};

/** The busy state of one session. It is part of each Login, because nodes forget it when the login ends. */
export function newBusyState(send: (frame: ClientFrame) => boolean) {
  let remaining: (() => BusyFrame) | undefined;
  let sent = true;

  /**
   * Sends the setting if no node has received it. A Login is not enough, because only this frame clears the busy state
   * that an earlier program has set.
   */
  const flush = () => {
    if (!sent && remaining) sent = send({ busy: remaining() });
  };

  return {
    flush,
    forLogin: () => remaining?.(),
    set(setting: () => BusyFrame) {
      remaining = setting;
      sent = false;
      flush();
    },
    clear() {
      remaining = undefined;
    },
  };
}

/**
 * Returns a function that sets the user's do-not-disturb, if it is given a setting, and then reads it. Requests are
 * sent one after the other, so that a retried request cannot undo a newer setting.
 */
export function doNotDisturbRequests(ask: (query: Query) => Promise<DoNotDisturbState>) {
  let last: Promise<unknown> = Promise.resolve();
  return async (setting?: () => BusyFrame): Promise<DoNotDisturb | undefined> => {
    const answer = last.then(() =>
      ask({
        frame: (requestId) => ({ doNotDisturb: { requestId, set: setting?.() } }),
        timeoutMs: queryTimeoutMs,
        patient: true,
      }),
    );
    last = answer.catch(() => undefined);
    const { remainingMs, response = "" } = await answer;
    return remainingMs ? { remainingMs, response } : undefined;
  };
}
