/**
 * A real client on a scripted connection, for tests of a user interface that have no server (docs/apps/testing.md).
 *
 * @module
 */

import { Client } from "./api/client.js";
import type { ClientOptions } from "./api/client.js";
import type { SocketConstructor } from "./platform/socket.js";
import type { Peer, PeerProfile } from "./testing/peer.js";
import { newScript } from "./testing/script.js";

export type { Peer, PeerProfile } from "./testing/peer.js";

export interface ScriptedClient {
  /** The client for your components. Its `login` succeeds at once, with any token. */
  readonly client: Client;
  /** For an app that makes its own client instead: pass this class as the option `WebSocket`, or stub the global. */
  readonly WebSocket: SocketConstructor;
  /** Returns another user, whom the test plays. A call to any user rings until the test takes the next step. */
  readonly peer: (user: string, profile?: PeerProfile) => Peer;
  /** Cuts the client's connection, and keeps it from reconnecting. */
  readonly disconnect: () => Promise<void>;
  readonly reconnect: () => Promise<void>;
  /** Resolves when the script has answered what the app has done, such as an accept, and all listeners have run. */
  readonly idle: () => Promise<void>;
}

/** Returns a client without a server. The options are those of a client, and `user` is "alice" unless you set it. */
export function scriptedClient(options: Omit<ClientOptions, "WebSocket"> = {}): ScriptedClient {
  const { user = "alice" } = options;
  const { wire, peer, setDown } = newScript(user);
  const { WebSocket, idle } = wire;
  const client = new Client("ws://script.invalid", { ...options, user, WebSocket });
  return {
    client,
    WebSocket,
    peer,
    idle,
    async disconnect() {
      await idle();
      setDown(true);
      await idle();
    },
    async reconnect() {
      setDown(false);
      client.reconnect();
      await idle();
    },
  };
}
