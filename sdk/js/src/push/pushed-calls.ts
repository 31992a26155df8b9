/**
 * An invitation that a push has announced, from the push until the node's first view of it (docs/clients/protocol.md).
 * During that time the signed links of the push replace the connection.
 *
 * @module
 */

import type { InvitationRecord } from "../invitations/table.js";
import { checkId, invalid } from "../wire/check.js";
import { State } from "../invitations/machine.js";
import { Time, reportRinging, requestLink, ringTime } from "./links.js";
import type { Push } from "./links.js";
import type { Session } from "../session/session.js";
import type { View } from "../wire/frames.js";

const viewOf = (push: Push): View => ({
  caller: push.caller,
  content: push.content,
  channelId: push.channel_id,
  callerName: push.caller_name,
  callerPicture: push.caller_picture,
  video: push.video === "true",
  separate: push.separate === "true",
  interrupts: push.interrupts === "true",
});

const declines = new WeakMap<Push, Promise<void>>();

/** Returns a promise for the end of the attempts to decline a push, while they go on. They may outlast the call. */
export const pendingDecline = (push: Push): Promise<void> | undefined => declines.get(push);

/** Returns the invitation of a push. It creates the invitation unless the client knows the id. */
export function expectPush(session: Session, push: Push): InvitationRecord {
  const { kind = "ring", invitation: id = "", caller = "", callee } = push;
  if (kind !== "ring" || !/^[\da-v]{26}$/.test(id))
    throw invalid('expect() needs the data of a push of the kind "ring", with its field "invitation"');
  checkId("caller", caller);
  const { invitations } = session;
  const { now, after } = session.clock;
  const known = invitations.find(id);
  if (known?.caller) throw invalid("this client has sent the invitation of the push");
  if (known) {
    if (!known.outcome) session.reconnect();
    return known;
  }

  /**
   * Refuses through the signed link. The call ends after the first attempt. If that attempt fails, it is retried until
   * the invitation expires.
   */
  const decline = async () => {
    let url = push.decline_url;
    if (url && c.busy) url += `${url.includes("?") ? "&" : "?"}busy=true`;
    for (;;) {
      const done = await requestLink("POST", url, c.response, after);
      invitations.endExpected(c, State.CalleeRefused, c.busy ? "CALLEE_BUSY" : "");
      if (done || !url || now() >= c.deadline!) break;
      await new Promise<void>((resolve) => after(Time.Poll, resolve));
    }
    declines.delete(push);
  };

  const c = invitations.expect(id, viewOf(push), {
    accept() {
      if (session.state() === "disconnected") void check();
    },
    decline: () => void declines.set(push, decline()),
  });
  c.deadline = now() + ringTime(push);
  const waits = () => !!c.expected && !c.ending;

  /**
   * Asks whether the call is still live, and starts a session if that is safe. A login may log out the device on which
   * the user talks. Only an accept is worth that risk, and only an answer to a request after the accept is new enough.
   */
  const check = async () => {
    const accepted = c.state === State.Accepting;
    const { valid, remaining_ms, reason, login_displaces } = (await reportRinging(push, after)) ?? {};
    if (!waits()) return;
    if (valid && remaining_ms) c.deadline = now() + Math.min(remaining_ms, Time.MaxRing);
    if (accepted ? valid !== false : valid && !login_displaces) session.loginFor(waits);
    if (valid !== false) return;
    const canceled = /^CALLER_(?!OFFLINE)|_ELSEWHERE$/.test(reason ?? "");
    invitations.endExpected(c, canceled ? State.Canceled : State.Failed, reason || "OUTCOME_FORGOTTEN");
  };

  const poll = () => {
    if (!waits()) return;
    if (callee && session.user() && callee !== session.user()) {
      // The device has changed hands, and the earlier user could not remove the registration.
      void requestLink("POST", push.unregister_url, undefined, after);
      invitations.endExpected(c, State.Failed, "OUTCOME_FORGOTTEN");
    } else if (now() >= c.deadline!) invitations.endExpected(c, State.Failed, "EXPIRED");
    else {
      if (!push.ringing_url && !push.valid_url) session.loginFor(waits);
      void check();
      after(Math.min(Time.Poll, c.deadline! - now()), poll);
    }
  };

  session.reconnect();
  poll();
  return c;
}
