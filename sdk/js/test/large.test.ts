/**
 * Tests with a fake node: a device that has more calls than one Login holds, and a device whose connection loses
 * Welcomes.
 */

import assert from "node:assert/strict";
import { afterEach, beforeEach, mock, test } from "node:test";
import type { ServerFrame } from "../src/index.js";
import { settled, stopClock, world } from "./fake.js";
import type { World } from "./fake.js";

let advance: (ms: number) => Promise<void>;
beforeEach(() => {
  advance = stopClock();
});
afterEach(() => {
  mock.timers.reset();
  mock.reset();
});

const id = (i: number) => `${i}0`.padStart(26, "0");

const view = (i: number, state: string) =>
  ({ remote: { invitationId: id(i), state: `REMOTE_INVITATION_STATE_${state}`, caller: `user${i}` } }) as ServerFrame;

/** Breaks the connection, opens the next one, and returns its Login. */
async function nextLogin(w: World) {
  const before = w.socket();
  await before.lose();
  while (w.socket() === before) await advance(50);
  w.socket().onopen?.();
  return w.socket().take()[0]!.login!;
}

test("a helpline with 1,300 calls reports every accept after a reconnect", async () => {
  const w = world();
  const rang: { accept(): unknown }[] = [];
  w.client.on("invitation", (call) => rang.push(call));
  const socket = await w.login();
  const all = Array.from({ length: 1300 }, (_, i) => i);
  await socket.say(...all.map((i) => view(i, "INVITATION_RECEIVED")));
  assert.equal(rang.length, all.length);
  const accepted = all.slice(200);
  for (const i of accepted) rang[i]!.accept();
  await socket.say(...accepted.map((i) => view(i, "ACCEPTED")));

  const login = await nextLogin(w);
  assert.equal(login.words!.length, 1000);
  assert.ok(login.moreWords && login.words!.every((word) => word.remoteDone));
  await w.socket().say({ welcome: { user: "alice", stamp: "2" } });
  await w.socket().say(...all.map((i) => ({ retell: { invitationId: id(i), side: "SIDE_CALLEE" } })));
  const words = w.socket().frames.flatMap((frame) => frame.word ?? []);
  assert.equal(new Set(words.filter((word) => word.remoteDone).map((word) => word.invitationId)).size, accepted.length);
  assert.equal(new Set(words.filter((word) => word.seen).map((word) => word.invitationId)).size, 200);
});

test("a Login is not larger than the node's largest frame", async () => {
  const w = world();
  w.client.on("invitation", (call) => void call.accept("\u0001会".repeat(500)));
  const socket = await w.login({ maxFrameBytes: 16384 });
  await socket.say(...Array.from({ length: 20 }, (_, i) => view(i, "INVITATION_RECEIVED")));
  await settled();
  const login = await nextLogin(w);
  assert.ok(Buffer.byteLength(JSON.stringify({ login })) <= 16384);
  assert.ok(login.moreWords && login.words!.length > 0 && login.words!.every((word) => word.seen?.accepting));
});

test("a Login says how many Welcomes were missed", async () => {
  const w = world();
  await w.login();
  assert.equal((await nextLogin(w)).missedWelcomes, undefined);
  assert.equal((await nextLogin(w)).missedWelcomes, 1);
  await w.socket().say({ welcome: { user: "alice", stamp: "4" } });
  assert.equal((await nextLogin(w)).missedWelcomes, undefined);
});
