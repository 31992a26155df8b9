/**
 * Requests that concern no invitation of this device, such as presence and adds. Each is retried until it is answered.
 *
 * @module
 */

import type { Clock } from "../platform/clock.js";
import type { ClientFrame, QueryAnswer, Welcome } from "../wire/frames.js";
import { plain } from "../invitations/machine.js";
import { RingfleetError } from "../wire/outcome.js";

export interface Query {
  /** Returns the frame, for each transmission. */
  frame(requestId: string): ClientFrame;
  /** Returns why the settings of the node that sent this Welcome rule the query out; false if they do not. */
  unsupported?(welcome: Welcome): string | false;
  /** How long to wait for the answer, in milliseconds. It may be Infinity. */
  readonly timeoutMs: number;
  /** Whether to ask again while the node answers that it is busy, or that it is asked too often. */
  readonly patient: boolean | "unless limited";
  /** Whether the answer is no longer needed. Such a query is not sent again, and fails. */
  withdrawn?(): boolean;
}

interface Pending {
  readonly query: Query;
  readonly resolve: (answer: QueryAnswer) => void;
  readonly reject: (error: RingfleetError) => void;
  readonly until: number;
  next: number;
  /** The node's last answer, if it was "try again". */
  error?: RingfleetError;
}

/** Times in milliseconds. */
const enum Time {
  AskAgain = 3_000,
  DefaultRetry = 1_000,
}

const errorTexts: Record<string, string> = {
  LIMIT_EXCEEDED: "this user asks too often",
  UNAVAILABLE: "the node cannot answer at the moment",
  INVALID_ARGUMENT: "the request is over a limit of the node",
};

export const timeout = (): RingfleetError => new RingfleetError("TIMEOUT", "the node did not answer in time");

export type Queries = ReturnType<typeof newQueries>;

export function newQueries({ now, wakeAt, due }: Clock, send: (frame: ClientFrame) => boolean, tick: () => void) {
  const pending = new Map<string, Pending>();
  let lastId = Math.floor(Math.random() * 1e15);

  const fail = (id: string, p: Pending, error: RingfleetError) => {
    pending.delete(id);
    p.reject(error);
  };

  return {
    active: () => pending.size > 0,

    /** Resolves to the answer, which is of the kind that the query asks for. */
    ask: <A extends QueryAnswer>(query: Query) =>
      new Promise<A>((resolve, reject) => {
        const until = now() + query.timeoutMs;
        pending.set(`${++lastId}`, { query, resolve: resolve as Pending["resolve"], reject, until, next: now() });
        tick();
      }),

    receive(answer: QueryAnswer) {
      const { requestId: id = "", retryAfterMs } = answer;
      const p = pending.get(id);
      if (!p) return;
      const code = plain(answer.error);
      if (!code) {
        pending.delete(id);
        p.resolve(answer);
        return;
      }
      p.error = new RingfleetError(
        code,
        answer.message ?? errorTexts[code] ?? "the node refused the request",
        retryAfterMs,
        answer.cause,
      );
      const { patient } = p.query;
      const asksAgain = code === "LIMIT_EXCEEDED" ? patient === true : patient && code === "UNAVAILABLE";
      if (asksAgain) p.next = wakeAt(now() + (retryAfterMs || Time.DefaultRetry));
      else fail(id, p, p.error);
    },

    /**
     * Called when a new connection receives its Welcome. Requests that were sent on the previous connection may be
     * lost.
     */
    welcomed() {
      pending.forEach((p) => (p.next = now()));
    },

    /** Does the work that is due. welcome is the connection's Welcome, if there is a connection. */
    tick(welcome: Welcome | undefined) {
      pending.forEach((p, id) => {
        const unsupported = welcome && p.query.unsupported?.(welcome);
        if (p.query.withdrawn?.() || due(p.until)) fail(id, p, p.error ?? timeout());
        else if (unsupported) fail(id, p, new RingfleetError("UNAVAILABLE", unsupported));
        else if (welcome && due(p.next) && send(p.query.frame(id))) p.next = wakeAt(now() + Time.AskAgain);
      });
    },

    /** The session has ended. */
    failAll(error: RingfleetError) {
      pending.forEach((p, id) => {
        fail(id, p, error);
      });
    },
  };
}
