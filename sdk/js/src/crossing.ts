/**
 * The deprecated form of `client.joinCrossing`.
 *
 * @module
 */

import type { Client } from "./api/client.js";
import type { IncomingInvitation, OutgoingInvitation } from "./invitations/invitation.js";

export interface CrossingListeners {
  /** A user calls. It is the client's event `invitation`. */
  invitation: (call: IncomingInvitation) => void;
  /** The listener of `client.joinCrossing`. */
  joined: (call: IncomingInvitation, own: OutgoingInvitation) => void;
}

/**
 * Adds both listeners, and returns a function that removes them.
 *
 * @deprecated Use `client.joinCrossing` and the event `invitation`.
 */
export function joinCrossing(client: Client, { invitation, joined }: CrossingListeners): () => void {
  const removers = [client.on("invitation", invitation), client.joinCrossing(joined)];
  return () => {
    removers.forEach((remove) => {
      remove();
    });
  };
}
