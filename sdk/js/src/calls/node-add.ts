/**
 * One add for which the node rings (docs/clients/protocol-groups.md, "Adding a user").
 *
 * @module
 */

import type { Call } from "./call.js";
import { isSeated, memberRings } from "./members.js";
import { ended, newMachine, readView } from "../invitations/machine.js";
import { outcomeOf } from "../invitations/table.js";
import type { Session } from "../session/session.js";
import type { AddFrame, AddState } from "../wire/frames.js";
import type { FailureCode, Outcome, Reason, RingfleetError } from "../wire/outcome.js";

/** The pause between two requests while no roster lists the user as ringing. */
const askAgainMs = 1_000;
/** How long a cancel is repeated if nothing waits for its answer. */
const cancelMs = 30_000;

const accepted: Outcome = { outcome: "accepted", response: "" };
const canceled = (reason: Reason = "CALLER_CANCELED"): Outcome => ({ outcome: "canceled", reason });

export interface NodeAdd {
  readonly user: string;
  /** The outcome of the invitation. A transfer counts as accepted when its ring has begun. */
  readonly ended: Promise<Outcome>;
  cancel(): void;
  /** The call has ended on this device, so the node decides what happens to the ring. */
  abandon(reason: Reason): void;
}

/** Repeats an Add until it is answered. */
export const sendAdd = (
  session: Session,
  frame: () => AddFrame,
  timeoutMs: number,
  withdrawn: () => boolean,
): Promise<AddState> =>
  session.queries.ask<AddState>({
    frame: (requestId) => ({ add: { requestId, ...frame() } }),
    timeoutMs,
    patient: "unless limited",
    withdrawn,
  });

/** Asks the node to stop a ring, and does not wait for the answer. */
export function stopRing(session: Session, call: Call, frame: AddFrame): void {
  const cancel = () => ({ ...frame, cancel: true });
  sendAdd(session, cancel, cancelMs, () => call.state !== "active").catch(() => undefined);
}

/** Sends the Add when `ready` has resolved. It fails if the node has not answered within `timeoutMs`. */
export function newNodeAdd(session: Session, call: Call, frame: AddFrame, timeoutMs: number, ready: unknown): NodeAdd {
  const { user } = frame;
  let resolve!: (outcome: Outcome | Promise<Outcome>) => void;
  const result = new Promise<Outcome>((r) => (resolve = r));
  /** A node may have received the Add. */
  let sent = false;
  /** A node has answered that the ring has begun. */
  let begun = false;
  let canceling = false;
  let finished = false;
  /** Ends the current request, or the pause before the next request. */
  let interrupt: (() => void) | undefined;

  const finish = (outcome: Outcome | Promise<Outcome>) => {
    finished = true;
    interrupt?.();
    resolve(outcome);
  };

  /** Returns the outcome of an add that ends without the node's answer. The roster may know better than `guess`. */
  const unlessArrived = (guess: Outcome): Outcome => {
    const arrived = begun && call.members.some((member) => member.user === user && isSeated(member));
    return arrived ? accepted : guess;
  };

  const pause = () => {
    let rang = memberRings(call, user);
    const unlisten = call.on("members", () => {
      if (memberRings(call, user)) rang = true;
      else if (rang) ask();
    });
    const stopTimer = session.clock.after(askAgainMs, () => {
      if (!memberRings(call, user)) ask();
    });
    interrupt = () => {
      unlisten();
      stopTimer();
    };
  };

  const answered = ({ local }: AddState) => {
    begun = true;
    const view = readView(local ?? {}, true);
    if (frame.transfer) finish(accepted);
    else if (ended(view)) finish(outcomeOf({ ...newMachine(true), ...view }));
    else if (canceling && !local) finish(canceled());
    else pause();
  };

  const failed = ({ code, cause, message, retryAfterMs }: RingfleetError) => {
    const unanswered = code === "TIMEOUT" || code === "UNAVAILABLE";
    if (unanswered && sent && !begun) stopRing(session, call, frame);
    finish(unlessArrived({ outcome: "failed", code: code as FailureCode, retryAfterMs, cause, message }));
  };

  function ask() {
    interrupt?.();
    let withdrawn = false;
    interrupt = () => (withdrawn = true);
    const transmit = () => {
      sent = true;
      return { ...frame, cancel: canceling || undefined };
    };
    sendAdd(session, transmit, begun ? Infinity : timeoutMs, () => withdrawn).then(
      (state) => withdrawn || answered(state),
      (error: unknown) => withdrawn || failed(error as RingfleetError),
    );
  }

  void Promise.resolve(ready).then(() => finished || ask());

  return {
    user,
    ended: result,
    cancel() {
      if (finished || canceling) return;
      canceling = true;
      if (sent && !frame.transfer) {
        ask();
        return;
      }
      finish(canceled());
      if (sent) stopRing(session, call, frame);
    },
    abandon(reason) {
      const outcome = unlessArrived(canceled(reason));
      finish(call.ended.then(() => outcome));
    },
  };
}
