/**
 * Takes a transfer back while it rings (docs/clients/protocol-groups.md, "Adding a user").
 *
 * @module
 */

import { sendAdd } from "./node-add.js";
import type { Session } from "../session/session.js";
import type { AddFrame } from "../wire/frames.js";
import { RingfleetError } from "../wire/outcome.js";

/** `transfer` is the Add of the transfer that has ended the call, if there was one. */
export async function takeBack(session: Session, transfer: AddFrame | undefined, timeoutMs: number): Promise<void> {
  if (!transfer)
    throw new RingfleetError("NOT_FOUND", "this device has not transferred the call", undefined, "NO_SUCH_CALL");
  if (!session.open()) throw new RingfleetError("NOT_LOGGED_IN", "takeBack needs a login");
  const frame = (): AddFrame => ({ ...transfer, takeBack: true });
  await sendAdd(session, frame, timeoutMs, () => false);
}
