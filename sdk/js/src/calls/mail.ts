/**
 * An outbox with the results that `send` has promised for its messages.
 *
 * @module
 */

import { lastSeq, newOutbox } from "../wire/stream.js";
import type { Message, Outbox } from "../wire/stream.js";

export interface Mail extends Outbox {
  /** The functions that resolve the results, by the numbers of the messages. */
  readonly receipts: Map<number, (received: boolean) => void>;
}

/** `keepsAll` is for a caller whose invitation rings, because each device that begins to ring needs all messages. */
export const newMail = (keepsAll = false): Mail => ({ ...newOutbox(keepsAll), receipts: new Map() });

/** Adds a message, and resolves to whether it was received. */
export function post(mail: Mail, message: Message): Promise<boolean> {
  mail.messages.push(message);
  return new Promise((resolve) => mail.receipts.set(lastSeq(mail), resolve));
}

/** Resolves the results up to a number. */
export function resolveReceipts({ receipts }: Mail, through: number, received: boolean): void {
  for (const [seq, resolve] of receipts) {
    if (seq > through) break;
    receipts.delete(seq);
    resolve(received);
  }
}

export const giveUp = (mail: Mail): void => resolveReceipts(mail, Infinity, false);
