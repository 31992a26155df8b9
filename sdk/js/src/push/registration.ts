/**
 * The requests that register a device for pushes.
 *
 * @module
 */

import { invalid } from "../wire/check.js";
import type { ClientFrame, PushRegistration, QueryAnswer } from "../wire/frames.js";
import type { Query } from "../session/queries.js";

/** How long a request waits for a connection and for the nodes' database. */
const timeoutMs = 30_000;

const randomDevice =
  "unregisterPush cannot find a registration from an earlier start of the app, because the device id is random: " +
  "pass the registration's app and token, or give the client a stored device id";

/** Requests go out one after the other, so that a repeated registration cannot undo its removal. */
export function pushRequests(ask: (query: Query) => Promise<QueryAnswer>, hasRandomDevice: boolean) {
  /** Whether the nodes have the app's registration, if there is one, under this client's device id. */
  let ownsRegistration = !hasRandomDevice;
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
    async register({ app, token, sandbox, fid, p256dh, auth }: PushRegistration) {
      await request((requestId) => ({ registerPush: { requestId, app, token, sandbox, fid, p256dh, auth } }));
      ownsRegistration = true;
    },
    async unregister({ app, token }: Partial<PushRegistration> = {}) {
      await request((requestId) => ({ unregisterPush: { requestId, app, token } }));
      if (!token && !ownsRegistration) throw invalid(randomDevice);
    },
  };
}
