/** Verifies the requests that nodes sign as Standard Webhooks. */

import { invalid } from "../wire/check.js";
import { fromBase64, utf8 } from "./bytes.js";
import type { WebhookEvent } from "./events.js";

/** The body of a request as it was received. The signature does not match JSON that was parsed and encoded again. */
export type RawBody = string | Uint8Array | ArrayBuffer;

/** The headers of a request: fetch's `Headers`, or the plain object that Node.js uses. */
export type RequestHeaders = { get(name: string): string | null } | Record<string, string | string[] | undefined>;

/** The largest difference between the time of a request and this machine's clock. It limits replays. */
const toleranceSeconds = 300;

/** A node sends one signature for each of its secrets. The limit bounds the work that a stranger can cause. */
const maxSignatures = 16;

/**
 * Returns the events of a webhook request, or undefined if its signature is wrong or more than 5 minutes old. Answer
 * such a request with 401. `secret` is the text of `--webhook-secret-file`, and may have one secret on each line.
 */
export async function verifyWebhook(
  body: RawBody,
  headers: RequestHeaders,
  secret: string,
): Promise<WebhookEvent[] | undefined> {
  const events = (await verify(body, headers, secret)) as WebhookEvent | WebhookEvent[] | undefined;
  return events && [events].flat();
}

/** Asks whether `caller` may ring `callee`. */
export interface MayInviteQuestion {
  caller: string;
  /** It is missing if the question has `callees`. */
  callee: string;
  /**
   * The users of a presence query, with `--may-invite-batch`. Answer with those that you allow: `{ allowed: [...] }`.
   */
  callees?: string[];
  /** All users who would meet, with each pair in both orders. The node also asks about each pair by itself. */
  pairs?: [string, string][];
  /**
   * `call`, `add`, `transfer`, `return`, `presence` or `message`. With `meet` the node asks only whether the two users
   * may be in one call. Treat any other value like `call`.
   */
  purpose?: string;
  /** The id of the invitation. */
  invitation?: string;
  /** It is missing if the node has met the call without an invitation. Then `channel_id` and `video` may be, too. */
  caller_device?: string;
  /** The claim `sid` of that device's token, if it has one. */
  caller_session?: string;
  channel_id?: string;
  video?: boolean;
  /** The back end has placed the call. */
  by_api?: boolean;
  /** The tag that the call already has. No device can set it. */
  tag?: string;
  in_progress?: boolean;
  /** The callee enters `call` without a new invitation, and meets a member whom no earlier question has covered. */
  entering?: boolean;
  /** The group call that the callee would enter. `members` are in the call or ring, and include the caller. */
  call?: { id: string; open?: boolean; members: string[] };
}

/** Like `verifyWebhook`, for the question that nodes post to `--may-invite-url`. */
export async function verifyMayInvite(
  body: RawBody,
  headers: RequestHeaders,
  secret: string,
): Promise<MayInviteQuestion | undefined> {
  return (await verify(body, headers, secret)) as MayInviteQuestion | undefined;
}

/** Asks for the TURN servers and credentials of a user. */
export interface TurnQuestion {
  user: string;
}

/** Like `verifyWebhook`, for the question that nodes post to `--turn-hook-url`. */
export async function verifyTurnHook(
  body: RawBody,
  headers: RequestHeaders,
  secret: string,
): Promise<TurnQuestion | undefined> {
  return (await verify(body, headers, secret)) as TurnQuestion | undefined;
}

/** Returns the parsed body if one of the secrets has signed it. */
async function verify(body: RawBody, headers: RequestHeaders, secret: string): Promise<unknown> {
  const secrets = parseSecrets(secret);
  const timestamp = header(headers, "webhook-timestamp");
  if (!/^\d+$/.test(timestamp) || Math.abs(Date.now() / 1000 - Number(timestamp)) > toleranceSeconds) return undefined;

  const content = bytesOf(body);
  const prefix = utf8(`${header(headers, "webhook-id")}.${timestamp}.`);
  const signed = new Uint8Array(prefix.length + content.length);
  signed.set(prefix);
  signed.set(content, prefix.length);

  const signatures = header(headers, "webhook-signature")
    .split(" ", maxSignatures)
    .map((signature) => (signature.startsWith("v1,") ? fromBase64(signature.slice(3)) : undefined));
  for (const bytes of secrets) {
    const key = await crypto.subtle.importKey("raw", bytes, { name: "HMAC", hash: "SHA-256" }, false, ["verify"]);
    for (const signature of signatures) {
      if (signature && (await crypto.subtle.verify("HMAC", key, signature, signed)))
        return JSON.parse(new TextDecoder().decode(content));
    }
  }
  return undefined;
}

function parseSecrets(text: unknown) {
  const words = typeof text === "string" ? text.replace(/#.*/g, "").trim().split(/\s+/) : [""];
  return words.map((word) => {
    const bytes = word.startsWith("whsec_") ? fromBase64(word.slice("whsec_".length)) : undefined;
    if (!bytes || bytes.length < 24) throw invalid('secret must be "whsec_" and at least 24 bytes in base64');
    return bytes;
  });
}

function bytesOf(body: unknown): Uint8Array {
  if (typeof body === "string") return utf8(body);
  if (ArrayBuffer.isView(body)) return new Uint8Array(body.buffer, body.byteOffset, body.byteLength);
  if (body instanceof ArrayBuffer) return new Uint8Array(body);
  throw invalid("body must be the raw text or bytes of the request: read it before a JSON parser does");
}

function header(headers: RequestHeaders, name: string): string {
  const value =
    typeof headers.get === "function"
      ? headers.get(name)
      : Object.entries(headers as Record<string, string | string[]>).find(([key]) => key.toLowerCase() === name)?.[1];
  return [value ?? ""].flat().join(" ");
}
