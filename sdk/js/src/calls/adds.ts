/**
 * The invitations with which one call adds users (docs/clients/protocol-groups.md, "Adding a user").
 *
 * @module
 */

import type { AddOptions, Call, CallOutcome } from "./call.js";
import type { Invitation, InviteOptions, OutgoingInvitation } from "../invitations/invitation.js";
import { RingfleetError } from "../wire/outcome.js";

export type InviteGuest = (user: string, terms: InviteOptions & { addTo: string }) => OutgoingInvitation;

/** The causes for which `add` rejects. Any other failure is an outcome, as it is for a call. */
const causes = ["NO_SUCH_CALL", "GROUPS_UNSUPPORTED", "ALREADY_MEMBER", "CALL_FULL", "MEMBER_REMOVED"];

/** Resolves when a user who has accepted has arrived, the node has given the user up, or the call has ended. */
const arrival = (call: Call, user: string) =>
  new Promise<void>((resolve) => {
    const check = () => {
      if (!call.end && call.members.some((member) => member.user === user && member.state === "ringing")) return;
      unlisten();
      resolve();
    };
    const unlisten = call.on("change", check);
    check();
  });

export function newAdds(invite: InviteGuest) {
  const live = new Set<OutgoingInvitation>();

  const adopt = (invitation: Invitation) => {
    if (invitation.direction !== "outgoing") return;
    live.add(invitation);
    void invitation.ended.then(() => live.delete(invitation));
  };

  return {
    /** Treats an invitation of an open call as an add. */
    adopt,

    cancel: () => live.forEach((invitation) => live.delete(invitation) && void invitation.cancel()),

    async add(call: Call, user: string, options: AddOptions = {}): Promise<CallOutcome> {
      const { content, expireMs, noResponseMs, signal } = options;
      const { state, id: addTo, video, channelId } = call;
      if (state !== "active")
        throw new RingfleetError(
          "NOT_FOUND",
          `add needs an active call, but it is ${state}`,
          undefined,
          "NO_SUCH_CALL",
        );
      const invitation = invite(user, { content, expireMs, noResponseMs, signal, addTo, video, channelId });
      adopt(invitation);
      const result = await invitation.ended;
      if (result.outcome === "failed" && result.cause && causes.includes(result.cause))
        throw new RingfleetError(result.code, result.message ?? result.cause, undefined, result.cause);
      if (result.outcome === "accepted") await arrival(call, user);
      return result;
    },
  };
}
