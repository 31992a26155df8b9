/**
 * The messages between the service worker and its pages. After a click on a notification the worker sends `clicked` to
 * the open pages. A page with the SDK sends `ready` in response, and also when it starts. The worker answers one page
 * with `push` for a ring, or with `opened` for a call that was answered or declined. A page that starts without such a
 * click gets `none`.
 *
 * The worker sends `over` to all pages when it has shown that a call was accepted or declined. It sends `resubscribe`
 * when the browser has replaced or dropped the subscription. It sends `shown` when it has shown a ring.
 *
 * A page sends `dismiss` to close the notifications of a call. It must not read or close them itself, because Chromium
 * could lose a notification that the worker is showing at that moment.
 *
 * @module
 */

import type { Push } from "./links.js";

export interface Dismiss {
  readonly ringfleet: "dismiss";
  readonly invitation: string;
  /** If true, the notification of an answered or declined call stays. */
  readonly ringsOnly: boolean;
}

export type WorkerMessage =
  | Dismiss
  | { readonly ringfleet: "clicked" | "opened" | "none" | "resubscribe" }
  | { readonly ringfleet: "ready"; readonly signedOut?: boolean }
  | { readonly ringfleet: "shown" | "over"; readonly invitation: string }
  | { readonly ringfleet: "push"; readonly push: Push; readonly accept: boolean };

/** Returns the push that a notification shows; undefined if the notification is not from ringfleet. */
export const pushOf = ({ data }: Notification): Push | undefined => (data as { ringfleet?: Push } | null)?.ringfleet;
