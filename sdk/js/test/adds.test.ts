/** The parts of adds and transfers that the conversations cannot reach, such as signals. */

import assert from "node:assert/strict";
import { afterEach, beforeEach, mock, test } from "node:test";
import type { AddState } from "../src/wire/frames.js";
import { lasting, settled, stopClock, takeOver, world } from "./fake.js";

let pass: (ms: number) => Promise<void>;
beforeEach(() => void (pass = stopClock()));
afterEach(() => mock.reset());

const node = { ...lasting, maxMembers: 16 };
const canceled = { outcome: "canceled", reason: "CALLER_CANCELED" };
const local = (state: string, reason?: string) => ({ local: { state: `LOCAL_INVITATION_STATE_${state}`, reason } });

async function talk() {
  const w = world({ groups: true });
  await w.login(node);
  const call = await takeOver(w);
  const sent = () => w.sockets.flatMap(({ frames }) => frames.flatMap(({ add }) => add ?? []));
  const answer = async (state: AddState) => {
    await settled();
    await w.socket().say({ addState: { requestId: sent().at(-1)!.requestId, ...state } });
  };
  return { w, call, sent, answer, abort: new AbortController() };
}

test("a signal cancels an add with its key, and the node's answer is the outcome", async () => {
  const { call, sent, answer, abort } = await talk();
  const added = call.add("carol", { signal: abort.signal });
  await settled();
  abort.abort();
  await pass(3_500);
  const [first, ...cancels] = sent();
  assert.deepEqual(
    cancels.map(({ key, cancel }) => [key, cancel]),
    [
      [first!.key, true],
      [first!.key, true],
    ],
  );
  await answer(local("REFUSED_BY_REMOTE"));
  assert.equal((await added).outcome, "refused");
});

test("an add that is canceled before it was sent never rings", async () => {
  const { w, call, sent, abort } = await talk();
  assert.deepEqual(await call.add("carol", { signal: AbortSignal.abort() }), canceled);
  await w.socket().lose();
  const added = call.add("carol", { signal: abort.signal });
  await settled();
  abort.abort();
  assert.deepEqual(await added, canceled);
  await pass(4_000);
  await w.welcome(node);
  assert.deepEqual(sent(), []);
});

test("an add over the rate fails at once, and one without an answer is withdrawn", async () => {
  const { call, sent, answer } = await talk();
  const limited = call.add("carol");
  await answer({ error: "LIMIT_EXCEEDED", cause: "SEND_RATE", retryAfterMs: 700, message: "slow down" });
  const failure = { outcome: "failed", code: "LIMIT_EXCEEDED", cause: "SEND_RATE", retryAfterMs: 700 };
  assert.deepEqual(await limited, { ...failure, message: "slow down" });
  const unanswered = call.add("carol", { noResponseMs: 5_000 });
  await pass(5_100);
  const outcome = await unanswered;
  assert.deepEqual(["code" in outcome && outcome.code, sent().at(-1)!.cancel], ["UNAVAILABLE", true]);
});

test("a signal stops a transfer, and the user stays", async () => {
  const { call, sent, abort } = await talk();
  const transferred = call.transfer("carol", { signal: abort.signal });
  await settled();
  abort.abort();
  await assert.rejects(transferred, { code: "CANCELED" });
  assert.deepEqual([call.state, sent().at(-1)!.cancel], ["active", true]);
  await assert.rejects(call.transfer("alice"), { code: "INVALID_ARGUMENT" });
});

test("nothing is sent for a call that has ended", async () => {
  const { call, sent, answer, abort } = await talk();
  const added = call.add("carol", { signal: abort.signal });
  await answer(local("RECEIVED_BY_REMOTE"));
  void call.hangUp();
  abort.abort();
  call.cancelAdd("carol");
  await pass(5_000);
  assert.deepEqual([await added, sent().length], [canceled, 1]);
  await assert.rejects(call.transfer("carol"), { cause: "NO_SUCH_CALL" });
});
