/**
 * A client in a model of a hidden tab of Chromium, which fires a timer only once a minute if it is the fifth or a later
 * one in a chain. hidden-tab.test.ts has the real browser.
 */

import assert from "node:assert/strict";
import { afterEach, mock, test } from "node:test";
import { stopClock, world } from "./fake.js";

afterEach(() => {
  mock.timers.reset();
  mock.reset();
});

/** A message is not a timer, so its listener is outside of any chain. */
class Channel {
  port1 = { onmessage: null as (() => void) | null, close: () => undefined };
  port2 = { postMessage: () => queueMicrotask(() => this.port1.onmessage?.()) };
}

/** Returns a client that has been idle for three minutes, until just after a full minute. */
async function idleTab(hidden: boolean) {
  const pass = stopClock();
  const document = { hidden };
  Object.assign(globalThis, { document, MessageChannel: Channel });
  const toFullMinute = () => 60_000 - (Date.now() % 60_000);
  let depth = 0;
  const timers = {
    setTimeout(callback: () => void, ms: number) {
      const level = depth + 1;
      const run = () => {
        depth = level;
        callback();
        depth = 0;
      };
      let timer = setTimeout(() => {
        if (document.hidden && level >= 5) timer = setTimeout(run, toFullMinute());
        else run();
      }, ms);
      return () => clearTimeout(timer);
    },
    clearTimeout: (cancel: () => void) => cancel(),
  };
  const w = world({ timers });
  await w.login();
  await pass(180_000 + toFullMinute() + 1_000);
  document.hidden = true;
  return { ...w, pass };
}

for (const hidden of [true, false])
  test(`a tab that was hidden ${hidden ? "long" : "shortly"} before reconnects within the backoff`, async () => {
    const { socket, sockets, pass } = await idleTab(hidden);
    await pass(40_000);
    await socket().lose();
    await pass(1_000);
    assert.equal(sockets.length, 2);
  });

test("a hidden tab notices in time that its node has vanished without a word", async () => {
  const { socket, sockets, pass } = await idleTab(true);
  socket().pongAfter = Infinity;
  await pass(45_000);
  assert.ok(sockets.length > 1);
});
