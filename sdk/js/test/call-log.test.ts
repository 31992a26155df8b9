/** Orders of events that random.test.ts has found, without its randomness. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { WebSocket } from "ws";
import { TestNode } from "./node.js";
import { logout, until } from "./phone.js";
import { talker } from "./talker.js";

test("a confirm that arrives after the caller's logout does not make an answered call missed", async (t) => {
  const node = await TestNode.start("--accept-window", "5m", "--grace", "5m", "--device-policy", "single");
  t.after(() => node.kill());
  const held = new Map<string, (() => void)[]>([
    ["confirmed", []],
    ["remoteDone", []],
  ]);
  class Holding extends WebSocket {
    override send(text: string) {
      const queue = held.get(/confirmed|remoteDone/.exec(text)?.[0] ?? "");
      if (queue) queue.push(() => super.send(text));
      else super.send(text);
    }
  }
  const release = (kind: string) => {
    held.get(kind)!.forEach((send) => send());
    held.delete(kind);
  };
  const [alice, bob] = [
    await talker(node, "alice", { WebSocket: Holding }),
    await talker(node, "bob", { WebSocket: Holding }),
  ];
  const call = alice.client.call("bob");
  const answered = (await bob.next()).accept();
  await until(() => call.state === "accepting");
  const newer = await talker(node, "alice");
  assert.equal((await answered).reason, "CALLER_LOGGED_OUT");
  const lastState = () => alice.received.filter(({ local }) => local).at(-1)?.local?.state;
  await until(() => lastState() === "LOCAL_INVITATION_STATE_CANCELED");
  release("confirmed");
  // The confirm revives the invitation until bob's report arrives. Bob has his outcome, and is sent no other.
  await until(() => lastState() === "LOCAL_INVITATION_STATE_RECEIVED_BY_REMOTE");
  release("remoteDone");
  await call.ended;
  assert.ok(!bob.received.some(({ remote }) => remote?.state?.endsWith("_ACCEPTED")));
  assert.deepEqual(await bob.client.missedCalls(), []);
  await logout(bob, newer);
});
