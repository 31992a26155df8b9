/** What ringfleet/testing does besides its frames, which testing-node.test.ts compares with a node's. */

import assert from "node:assert/strict";
import { afterEach, beforeEach, mock, test } from "node:test";
import { Client } from "../src/index.js";
import type { ClientOptions, IncomingCall } from "../src/index.js";
import { createInstance } from "../src/rtm.js";
import { scriptedClient } from "../src/testing.js";
import { stopClock } from "./fake.js";

let pass: (ms: number) => Promise<void>;
beforeEach(() => {
  pass = stopClock();
});
afterEach(() => {
  mock.timers.reset();
  mock.reset();
});

async function loggedIn(options?: ClientOptions) {
  const script = scriptedClient(options);
  script.client.on("call", () => undefined);
  await script.client.login();
  return { ...script, bob: script.peer("bob") };
}

async function talking(options?: ClientOptions) {
  const script = await loggedIn(options);
  const call = script.client.call("bob");
  await script.bob.accept();
  assert.equal(call.state, "active");
  return { ...script, call };
}

test("a ring expires after a minute, or after the caller's time", async () => {
  const { client, idle } = await loggedIn();
  const [usual, short] = [client.call("bob"), client.call("carol", { expireMs: 5_000 })];
  await idle();
  await pass(59_000);
  assert.deepEqual([usual.state, short.outcome?.reason], ["ringing", "EXPIRED"]);
  await pass(1_000);
  await idle();
  assert.equal(usual.outcome?.reason, "EXPIRED");
});

test("a call lasts for an hour, also if the timers advance synchronously", async () => {
  const { client, call, bob, idle } = await talking();
  const states: string[] = [];
  client.on("connection", (state) => states.push(state));
  for (let second = 0; second < 3_600; second++) mock.timers.tick(1_000);
  await idle();
  await bob.hangUp();
  assert.deepEqual([states, call.end?.talkMs], [[], 3_600_000]);
});

test("a client that stays away for the call grace learns that its call is lost", async () => {
  const { call, disconnect, reconnect } = await talking();
  await pass(5_000);
  await disconnect();
  await pass(61_000);
  await reconnect();
  assert.deepEqual(call.end, { reason: "LOST", by: "self", text: "", talkMs: 5_000 });
});

test("a call that rings while the client is away arrives with the reconnect", async () => {
  const { client, bob, disconnect, reconnect } = await loggedIn();
  await disconnect();
  await bob.call();
  assert.deepEqual([client.connection, client.calls.length], ["reconnecting", 0]);
  await reconnect();
  assert.equal(client.calls[0]?.state, "ringing");
});

test("a call that waits for an offline peer logs no error", async () => {
  const logged = mock.method(console, "error", () => undefined);
  const { client, bob, idle } = await loggedIn();
  await bob.disconnect();
  const call = client.call("bob");
  await idle();
  await pass(30_000);
  await idle();
  assert.deepEqual([call.outcome?.reason, logged.mock.callCount()], ["CALLEE_OFFLINE", 0]);
});

test("a caller who stays away for the grace loses a call that rings, and a shorter absence is harmless", async () => {
  const { client, disconnect, reconnect } = await loggedIn();
  const call = client.call("bob", { expireMs: 300_000 });
  await disconnect();
  await pass(29_000);
  await reconnect();
  await pass(5_000);
  assert.equal(call.state, "ringing");
  await disconnect();
  await pass(31_000);
  await reconnect();
  assert.deepEqual(call.outcome, { outcome: "canceled", reason: "CALLER_GONE" });
});

test("a call never rings at a client that stays away for 30 s", async () => {
  const { client, bob, disconnect, reconnect } = await loggedIn();
  await disconnect();
  await bob.call();
  await pass(31_000);
  await reconnect();
  assert.deepEqual([client.connection, client.calls, client.endedCall], ["connected", [], undefined]);
});

test("the same users can call again, also after a new login", async () => {
  const { client, bob, call } = await talking();
  await call.hangUp();
  await bob.call();
  await (client.calls[0] as IncomingCall).accept();
  await client.logout();
  await client.login();
  const third = client.call("bob");
  await bob.accept();
  assert.equal(third.state, "active");
});

test("an impossible step names its cause", async () => {
  await assert.rejects(scriptedClient().peer("bob").call(), /the client is not logged in/);
  const { bob } = await loggedIn();
  await assert.rejects(bob.accept(), /bob cannot accept, because there is no call/);
  await bob.call();
  await assert.rejects(bob.accept(), /no call rings at that user/);
  await assert.rejects(bob.mute(true), /the call is not answered/);
  await assert.rejects(bob.call(), /plays only calls of two users, and not a second call with bob/);
});

test("each request that the script does not play fails, and says so", async () => {
  const logged = mock.method(console, "error", () => undefined);
  const { client, call } = await talking({ groups: true });
  const message = /ringfleet\/testing plays only calls of two users/;
  const requests = [
    () => call.transfer("carol"),
    () => client.online("bob"),
    () => client.missedCalls(),
    () => client.recentCalls(),
    () => client.setDoNotDisturb(1_000),
    () => client.sendMessage("bob", "hello"),
  ];
  for (const request of requests) await assert.rejects(request, { code: "FORBIDDEN", message }, String(request));
  assert.deepEqual(await client.ongoingCalls(), [], "the element asks for them at each login");
  assert.equal(logged.mock.callCount(), requests.length);
  for (const outcome of [await call.add("carol"), await client.call(["carol", "dave"]).answered]) {
    assert.ok(outcome.outcome === "failed");
    assert.match(outcome.message!, message);
  }
});

test("an app can make its own client with the script's socket", async () => {
  const { WebSocket, peer } = scriptedClient({ user: "erin" });
  const own = new Client("wss://ring.example.com", { token: "any", WebSocket });
  await own.login();
  const call = own.call("bob");
  await peer("bob").decline("later");
  assert.deepEqual([own.user, call.outcome], ["erin", { outcome: "refused", response: "later" }]);
});

test("an app on the layer for Agora's interface can call the same user again", async () => {
  const { WebSocket, peer } = scriptedClient();
  const own = createInstance("wss://ring.example.com", { WebSocket });
  await own.login({ uid: "alice" });
  for (let i = 0; i < 2; i++) {
    const invitation = own.createLocalInvitation("bob");
    invitation.send();
    await peer("bob").accept();
    await pass(100);
    assert.equal(invitation.state, "ACCEPTED_BY_REMOTE");
  }
});

test("a client keeps the call that has ended last, until the next call or login", async () => {
  const { client, bob, call } = await talking();
  assert.equal(client.endedCall, undefined);
  await bob.hangUp();
  assert.equal(client.endedCall, call);
  await bob.call();
  assert.equal(client.endedCall, undefined);
  await client.logout();
  const unsent = client.call("bob");
  await unsent.ended;
  assert.equal(client.endedCall, unsent);
  await client.login();
  assert.equal(client.endedCall, undefined);
});
