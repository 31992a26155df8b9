/**
 * The state of a client, for React.
 *
 * @module
 */

import { useCallback, useMemo, useSyncExternalStore } from "react";
import type { Client } from "./client.js";
import type { IncomingInvitation, Invitation, OutgoingInvitation } from "./invitation.js";
import type { ConnectionState } from "./session.js";

export interface RingfleetState {
  readonly connection: ConnectionState;
  /** The invitations that ring here, or whose accept is not confirmed yet, the oldest first. */
  readonly incoming: readonly IncomingInvitation[];
  /** The invitations of this client that have not ended. */
  readonly outgoing: readonly OutgoingInvitation[];
}

/** The fields of an invitation that change. */
export type InvitationSnapshot = Pick<OutgoingInvitation, "state" | "calleeOffline" | "outcome">;

/**
 * Renders a component again whenever the connection or an invitation of the client changes. Make the client outside of
 * components; log in where the application does, not here.
 */
export function useRingfleet(client: Client): RingfleetState {
  const subscribe = useCallback((changed: () => void) => client.on("change", changed), [client]);
  const connection = useSyncExternalStore(
    subscribe,
    () => client.connection,
    () => client.connection,
  );
  const invitations = useSyncExternalStore(
    subscribe,
    () => client.invitations,
    () => client.invitations,
  );
  return useMemo(
    () => ({
      connection,
      incoming: invitations.filter((call) => call.direction === "incoming"),
      outgoing: invitations.filter((call) => call.direction === "outgoing"),
    }),
    [connection, invitations],
  );
}

/**
 * Renders a component again whenever an invitation changes, and returns its state. An invitation stays the same object
 * while its state changes, so a component under `memo` needs this hook.
 */
export function useInvitation(invitation: Invitation): InvitationSnapshot {
  const subscribe = useCallback((changed: () => void) => invitation.on("change", changed), [invitation]);
  const readState = () => invitation.state;
  const readOffline = () => invitation.direction === "outgoing" && invitation.calleeOffline;
  const state = useSyncExternalStore(subscribe, readState, readState);
  const calleeOffline = useSyncExternalStore(subscribe, readOffline, readOffline);
  return useMemo(() => ({ state, calleeOffline, outcome: invitation.outcome }), [invitation, state, calleeOffline]);
}
