/** Messages without a call, against a fake node and on a clock that only the test advances. */

import assert from "node:assert/strict";
import { afterEach, beforeEach, mock, test } from "node:test";
import type { RingfleetError } from "../src/index.js";
import { stopClock, world } from "./fake.js";

let pass: (ms: number) => Promise<void>;
beforeEach(() => {
  pass = stopClock();
});
afterEach(() => {
  mock.timers.reset();
  mock.reset();
});

async function device() {
  const { client, login } = world();
  const socket = await login({ callGraceMs: 60_000 });
  return { client, socket, sent: () => socket.take().flatMap(({ peerMessage }) => peerMessage ?? []) };
}

test("one message is under way to each user, and its receipt tells whether the user was online", async () => {
  const { client, socket, sent } = await device();
  const results = [client.sendMessage("bob", "1"), client.sendMessage("bob", "2")];
  void client.sendMessage("carol", "3");
  const [first, ...others] = sent();
  assert.deepEqual([first!.text, ...others.map(({ text }) => text)], ["1", "3"]);
  await socket.say({ peerReceipt: { ...first, stream: first!.stream! + 1 } });
  assert.deepEqual(sent(), []);
  await socket.say({ peerReceipt: first }, { peerReceipt: first });
  await socket.say({ peerReceipt: { ...sent()[0], offline: true } });
  assert.deepEqual(await Promise.all(results), [true, false]);
});

test("a message is repeated after 1, 2 and 4 s, and after 10 s it fails with those behind it", async () => {
  const { client, sent } = await device();
  const failures: string[] = [];
  for (const text of ["1", "2"])
    client.sendMessage("bob", text).catch((error: unknown) => failures.push((error as RingfleetError).code));
  sent();
  for (const wait of [1_000, 2_000, 4_000]) {
    await pass(wait - 50);
    assert.equal(sent().length, 0);
    await pass(50);
    assert.equal(sent().length, 1);
  }
  await pass(2_950);
  assert.equal(failures.length, 0);
  await pass(50);
  assert.deepEqual([failures, sent()], [["TIMEOUT", "TIMEOUT"], []]);
});

test("a message fails at once unless the node's error is temporary", async () => {
  const { client, socket, sent } = await device();
  const failed = assert.rejects(client.sendMessage("bob", "1"), { code: "FORBIDDEN", cause: "PEER_MESSAGES_OFF" });
  await socket.say({ messageError: { ...sent()[0], error: "INVITATION_API_CALL_ERROR_UNAVAILABLE" } });
  await pass(1_000);
  const error = { error: "INVITATION_API_CALL_ERROR_FORBIDDEN", cause: "PEER_MESSAGES_OFF" };
  await socket.say({ messageError: { ...sent()[0], ...error } });
  await failed;
});

test("a message needs valid arguments and a session", async () => {
  const { client, login } = world();
  await assert.rejects(client.sendMessage("bob", "1"), { code: "NOT_LOGGED_IN" });
  const socket = await login({ maxMessageBytes: 10 });
  await assert.rejects(client.sendMessage("alice", "1"), { code: "INVALID_ARGUMENT" });
  await assert.rejects(client.sendMessage("bob", "12345678901"), { cause: "MESSAGE_TEXT" });
  assert.deepEqual(socket.take(), []);

  const other = await device();
  const failed = assert.rejects(other.client.sendMessage("bob", "1"), { code: "REMOTE_LOGIN" });
  await other.socket.say({ ending: { code: 4500 } });
  await failed;
});

test("a message reaches the app once, and has a receipt only if the app listens", async () => {
  const { client, socket } = await device();
  const from = (peer: string, stream: number, seq: number) => ({ peerMessage: { peer, stream, seq, text: `${seq}` } });
  await socket.say(from("bob", 1, 2));
  assert.deepEqual(socket.take(), []);
  const texts: string[] = [];
  client.on("message", (text, user) => texts.push(`${user} ${text}`));
  await socket.say(from("bob", 1, 2), from("bob", 1, 2), from("bob", 1, 1), from("bob", 2, 1), from("carol", 1, 1));
  assert.deepEqual(texts, ["bob 2", "bob 1", "carol 1"]);
  assert.deepEqual(
    socket.take().map(({ peerReceipt }) => peerReceipt?.seq),
    [2, 2, 1, 1, 1],
  );
});
