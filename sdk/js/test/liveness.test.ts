/** A client notices in time that its node has vanished, and keeps a node that is only slow. */

import assert from "node:assert/strict";
import { afterEach, beforeEach, mock, test } from "node:test";
import { Client } from "../src/index.js";
import type { ServerFrame } from "../src/index.js";
import { FakeSocket, settled, stopClock, world } from "./fake.js";

let advance: (ms: number) => Promise<void>;
beforeEach(() => {
  advance = stopClock();
});
afterEach(() => {
  mock.timers.reset();
  mock.reset();
});

const view = (state: string, settled = false): ServerFrame => ({
  remote: { invitationId: "i", caller: "bob", state: `REMOTE_INVITATION_STATE_${state}`, settled },
});
const rings = view("INVITATION_RECEIVED");

/** A client that is logged in and listens for calls. */
const listening = async () => {
  const w = world();
  w.client.on("invitation", () => undefined);
  return { ...w, first: await w.login({ maxPresenceUsers: 10 }) };
};

const waits: Record<string, (client: Client, socket: FakeSocket) => unknown> = {
  "a call rings": (_, socket) => socket.say(rings),
  "a call is not settled": (_, socket) => socket.say(rings, view("CANCELED")),
  "a send is unanswered": (client) => client.invite("bob"),
  "a presence query is unanswered": (client) => client.online("bob").catch(() => undefined),
  "a logout is unanswered": (client) => client.logout(),
};
for (const [name, activate] of Object.entries(waits))
  test(`a silent connection is given up after 5 s if ${name}`, async () => {
    const { client, first } = await listening();
    first.pongAfter = Infinity;
    await advance(7000);
    void activate(client, first);
    await advance(4900);
    assert.equal(first.closed, false);
    await advance(200);
    assert.equal(first.closed, true);
  });

test("a client pings every 2 s during a call, and every 30 s before and after it", async () => {
  const { first, sockets } = await listening();
  const pingsInAMinute = async () => {
    await advance(61_000);
    return first.take().filter((frame) => frame.ping).length;
  };
  assert.equal(await pingsInAMinute(), 2);
  await first.say(rings);
  assert.ok(Math.abs((await pingsInAMinute()) - 30) <= 1);
  await first.say(view("CANCELED", true));
  assert.equal(await pingsInAMinute(), 2);
  assert.equal(sockets.length, 1);
});

for (const [name, pongs, connections] of [
  ["slower and slower", [1000, 4000, 9000, 9000], 1],
  ["suddenly slow", [0, 5000, 5000, 5000, 5000], 2],
  ["suddenly very slow", [0, ...Array<number>(12).fill(9000)], 3],
] as const)
  test(`a node that is ${name} causes no storm of reconnects`, async () => {
    const { first, sockets, socket, welcome } = await listening();
    await first.say(rings);
    let welcomed = first;
    for (const after of pongs)
      for (let i = 0; i < 150; i++) {
        if (socket() !== welcomed) welcomed = await welcome();
        welcomed.pongAfter = after;
        await advance(100);
      }
    assert.equal(sockets.length, connections);
  });

test("a timer that is late does not give up a connection whose pong waits to be read", async () => {
  const { first } = await listening();
  first.pongAfter = Infinity;
  await first.say(rings);
  await advance(3000);
  mock.timers.setTime(Date.now() + 7000);
  await advance(100);
  await first.say({});
  await advance(1500);
  assert.equal(first.closed, false);
});

test("while a call is live, a socket that does not open gets another beside it, and the first to open is used", async () => {
  const { client, first, sockets } = await listening();
  await first.say(rings);
  await first.lose();
  await advance(4500);
  const [, silent, slow, refused] = sockets;
  assert.equal(sockets.length, 4);
  await refused!.lose();
  slow!.onopen?.();
  await slow!.say({ welcome: { user: "alice", stamp: "2" } });
  await silent!.lose();
  await advance(20_000);
  assert.equal(client.connection, "connected");
  assert.deepEqual(
    sockets.map((s) => s.take().filter((frame) => frame.login).length),
    [0, 0, 1, 0],
  );
});

test("an idle client opens one socket for each URL at most", async () => {
  for (const urls of [["ws://a"], ["ws://a", "ws://b"]]) {
    const sockets: FakeSocket[] = [];
    class Socket extends FakeSocket {
      constructor(url: string, protocol: string) {
        super(url, protocol);
        sockets.push(this);
      }
    }
    const login = new Client(urls, { user: "alice", WebSocket: Socket }).login();
    await settled();
    await advance(9000);
    assert.deepEqual(
      sockets.map((s) => s.url).sort(),
      urls.map((url) => `${url}/v1/connect`),
    );
    sockets.at(-1)!.onopen?.();
    await sockets.at(-1)!.say({ welcome: { user: "alice", stamp: "1" } });
    await login;
    assert.equal(sockets.filter((s) => !s.closed).length, 1);
  }
});
