/**
 * The limits of the messages that a client sends, in calls and without one (docs/clients/protocol-calls.md, "Limits").
 *
 * @module
 */

import { checkText } from "./check.js";
import { RingfleetError } from "./outcome.js";
import { bytesOf } from "./stream.js";
import type { Message } from "./stream.js";

const defaultMaxBytes = 32_768;
const maxBacklogMessages = 512;
const maxBacklogBytes = 262_144;

/**
 * Returns a text with its size as nodes count it: UTF-8 bytes, with 6 bytes for each control character that JSON
 * escapes as \uXXXX.
 */
export function measure(text: string): Message {
  let bytes = 0;
  for (const char of text) {
    const code = char.codePointAt(0)!;
    if (code < 0x20) bytes += /[\t\n\r]/.test(char) ? 1 : 6;
    else bytes += code < 0x80 ? 1 : code < 0x800 ? 2 : code < 0x10000 ? 3 : 4;
  }
  return { text, bytes };
}

/** Whether a queue of messages has room for one more. */
export const hasRoom = (queue: readonly Message[], message: Message): boolean =>
  queue.length < maxBacklogMessages && bytesOf(queue) + message.bytes <= maxBacklogBytes;

/** Returns a token bucket: a function that counts a message and returns 0, or returns the milliseconds to wait. */
function newBucket(now: () => number, framesPerSecond: number, burst: number) {
  const frameMs = 1_000 / framesPerSecond;
  let fullAt = 0;
  return ({ bytes }: Message, copies = 1) => {
    const time = now();
    const next = Math.max(fullAt, time) + copies * (1 + Math.floor(bytes / 2_048)) * frameMs;
    const wait = Math.ceil(next - time - burst * frameMs);
    if (wait > 0) return wait;
    fullAt = next;
    return 0;
  };
}

export type MessageLimits = ReturnType<typeof newMessageLimits>;

/** maxBytes returns the limit of the last Welcome. */
export function newMessageLimits(now: () => number, maxBytes: () => number | undefined) {
  const rate = newBucket(now, 50, 1_000);

  /** Throws unless nodes accept the text. */
  const check = (text: string): Message => {
    const max = maxBytes() || defaultMaxBytes;
    let problem = `a message has more than ${max} bytes, where a control character counts as 6`;
    try {
      checkText("a message", text, max);
      const message = measure(text);
      if (message.bytes <= max) return message;
    } catch (error) {
      problem = (error as Error).message;
    }
    throw new RingfleetError("INVALID_ARGUMENT", problem, undefined, "MESSAGE_TEXT");
  };

  return {
    check,

    /**
     * Counts a message of the app once for each receiver that has room for it, or throws. `waiting` has the earlier
     * messages of each receiver.
     */
    admit(message: Message, ...waiting: (readonly Message[])[]) {
      const copies = waiting.filter((queue) => hasRoom(queue, message)).length;
      if (!copies) {
        const text = "512 messages or 256 KB wait for the other side: wait for earlier messages before you send more";
        throw new RingfleetError("LIMIT_EXCEEDED", text, undefined, "MESSAGE_BACKLOG");
      }
      const wait = rate(message, copies);
      if (!wait) return;
      const text = "this client sends more than 50 messages or 100 KB a second: send again after retryAfterMs";
      throw new RingfleetError("LIMIT_EXCEEDED", text, wait, "MESSAGE_RATE");
    },

    /**
     * Counts one transmission and returns 0, or returns the milliseconds to wait. A message is transmitted to each
     * device that rings and may be repeated, so `admit` alone does not keep a client below the node's frame rate.
     */
    pace: newBucket(now, 80, 2_000),
  };
}
