/** A client for tests: it records its events, and its connection can be cut. */

import assert from "node:assert/strict";
import { WebSocket } from "ws";
import { Client } from "../src/index.js";
import type { ClientFrame, ClientOptions, Invitation, Outcome, ServerFrame, Step } from "../src/index.js";

export interface Phone {
  readonly client: Client;
  readonly sent: ClientFrame[];
  readonly received: ServerFrame[];
  /** The outcomes of the invitations, in the order in which the application got them. */
  readonly endings: Outcome[];
  /** Ends the connection as a lost network does: without a close frame. */
  cut(): void;
}

export function phone(node: { url: string | string[] }, user: string, options: ClientOptions = {}): Phone {
  const sockets: WebSocket[] = [];
  class Recorded extends WebSocket {
    constructor(url: string, protocol: string) {
      super(url, protocol);
      sockets.push(this);
    }
  }
  const sent: ClientFrame[] = [];
  const received: ServerFrame[] = [];
  const endings: Outcome[] = [];
  const ended = new Set<Invitation>();
  const observe = (step: Step) => {
    if (process.env.VERBOSE) console.log(user, JSON.stringify(step));
    if (step.type === "sent") sent.push(step.frame);
    if (step.type === "received") received.push(step.frame);
    if (step.type === "invitation" && step.invitation.outcome) {
      assert.ok(!ended.has(step.invitation), `${user} is told twice how an invitation ended`);
      ended.add(step.invitation);
      endings.push(step.invitation.outcome);
    }
    options.observe?.(step);
  };
  const client = new Client(node.url, { user, WebSocket: Recorded, ...options, observe });
  return {
    client,
    sent,
    received,
    endings,
    cut: () => {
      sockets.at(-1)?.terminate();
    },
  };
}

export const logout = (...phones: Phone[]) => Promise.all(phones.map((p) => p.client.logout()));

/** Returns the next state of a client's connection. A reconnect can be over before `until` sees it. */
export const nextConnection = (client: Client) => new Promise<string>((resolve) => client.on("connection", resolve));

/** Waits for a condition that depends on the node or the other client. */
export async function until(condition: () => boolean | Promise<boolean>, what = condition.toString()): Promise<void> {
  const deadline = Date.now() + 60_000;
  while (!(await condition())) {
    if (Date.now() > deadline) throw new Error(`does not come true: ${what}`);
    await new Promise((resolve) => setTimeout(resolve, 10));
  }
}
