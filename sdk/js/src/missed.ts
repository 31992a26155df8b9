/**
 * The deprecated form of `client.missedCalls`. It lists the calls that one device has not answered.
 *
 * @module
 */

import { attaching } from "./session/attach.js";
import { queryMissed } from "./api/missed-calls.js";
import type { MissedCall } from "./api/missed-calls.js";
import type { Session } from "./session/session.js";
import type { SocketConstructor } from "./platform/socket.js";

export type { MissedCall };

export interface Missed {
  /** Pass this as the client's `WebSocket` option. */
  readonly WebSocket: SocketConstructor;
  /**
   * Returns the last calls that this device has not answered, the newest first, at most 100. They include the calls
   * that another device has answered. Without a connection it waits for the next connection. It rejects if the session
   * ends, or the node does not keep calls.
   */
  calls(): Promise<MissedCall[]>;
}

/**
 * Returns the queries for missed calls of one client. WebSocket is the class to connect with; the default is the global
 * one.
 *
 * @deprecated Use `client.missedCalls`.
 */
export function newMissed({ WebSocket }: { WebSocket?: SocketConstructor } = {}): Missed {
  let session: Session | undefined;
  const waiting: ((session: Session) => void)[] = [];

  const attach = (attached: Session) => {
    session = attached;
    waiting.splice(0).forEach((resolve) => {
      resolve(attached);
    });
  };

  return {
    WebSocket: attaching(WebSocket, attach),
    async calls() {
      const current = session?.state() === "disconnected" ? undefined : session;
      const { queries } = current ?? (await new Promise<Session>((resolve) => waiting.push(resolve)));
      return queryMissed(queries.ask, { timeoutMs: Infinity });
    },
  };
}
