/**
 * The deprecated form of `client.setBusy` and of the event `turnedAway`.
 *
 * @module
 */

import { countDown } from "./session/availability.js";
import type { TurnedAway } from "./session/availability.js";
import { attaching } from "./session/attach.js";
import type { BusyFrame } from "./wire/frames.js";
import type { Session } from "./session/session.js";
import type { SocketConstructor } from "./platform/socket.js";

export type { TurnedAway };

export interface BusyOptions {
  /** Called for each call that was refused because the user is busy. */
  turnedAway?: (call: TurnedAway) => void;
  /** The WebSocket class, for platforms without a global one, such as Node.js before 22. */
  WebSocket?: SocketConstructor;
}

export interface Busy {
  /** Pass this as the client's `WebSocket` option. */
  readonly WebSocket: SocketConstructor;
  /** The same as `client.setBusy`. */
  set(ms: number, response?: string): void;
}

/**
 * Returns the busy switch for one client.
 *
 * @deprecated Use `client.setBusy` or `client.setDoNotDisturb`, and the event `turnedAway`.
 */
export function newBusy({ turnedAway, WebSocket }: BusyOptions = {}): Busy {
  let session: Session | undefined;
  /** A setting that waits for the next session. */
  let early: (() => BusyFrame) | undefined;

  const attach = (attached: Session) => {
    if (session !== attached && turnedAway) attached.events.on("turnedAway", turnedAway);
    session = attached;
    if (early) session.busy.set(early);
    early = undefined;
  };

  return {
    WebSocket: attaching(WebSocket, attach),
    set(ms, response = "") {
      const setting = countDown(ms, response);
      early = undefined;
      if (session && session.state() !== "disconnected") session.busy.set(setting);
      else early = setting;
    },
  };
}
