/**
 * The content of a push, and the requests to its signed links (docs/backends/events.md). Pages and service workers
 * share it.
 *
 * @module
 */

import { afterWith } from "../platform/clock.js";
import type { After } from "../platform/clock.js";
import { withOthers } from "../wire/profile.js";

/** The data of a push. The event `callee_offline`, for back ends that push by themselves, has the same fields. */
export interface Push {
  /** "ring", "close" or "test". Absent means "ring". */
  readonly kind?: string;
  readonly invitation?: string;
  /** For CallKit and the like. */
  readonly call_uuid?: string;
  readonly caller?: string;
  readonly caller_name?: string;
  readonly caller_picture?: string;
  /** "true" for a video call. */
  readonly video?: string;
  /** "true" if the call never merges with a call of this device. */
  readonly separate?: string;
  /** "true" if the call rings even during another call. */
  readonly interrupts?: string;
  /** For a group: how many users are in the call besides the caller and the callee, as a decimal number. */
  readonly others?: string;
  /** In the ring of a transfer: the user who waits, and that user's name. */
  readonly transferred?: string;
  readonly transferred_name?: string;
  readonly callee?: string;
  readonly channel_id?: string;
  /** Present only if the nodes are configured to send the content, and it fits into the push. */
  readonly content?: string;
  readonly expires_at?: string;
  readonly valid_url?: string;
  readonly ringing_url?: string;
  readonly decline_url?: string;
  readonly unregister_url?: string;
  /** In a close: why the call is over. */
  readonly reason?: string;
  /** "true" in a close if none of the user's devices has accepted or refused. */
  readonly missed?: string;
}

export const pushTitle = ({ caller = "", caller_name, others, transferred, transferred_name }: Push): string =>
  withOthers(caller_name || caller, Number(others), transferred_name || transferred);

/** Times in milliseconds. */
export const enum Time {
  Poll = 2_000,
  /** A push rings for at least this long unless its link says otherwise, because the device's clock may be wrong. */
  MinRing = 5_000,
  /** The node's default, for a push without an expiry time. */
  DefaultRing = 30_000,
  MaxRing = 600_000,
}

/** Returns how long a push rings. */
export function ringTime({ expires_at = "" }: Push): number {
  const left = Date.parse(expires_at) - Date.now();
  return isNaN(left) ? Time.DefaultRing : Math.min(Math.max(left, Time.MinRing), Time.MaxRing);
}

/** The response of a link. */
export interface Validity {
  valid?: boolean;
  remaining_ms?: number;
  reason?: string;
  /** A new login would log out another device of the user. */
  login_displaces?: boolean;
}

const timeoutMs = 4_000;

/** Requests a link. Resolves to undefined if there is none, and after any failure. */
export async function requestLink(
  method: "GET" | "POST",
  url: string | undefined,
  body?: string,
  after = afterWith(),
): Promise<Validity | undefined> {
  if (!url) return undefined;
  const abort = new AbortController();
  const cancel = after(timeoutMs, () => abort.abort());
  try {
    const response = await fetch(url, { method, body, signal: abort.signal });
    return response.ok ? (Object(await response.json()) as Validity) : undefined;
  } catch {
    return undefined;
  } finally {
    cancel();
  }
}

/** Reports that this device shows the call, and resolves to the status of its invitation. It may be repeated. */
export const reportRinging = ({ ringing_url, valid_url }: Push, after?: After): Promise<Validity | undefined> =>
  requestLink(ringing_url ? "POST" : "GET", ringing_url || valid_url, undefined, after);
