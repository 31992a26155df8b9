/**
 * Declarations that programs for earlier versions use. New programs should not use them.
 *
 * @module
 */

import type { Session, Socket, SocketConstructor } from "./session.js";

/** @hidden */
export interface DeprecatedInviteOptions {
  /** @deprecated Use `client.inviteGroup`. */
  group?: string;
  /** @deprecated Use `client.inviteGroup`. */
  confirm?: () => void;
}

/** @hidden */
export interface DeprecatedCancelOptions {
  /** @deprecated Use `client.inviteGroup`. */
  late?: boolean;
}

/**
 * The key is a string and not a symbol, because an application may have loaded both the ES modules and the CommonJS
 * modules.
 */
const key = "ringfleetAttach";

type Attachable = Socket & { [key]?: ((session: Session) => void)[] };

/**
 * Returns a WebSocket class that reports which session uses it. `newBusy` and `newMissed` do not get the client as an
 * argument. Instead, an application connects them to the client by passing such a class as the client's option.
 */
export function attaching(Base: SocketConstructor | undefined, attach: (session: Session) => void): SocketConstructor {
  return function (url: string, protocol: string) {
    const Class = Base ?? (globalThis as unknown as { WebSocket: SocketConstructor }).WebSocket;
    const socket: Attachable = new Class(url, protocol);
    socket[key] = [...(socket[key] ?? []), attach];
    return socket;
  } as unknown as SocketConstructor;
}

/** Passes the session to a socket that {@link attaching} has created. */
export function attach(socket: Attachable, session: Session): void {
  socket[key]?.forEach((f) => {
    f(session);
  });
}
