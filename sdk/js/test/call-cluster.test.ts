/** Calls through three real nodes, while connections are cut and a node is killed. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { WebSocket } from "ws";
import type { Call } from "../src/index.js";
import { TestNode } from "./node.js";
import { logout, until } from "./phone.js";
import { assertFree, connect, heard, numbers, talker } from "./talker.js";

const messages = 120;

test("messages stay in order, each side gets one end, and nobody stays busy", async (t) => {
  const nodes = await TestNode.cluster(3, "--login-rate-per-user", "0");
  t.after(() => Promise.all(nodes.map((node) => node.kill())));
  const victim = nodes[0]!;
  let killed: Promise<void> | undefined;

  /** Logs in at one node. When that node is dead, the client finds another one, as behind a load balancer. */
  const user = async (name: string, node: TestNode, spare: TestNode) => {
    let socket: WebSocket;
    class Balanced extends WebSocket {
      constructor(url: string, protocol: string) {
        super(killed && node === victim ? url.replace(node.url, spare.url) : url, protocol);
        socket = this; // eslint-disable-line @typescript-eslint/no-this-alias -- the test cuts it
      }
    }
    return { ...(await talker(node, name, { WebSocket: Balanced })), cut: () => socket.terminate() };
  };

  // One call for each pair of nodes, so the victim has the caller, the callee, both or neither.
  const pairs = await Promise.all(
    nodes.flatMap((from, i) =>
      nodes.map(async (to, j) => {
        const users = await Promise.all([
          user(`caller ${i}${j}`, from, nodes[1]!),
          user(`callee ${i}${j}`, to, nodes[2]!),
        ]);
        const calls = await connect(...users);
        const ends = calls.map((call) => {
          const seen: unknown[] = [];
          call.on("change", (state) => state === "ended" && seen.push(call.end!.reason, call.end!.by));
          return seen;
        });
        return { users, calls, ends, texts: calls.map(heard) };
      }),
    ),
  );

  /** Sends all messages in batches, and calls `disturb` while each batch is under way. */
  const talk = async (call: Call, disturb: (batch: number) => void) => {
    const all = numbers(messages);
    for (let batch = 0; all.length; batch++) {
      const sent = all.splice(0, 20).map(call.send);
      await sent[0];
      disturb(batch);
      assert.ok((await Promise.all(sent)).every(Boolean), `a message of ${call.peer}: ${JSON.stringify(call.end)}`);
    }
  };
  let halfway = 0;
  await Promise.all(
    pairs.flatMap(({ users, calls }) =>
      calls.map((call, side) =>
        talk(call, (batch) => {
          if (batch % 3 === side) users[side]!.cut();
          if (batch === 2 && ++halfway === pairs.length) killed = victim.kill();
        }),
      ),
    ),
  );
  assert.ok(killed);
  await killed;

  const prober = await talker(nodes[1]!, "prober");
  await Promise.all(
    pairs.map(async ({ users, calls, ends, texts }, n) => {
      assert.deepEqual(await Promise.all(calls.map((call) => call.send("last"))), [true, true]);
      await until(() => calls.every(({ peerState }) => peerState === "connected"));
      const side = n % 2;
      if (n % 3 === 0) users[side]!.cut(); // the hang-up is lost with the connection
      await Promise.all([calls[side]!.hangUp(), calls[1 - side]!.ended]);
      for (const got of texts) assert.deepEqual(got, [...numbers(messages), "last"]);
      assert.deepEqual([ends[side], ends[1 - side]].flat(), ["HUNG_UP", "self", "HUNG_UP", "peer"]);
    }),
  );
  for (const callee of pairs.flatMap(({ users }) => users)) await assertFree(prober, callee);
  await logout(prober, ...pairs.flatMap(({ users }) => users));
});
