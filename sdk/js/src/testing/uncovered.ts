/**
 * Tells a test that it has asked for more than the script plays.
 *
 * @module
 */

import type { ClientFrame, ServerFrame } from "../wire/frames.js";

/** For each request of a client: what it asks for, and the kind of frame that answers it. */
const requests: { [Kind in keyof ClientFrame]: [what: string, answer?: keyof ServerFrame] } = {
  send: ["a call to several users", "answer"],
  add: ["an add or a transfer", "addState"],
  queryPresence: ["who is online", "presence"],
  queryMissed: ["the call log", "missed"],
  queryHistory: ["the call log", "history"],
  doNotDisturb: ["do-not-disturb", "doNotDisturb"],
  busy: ["setBusy"],
  peerMessage: ["a text without a call", "messageError"],
};

export const notCovered = (what: string): string =>
  `ringfleet/testing plays only calls of two users, and not ${what}. Test that against a real node.`;

/** Reports a frame that the script does not play on the console, and returns the answer that fails its request. */
export function reject(frame: ClientFrame, detail?: string): ServerFrame | undefined {
  const [kind] = Object.keys(frame) as [keyof ClientFrame];
  const [what, answer] = requests[kind] ?? [`the frame ${kind}`];
  const message = notCovered(detail ?? what);
  console.error(message);
  const { requestId, stream, seq } = frame[kind] as { requestId?: string; stream?: number; seq?: number };
  return answer && { [answer]: { requestId, stream, seq, error: "INVITATION_API_CALL_ERROR_FORBIDDEN", message } };
}
