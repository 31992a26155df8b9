/** Devices that sleep, clocks that are set, and connections that have died meanwhile, with a fake node. */

import assert from "node:assert/strict";
import { afterEach, beforeEach, mock, test } from "node:test";
import type { ClientFrame } from "../src/index.js";
import { moveWallClock, offer, settled, stopClock, world } from "./fake.js";

let advance: (ms: number) => Promise<void>;
beforeEach(() => {
  advance = stopClock();
});
afterEach(() => {
  mock.reset();
  mock.timers.reset();
});

const minutes = 60_000;
const forgotten = ["failed", "EXPIRE", "OUTCOME_FORGOTTEN"];
const brief = (outcome?: object) => Object.values<unknown>({ ...outcome }).filter((value) => value !== undefined);
const withoutPings = (frames: ClientFrame[]) => frames.filter(({ ping }) => !ping);

/** A client whose call to bob rings. */
const calling = async () => {
  const w = world();
  const socket = await w.login();
  const call = w.client.invite("bob");
  await settled();
  const local = { invitationId: "i", state: "LOCAL_INVITATION_STATE_RECEIVED_BY_REMOTE", remainingMs: 60_000 };
  await socket.say({ answer: { requestId: socket.take()[0]!.send!.requestId, invitationId: "i", local } });
  return { ...w, call };
};

test("a caller who has slept for longer than the linger does not call again", async () => {
  for (const noticed of ["by its timer", "by the end of the connection", "while it reconnects"]) {
    const { socket, welcome, call } = await calling();
    socket().pongAfter = Infinity;
    if (noticed === "while it reconnects") await socket().lose();
    moveWallClock(8 * minutes);
    if (noticed === "by the end of the connection") await socket().lose();
    await advance(1600);
    assert.deepEqual(brief(call.outcome), forgotten, noticed);
    const next = await welcome();
    await next.say({ retell: { invitationId: "i", side: "SIDE_CALLER" } });
    const frames = withoutPings(next.take());
    assert.deepEqual(frames[0]!.login!.words, []);
    assert.ok(frames.every(({ send }) => !send));
  }
});

test("a caller who has slept for a while reports the time that really remains", async () => {
  const { socket, welcome, call } = await calling();
  socket().pongAfter = Infinity;
  moveWallClock(40_000);
  await advance(2000);
  assert.equal(call.remainingMs, 18_000);
  assert.deepEqual((await welcome()).take()[0]!.login!.words, [{ invitationId: "i", sent: { remainingMs: 18_000 } }]);
});

test("a Send that was unanswered before a sleep is repeated with its time over", async () => {
  const { client, login, welcome } = world();
  (await login()).pongAfter = Infinity;
  client.invite("bob");
  await settled();
  moveWallClock(2 * minutes);
  await advance(1600);
  assert.deepEqual(
    (await welcome()).take().flatMap(({ send }) => (send ? [send.resumed] : [])),
    [{ state: "LOCAL_INVITATION_STATE_SENT_TO_REMOTE", remainingMs: 1 }],
  );
});

test("a callee who has slept stops ringing without a connection", async () => {
  const { client, login } = world();
  client.on("change", () => undefined);
  const socket = await login();
  await socket.say(offer("i"));
  const [call] = client.invitations;
  socket.pongAfter = Infinity;
  moveWallClock(2 * minutes);
  await advance(1600);
  assert.deepEqual(brief(call!.outcome), ["failed", "EXPIRE", "EXPIRED"]);
});

test("an offer that has waited in a buffer during the sleep does not ring", async () => {
  const { client, login, welcome } = world();
  const rung: string[] = [];
  client.on("invitation", ({ id }) => rung.push(id));
  const socket = await login();
  socket.pongAfter = Infinity;
  moveWallClock(8 * minutes);
  await socket.say(offer("old"));
  await advance(600);
  await (await welcome()).say(offer("new"));
  assert.deepEqual(rung, ["new"]);
});

test("a call that is made right after the sleep is not ended by it", async () => {
  const { client, login, welcome } = world();
  (await login()).pongAfter = Infinity;
  moveWallClock(8 * minutes);
  const call = client.invite("bob");
  await advance(600);
  assert.ok((await welcome()).take().some(({ send }) => send?.callee === "bob"));
  assert.equal(call.state, "sending");
});

test("setting the clock ends no call and no connection", async () => {
  for (const ms of [60 * minutes, -60 * minutes]) {
    const { client, socket, sockets, call } = await calling();
    client.on("change", () => undefined);
    moveWallClock(ms);
    await socket().say(offer("j", "carol"));
    await advance(5000);
    assert.equal(sockets.length, 1);
    await socket().lose();
    assert.deepEqual(
      [call.remainingMs, ...client.invitations.map(({ state }) => state)],
      [55_000, "ringing", "ringing"],
    );
  }
});

test("login() and reconnect() replace a dead connection at once, and keep one that works", async () => {
  for (const method of ["login", "reconnect"] as const) {
    const { client, sockets, login, welcome } = world();
    const socket = await login();
    await client[method]();
    await advance(2000);
    assert.deepEqual([sockets.length, client.connection], [1, "connected"]);

    socket.pongAfter = Infinity;
    await client[method]();
    await socket.say({ heartbeat: {} }); // it may have waited in a buffer
    await advance(650);
    assert.equal(sockets.length, 2);
    assert.equal((await welcome()).take()[0]!.login!.resume, true);
  }
});

test("reconnect() ends the wait for the next attempt, and replaces an attempt that hangs", async () => {
  const { client, sockets, socket, login } = world();
  client.reconnect();
  await settled();
  assert.equal(sockets.length, 0, "it does nothing without a session");
  await (await login()).say({ ending: { code: 4003, retryAfterMs: 60_000 } });
  const reconnect = async () => {
    client.reconnect();
    await settled();
    return sockets.length;
  };
  assert.deepEqual([await reconnect(), await reconnect()], [2, 2]);
  const hanging = socket();
  await advance(1100);
  assert.deepEqual([await reconnect(), hanging.closed], [3, true]);
});
