/** Users who are busy or do not want to be disturbed, through a real node. */

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import type { TurnedAway } from "../src/index.js";
import { TestNode } from "./node.js";
import { logout, phone, until } from "./phone.js";
import type { Phone } from "./phone.js";

let node: TestNode;
let alice: Phone;
before(async () => {
  node = await TestNode.start("--login-rate-per-user", "0", "--send-rate", "1000");
  alice = phone(node, "alice");
  await alice.client.login();
});
after(async () => {
  await logout(alice);
  await node.kill();
});

/** A device that refuses what rings, with the response "rang". */
const device = (user: string) => {
  const p = phone(node, user);
  p.client.on("invitation", (call) => void call.refuse("rang"));
  return p;
};

/** Calls a user, and returns the response of the refusal. */
const response = async ({ client }: Phone) => {
  await client.doNotDisturb(); // waits until the node has handled the earlier frames
  const end = await alice.client.invite(client.user).ended;
  assert.ok(end.outcome === "refused");
  assert.equal(end.reason, end.response === "rang" ? undefined : "CALLEE_BUSY");
  return end.response;
};

test("busy refuses calls, also after a reconnect, until it is ended or the session is", async () => {
  const bob = device("bob");
  const turned: TurnedAway[] = [];
  bob.client.on("turnedAway", (call) => turned.push(call));
  bob.client.setBusy(600_000, "at lunch"); // sent with the login
  await bob.client.login();
  const call = alice.client.invite("bob", { content: "lunch?", channelId: "room" });
  assert.deepEqual(await call.ended, { outcome: "refused", response: "at lunch", reason: "CALLEE_BUSY" });
  await until(() => turned.length > 0);
  assert.deepEqual(turned, [{ id: call.id, peer: "alice", content: "lunch?", channelId: "room" }]);

  bob.client.setBusy(Infinity, "in a call");
  assert.equal(await response(bob), "in a call");
  bob.cut();
  await until(() => bob.received.filter(({ welcome }) => welcome).length > 1);
  assert.equal(await response(bob), "in a call");
  bob.client.setBusy(0);
  assert.equal(await response(bob), "rang");
  bob.client.setBusy(600_000);
  await bob.client.logout();
  await bob.client.login();
  assert.equal(await response(bob), "rang");
  await logout(bob);
});

test("an app that has crashed while it was busy can free its user", async () => {
  let crashed = false;
  const earlier = phone(node, "carol", { token: () => (crashed ? new Promise(() => undefined) : "") });
  earlier.client.setBusy(3_600_000, "in a call");
  await earlier.client.login();
  crashed = true;
  earlier.cut();

  const carol = device("carol");
  carol.client.setBusy(0);
  await carol.client.login();
  await until(async () => (await response(carol)) === "rang"); // nothing says when a Busy has taken effect
  await logout(carol);
});

test("do not disturb belongs to the user: a reload keeps it, and another device reads and ends it", async () => {
  const [first, second] = [device("dave"), device("dave")];
  await first.client.login();
  assert.equal(await first.client.doNotDisturb(), undefined);
  await Promise.all([first.client.setDoNotDisturb(0), first.client.setDoNotDisturb(3_600_000, "asleep")]);
  await first.client.logout();

  await second.client.login();
  assert.equal(await response(second), "asleep");
  const state = await second.client.doNotDisturb();
  assert.ok(state?.response === "asleep" && state.remainingMs > 3_000_000 && state.remainingMs <= 3_600_000);
  await second.client.setDoNotDisturb(0);
  assert.equal(await response(second), "rang");
  await logout(second);
});

test("wrong arguments and a missing login are named", async () => {
  const { client } = phone(node, "erin");
  const text = "60000" as unknown as number;
  const wrong = { name: "RingfleetError", code: "INVALID_ARGUMENT", message: /milliseconds, not the string "60000"/ };
  assert.throws(() => {
    client.setBusy(text);
  }, wrong);
  await assert.rejects(client.setDoNotDisturb(text), wrong);
  await assert.rejects(client.setDoNotDisturb(1000, "é".repeat(5000)), {
    message: /response has more than 8192 bytes/,
  });
  for (const ask of [() => client.setDoNotDisturb(1000), () => client.doNotDisturb(), () => client.missedCalls()])
    await assert.rejects(ask, { code: "NOT_LOGGED_IN" });
});
