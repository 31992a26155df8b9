/**
 * The users whom one call adds (docs/clients/protocol-groups.md, "Adding a user"). The node rings for the call. Only
 * at the start of an open call does this device have its own invitations.
 *
 * @module
 */

import type { AddOptions, Call, CallOutcome, TransferOptions } from "./call.js";
import { memberRings } from "./members.js";
import { newNodeAdd, stopRing } from "./node-add.js";
import type { NodeAdd } from "./node-add.js";
import { noteTransfer, takeBack, transferOf } from "./take-back.js";
import { checkTerms } from "../invitations/invitation.js";
import type { Invitation, OutgoingInvitation } from "../invitations/invitation.js";
import { randomKey } from "../invitations/table.js";
import type { Session } from "../session/session.js";
import { checkId } from "../wire/check.js";
import { warnOfUnknownOptions } from "../wire/options.js";
import { RingfleetError } from "../wire/outcome.js";
import type { Failed, Outcome, Reason } from "../wire/outcome.js";

export interface AddsHost {
  readonly session: Session;
  /** Returns a promise if a new ring has to wait, because its callee may still be busy with this device. */
  hangingUp(): Promise<unknown> | undefined;
}

const transferMs = 15_000;

const ringOptions = ["content", "expireMs", "noResponseMs", "signal"] as const;

/** The causes for which `add` rejects. Any other failure is an outcome, as it is for a call. */
const causes = ["NO_SUCH_CALL", "GROUPS_UNSUPPORTED", "ALREADY_MEMBER", "CALL_FULL", "MEMBER_REMOVED"];

const errorOf = ({ code, message, retryAfterMs, cause }: Failed) =>
  new RingfleetError(code, message ?? cause ?? code, retryAfterMs, cause);

function needActive({ state }: Call, method: string) {
  if (state === "active") return;
  throw new RingfleetError(
    "NOT_FOUND",
    `${method} needs an active call, but it is ${state}`,
    undefined,
    "NO_SUCH_CALL",
  );
}

/** Resolves when a user who has accepted has arrived, the node has given the user up, or the call has ended. */
const arrival = (call: Call, user: string) =>
  new Promise<void>((resolve) => {
    const check = () => {
      if (!call.end && memberRings(call, user)) return;
      unlisten();
      resolve();
    };
    const unlisten = call.on("change", check);
    check();
  });

export function newAdds(host: AddsHost) {
  const { session } = host;
  const invitations = new Set<OutgoingInvitation>();
  const nodeAdds = new Set<NodeAdd>();

  const adopt = (invitation: Invitation) => {
    if (invitation.direction !== "outgoing") return;
    invitations.add(invitation);
    void invitation.ended.then(() => invitations.delete(invitation));
  };

  const invitationsTo = (user: string) => Array.from(invitations).filter(({ peer }) => peer === user);

  const needGroups = () => {
    if (session.hasGroups()) return;
    const message = "a group call needs the client's option groups";
    throw new RingfleetError("FORBIDDEN", message, undefined, "GROUPS_UNSUPPORTED");
  };

  const ring = async (call: Call, user: string, options: AddOptions, transfer?: true): Promise<Outcome> => {
    const { content, expireMs, noResponseMs, signal } = options;
    checkTerms(session.user(), user, { content, expireMs, noResponseMs });
    const frame = {
      invitationId: call.id,
      user,
      key: randomKey(),
      content: content || undefined,
      timers: { expireMs, noResponseMs },
      transfer,
      returns: transfer, // a node of the previous release returns a transfer only on request
      consulted: !!options.consulted || undefined,
    };
    const timeoutMs = transfer ? transferMs : session.sendTime(noResponseMs);
    const add = newNodeAdd(session, call, frame, timeoutMs, host.hangingUp());
    const cancel = () => add.cancel();
    nodeAdds.add(add);
    if (signal?.aborted) cancel();
    signal?.addEventListener("abort", cancel);
    const outcome = await add.ended;
    signal?.removeEventListener("abort", cancel);
    nodeAdds.delete(add);
    if (transfer && outcome.outcome === "accepted") noteTransfer(call, frame);
    return outcome;
  };

  return {
    /** Treats an invitation of an open call as an add. */
    adopt,

    /** Lets an invitation of an open call outlast this device's part in the call. */
    release: (invitation: Invitation) => invitations.delete(invitation as OutgoingInvitation),

    /** Whether this device has its own invitation to the user. */
    invites: (user: string) => invitationsTo(user).length > 0,

    /** The call has ended on this device. */
    end(reason: Reason) {
      invitations.forEach((invitation) => invitations.delete(invitation) && void invitation.cancel());
      nodeAdds.forEach((add) => nodeAdds.delete(add) && add.abandon(reason));
    },

    async add(call: Call, user: string, options: AddOptions = {}): Promise<CallOutcome> {
      warnOfUnknownOptions("add", options, [...ringOptions, "consulted"]);
      needActive(call, "add");
      needGroups();
      const result = await ring(call, user, options);
      if (result.outcome === "accepted") await arrival(call, user);
      if (result.outcome !== "failed") return result;
      if (causes.includes(result.cause ?? "")) throw errorOf(result);
      // TIMEOUT is not among the codes of an outcome.
      return (result.code as string) === "TIMEOUT" ? { ...result, code: "UNAVAILABLE" } : result;
    },

    async transfer(call: Call, user: string, options: TransferOptions = {}): Promise<void> {
      warnOfUnknownOptions("transfer", options, ringOptions);
      needActive(call, "transfer");
      needGroups();
      const result = await ring(call, user, options, true);
      if (result.outcome === "failed") throw errorOf(result);
      if (result.outcome === "accepted") {
        void call.hangUp();
        return;
      }
      needActive(call, "transfer");
      throw new RingfleetError("CANCELED", "the transfer was canceled");
    },

    takeBack: (call: Call): Promise<void> => takeBack(session, transferOf(call)),

    cancel(call: Call, user: string) {
      checkId("user", user);
      if (call.state !== "active") return;
      const own = [...invitationsTo(user), ...Array.from(nodeAdds).filter((add) => add.user === user)];
      own.forEach((add) => void add.cancel());
      if (!own.length && session.hasGroups()) stopRing(session, call, { invitationId: call.id, user });
    },
  };
}
