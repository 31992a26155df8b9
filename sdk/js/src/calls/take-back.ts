/**
 * Takes a transfer back while it rings (docs/clients/protocol-groups.md, "Adding a user").
 *
 * @module
 */

import type { Call } from "./call.js";
import { sendAdd } from "./node-add.js";
import type { Session } from "../session/session.js";
import type { AddFrame } from "../wire/frames.js";
import { RingfleetError } from "../wire/outcome.js";

const timeoutMs = 15_000;

/** `transfer` is the Add of the transfer that has ended the call, if there was one. */
export async function takeBack(session: Session, transfer: AddFrame | undefined): Promise<void> {
  if (!transfer)
    throw new RingfleetError("NOT_FOUND", "this device has not transferred the call", undefined, "NO_SUCH_CALL");
  if (!session.open()) throw new RingfleetError("NOT_LOGGED_IN", "takeBack needs a login");
  const frame = (): AddFrame => ({ ...transfer, takeBack: true });
  await sendAdd(session, frame, timeoutMs, () => false);
}

// The rest lets the element take a transfer back after a reload. It is not public. The client and the element may be
// in different bundles, so the symbols are global.
const addKey = Symbol.for("ringfleet.transfer");
const senderKey = Symbol.for("ringfleet.takeBack");

type Sender = (transfer: AddFrame | undefined) => Promise<void>;

export function noteTransfer(call: Call, transfer: AddFrame): void {
  Object.defineProperty(call, addKey, { value: transfer, configurable: true });
}

/** Returns the Add of the transfer with which this device has left the call. */
export const transferOf = (call: Call): AddFrame | undefined => Reflect.get(call, addKey) as AddFrame | undefined;

export function offerTakeBack(client: object, session: Session): void {
  const value: Sender = (transfer) => takeBack(session, transfer);
  Object.defineProperty(client, senderKey, { value });
}

/** Takes back a transfer of the client's user, which an earlier client with the same device id has made. */
export const takeBackWith = (client: object, transfer: AddFrame | undefined): Promise<void> =>
  (Reflect.get(client, senderKey) as Sender)(transfer);
