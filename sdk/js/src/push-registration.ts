/**
 * The requests that register a device for pushes.
 *
 * @module
 */

import type { ClientFrame, QueryAnswer } from "./frames.js";
import type { Query } from "./queries.js";

/** An app of the nodes' push settings. */
export interface PushApp {
  readonly name: string;
  readonly provider: "apns-voip" | "apns-alert" | "fcm" | "webpush";
  /** For Web Push: the public key to subscribe with, in base64. */
  readonly vapidKey?: string;
}

/** How the nodes can wake this device. */
export interface PushRegistration {
  /** The name of a {@link PushApp}. */
  readonly app: string;
  /** The device token of APNs in hexadecimal, the token of FCM, or the endpoint of Web Push. */
  readonly token: string;
  /** For APNs: the token belongs to the sandbox, because the app is a debug build. */
  readonly sandbox?: boolean;
  /** For FCM: the token is a Firebase installation id. */
  readonly fid?: boolean;
  /** For Web Push: the keys of the subscription, in base64 or base64url. */
  readonly p256dh?: string;
  readonly auth?: string;
}

/** How long a request waits for a connection and for the nodes' database. */
const timeoutMs = 30_000;

/** Requests go out one after the other, so that a repeated registration cannot undo its removal. */
export function pushRequests(ask: (query: Query) => Promise<QueryAnswer>) {
  let last: Promise<unknown> = Promise.resolve();

  const request = async (frame: (requestId: string) => ClientFrame) => {
    const answer = last.then(() =>
      ask({
        frame,
        unsupported: ({ pushApps }) => !pushApps?.length && "this node sends no pushes",
        timeoutMs,
        patient: true,
      }),
    );
    last = answer.catch(() => undefined);
    await answer;
  };

  return {
    register: ({ app, token, sandbox, fid, p256dh, auth }: PushRegistration) =>
      request((requestId) => ({ registerPush: { requestId, app, token, sandbox, fid, p256dh, auth } })),
    unregister: ({ app, token }: Partial<PushRegistration> = {}) =>
      request((requestId) => ({ unregisterPush: { requestId, app, token } })),
  };
}
