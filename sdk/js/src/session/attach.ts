/**
 * Connects the deprecated entries `busy` and `missed` to a session.
 *
 * @module
 */

import type { Socket, SocketConstructor } from "../platform/socket.js";

/**
 * The key is a string and not a symbol, because an application may have loaded both the ES modules and the CommonJS
 * modules.
 */
const key = "ringfleetAttach";

type Attachable<Session> = Socket & { [key]?: ((session: Session) => void)[] };

/**
 * Returns a WebSocket class that reports which session uses it. `newBusy` and `newMissed` do not get the client as an
 * argument. Instead, an application connects them to the client by passing such a class as the client's option.
 */
// eslint-disable-next-line @typescript-eslint/no-unnecessary-type-parameters -- importing Session would be a cycle
export function attaching<Session>(
  Base: SocketConstructor | undefined,
  attach: (session: Session) => void,
): SocketConstructor {
  return function (url: string, protocol: string) {
    const Class = Base ?? (globalThis as unknown as { WebSocket: SocketConstructor }).WebSocket;
    const socket: Attachable<Session> = new Class(url, protocol);
    socket[key] = [...(socket[key] ?? []), attach];
    return socket;
  } as unknown as SocketConstructor;
}

/** Passes the session to a socket that {@link attaching} has created. */
export function attach<Session>(socket: Attachable<Session>, session: Session): void {
  socket[key]?.forEach((f) => {
    f(session);
  });
}
