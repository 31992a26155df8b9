/** Missed calls, through a real node without an API. */

import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { queryMissed } from "../src/api/missed-calls.js";
import { queryHistory } from "../src/api/recent-calls.js";
import { TestNode } from "./node.js";
import { logout, phone, until } from "./phone.js";

let node: TestNode;
before(async () => {
  node = await TestNode.start("--login-rate-per-user", "0");
});
after(() => (node as TestNode | undefined)?.kill());

test("after a reload the list has what the user did not answer, and nothing else", async () => {
  const [alice, earlier, bob] = [phone(node, "alice"), phone(node, "bob"), phone(node, "bob")];
  earlier.client.on("invitation", (call) => void (call.content === "accept" ? call.accept() : call.refuse()));
  await Promise.all([alice.client.login(), earlier.client.login()]);
  for (const content of ["accept", "decline"]) await alice.client.invite("bob", { content }).ended;
  await earlier.client.logout();
  const call = alice.client.invite("bob", { channelId: "room" });
  await until(() => call.id !== "");
  await call.cancel();

  await bob.client.login();
  await until(async () => (await bob.client.missedCalls()).some(({ id }) => id === call.id));
  const [only, ...others] = await bob.client.missedCalls();
  const { endedAt, ...rest } = only!;
  assert.deepEqual([rest, others], [{ id: call.id, peer: "alice", channelId: "room", reason: "CALLER_CANCELED" }, []]);
  assert.ok(Math.abs(Date.now() - endedAt.getTime()) < 600_000);

  const many = await Promise.all(Array.from({ length: 22 }, () => bob.client.missedCalls())); // more than the node's burst
  assert.ok(many.every((list) => list.length === 1));
  await logout(alice, bob);
});

test("recent calls list both directions, and need a node with a history", async (t) => {
  const dir = mkdtempSync(join(tmpdir(), "ringfleet-"));
  const keeping = await TestNode.start("--store", join(dir, "store.db"), "--history-retention", "1h");
  t.after(async () => {
    await keeping.kill();
    rmSync(dir, { recursive: true, force: true, maxRetries: 5 });
  });
  const [alice, bob, carol] = [phone(keeping, "alice"), phone(keeping, "bob"), phone(node, "carol")];
  await Promise.all([alice.client.login(), bob.client.login(), carol.client.login()]);
  const call = alice.client.invite("bob", { channelId: "room" });
  await until(() => call.id !== "");
  await call.cancel();
  await until(async () => (await bob.client.recentCalls()).calls.length > 0);

  const common = { id: call.id, channelId: "room", group: "", accepted: false, reason: "CALLER_CANCELED", talkMs: 0 };
  for (const [{ client }, want] of [
    [alice, { ...common, direction: "outgoing", peer: "bob", missed: false }],
    [bob, { ...common, direction: "incoming", peer: "alice", missed: true }],
  ] as const) {
    const { calls, next } = await client.recentCalls();
    const { endedAt, ...rest } = calls[0]!;
    assert.deepEqual([rest, calls.length, next], [want, 1, undefined]);
    assert.ok(Math.abs(Date.now() - endedAt.getTime()) < 600_000);
  }
  await assert.rejects(bob.client.recentCalls("x"), { code: "INVALID_ARGUMENT" });
  await assert.rejects(carol.client.recentCalls(), { code: "UNAVAILABLE" });
  await logout(alice, bob, carol);
});

test("a call without a peer on the wire has an empty peer", async () => {
  const ask = () => Promise.resolve({ calls: [{ invitationId: "1", side: "SIDE_CALLEE" }] } as never);
  const [missed, recent] = [await queryMissed(ask, 1), await queryHistory(ask, undefined, 1)];
  assert.deepEqual([missed[0]?.peer, recent.calls[0]?.peer], ["", ""]);
});
