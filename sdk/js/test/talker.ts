/** A client for tests of calls against real nodes. */

import assert from "node:assert/strict";
import type { Call, ClientOptions, IncomingCall } from "../src/index.js";
import { phone, until } from "./phone.js";
import type { Phone } from "./phone.js";

export interface Talker extends Phone {
  /** The calls that have rung, and that `next` has not returned. */
  readonly rung: IncomingCall[];
  next(): Promise<IncomingCall>;
  /** Cuts the connection and keeps the client from connecting, or lets it connect again. */
  block(blocked: boolean): void;
}

/** Logs in a client that listens for calls. */
export async function talker(node: { url: string | string[] }, user: string, options?: ClientOptions): Promise<Talker> {
  let offline = false;
  const token = () => (offline ? Promise.reject(new Error("no network")) : "");
  const self = phone(node, user, { token, ...options });
  const rung: IncomingCall[] = [];
  self.client.on("call", (call) => rung.push(call));
  await self.client.login();
  return {
    ...self,
    rung,
    async next() {
      await until(() => rung.length > 0, `it rings at ${user}`);
      return rung.shift()!;
    },
    block(blocked) {
      offline = blocked;
      if (blocked) self.cut();
      else self.client.reconnect();
    },
  };
}

/** Returns both sides of an answered call. */
export async function connect(caller: Talker, callee: Talker): Promise<[Call, IncomingCall]> {
  const call = caller.client.call(callee.client.user);
  const incoming = await callee.next();
  await incoming.accept();
  assert.equal((await call.answered).outcome, "accepted");
  return [call, incoming];
}

/** Waits until a call rings at the callee instead of being refused, and cancels it. */
export async function assertFree(caller: Talker, callee: Talker): Promise<void> {
  await until(async () => {
    const call = caller.client.call(callee.client.user);
    await until(() => !!call.end || callee.rung.length > 0);
    await call.hangUp();
    if (callee.rung.splice(0).length) return true;
    await new Promise((resolve) => setTimeout(resolve, 200)); // stays below the send rate
    return false;
  }, `${callee.client.user} is not busy`);
}

/** Returns an array that collects the messages of a call. */
export function heard(call: Call): string[] {
  const texts: string[] = [];
  call.on("message", (text) => texts.push(text));
  return texts;
}

/** The numbers from 1 to n as texts. */
export const numbers = (n: number): string[] => Array.from({ length: n }, (_, i) => `${i + 1}`);
