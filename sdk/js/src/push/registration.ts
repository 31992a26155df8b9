/**
 * The requests that register a device for pushes.
 *
 * @module
 */

import type { ClientFrame, PushRegistration, QueryAnswer } from "../wire/frames.js";
import type { Query } from "../session/queries.js";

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
