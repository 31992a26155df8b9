/**
 * Encodes the messages of agora-rtm-sdk as peer messages, which are text without U+0000. A text message is sent
 * unchanged, so the other SDKs can read it. Any other message is sent as U+0001 followed by JSON, with the bytes in
 * base64.
 *
 * @module
 */

import type { RtmMessage } from "./types.js";

const marker = "\x01";

/** Throws if the message has neither a text nor bytes. */
export function encodeMessage(message: unknown): string {
  const { messageType, text, rawMessage, description = "" } = Object(message) as Record<string, unknown>;
  if (messageType !== "RAW" && typeof text === "string") {
    // With the flag u, the range matches only a surrogate that is not part of a pair.
    const plain = !text.startsWith(marker) && !/[\0\ud800-\udfff]/u.test(text);
    return plain ? text : marker + JSON.stringify({ text });
  }
  if (messageType === "TEXT" || !ArrayBuffer.isView(rawMessage) || typeof description !== "string")
    throw new Error("a message must be { text: string } or { rawMessage: Uint8Array, description?: string }");
  const bytes = new Uint8Array(rawMessage.buffer, rawMessage.byteOffset, rawMessage.byteLength);
  const raw = btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(""));
  return marker + JSON.stringify({ raw, description });
}

export function decodeMessage(encoded: string): RtmMessage {
  try {
    if (encoded.startsWith(marker)) {
      const { text, raw, description } = JSON.parse(encoded.slice(1)) as Record<string, unknown>;
      if (typeof text === "string") return { messageType: "TEXT", text };
      if (typeof raw === "string" && typeof description === "string")
        return { messageType: "RAW", rawMessage: Uint8Array.from(atob(raw), (c) => c.charCodeAt(0)), description };
    }
  } catch {
    // Another SDK has sent a text that happens to begin with the marker.
  }
  return { messageType: "TEXT", text: encoded };
}
