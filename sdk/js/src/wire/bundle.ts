/**
 * Makes one frame of the texts that a stream sends in one turn of the event loop (docs/clients/protocol-calls.md,
 * "Bundles").
 *
 * @module
 */

import type { CallMessage } from "./frames.js";
import { measure } from "./message-limits.js";

const maxTexts = 32;

/** Whether a message has the text that follows a bundle in its stream. */
function continues(bundle: CallMessage, next: CallMessage): boolean {
  const texts = 1 + (bundle.moreTexts?.length ?? 0);
  const sameStream =
    next.invitationId === bundle.invitationId && next.peerLegId === bundle.peerLegId && next.peer === bundle.peer;
  return sameStream && next.seq === bundle.seq! + texts && texts < maxTexts;
}

/** `write` is called with each bundle. Call `flush` before any other frame is sent, so that the order stays the same. */
export function newBundler(write: (bundle: CallMessage) => void) {
  let bundle: CallMessage | undefined;
  let bytes = 0;

  const flush = () => {
    const full = bundle;
    bundle = undefined;
    if (full) write(full);
  };

  const add = (message: CallMessage, maxBytes: number) => {
    const { text = "", ack, ackMayWait } = message;
    const size = measure(text).bytes;
    if (bundle && continues(bundle, message) && bytes + size <= maxBytes) {
      bundle = { ...bundle, ack, ackMayWait, moreTexts: [...(bundle.moreTexts ?? []), text] };
      bytes += size;
      return;
    }
    flush();
    bundle = message;
    bytes = size;
    void Promise.resolve().then(flush);
  };

  return { add, flush };
}
