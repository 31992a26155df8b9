/** The client on a model of React Native on Android, whose global timers do not fire while the activity is paused. */

import assert from "node:assert/strict";
import { afterEach, beforeEach, mock, test } from "node:test";
import type { ClientOptions } from "../src/index.js";
import { loginOnce, offer, settled, stopClock, world } from "./fake.js";

let pass: (ms: number) => Promise<void>;
beforeEach(() => void (pass = stopClock()));
afterEach(() => {
  mock.restoreAll();
  mock.reset();
});

const pauseActivity = () => mock.method(globalThis, "setTimeout", () => undefined);

async function inCall(options?: ClientOptions) {
  const w = world(options);
  w.client.on("call", (call) => void call.accept());
  const socket = await w.login({ callGraceMs: 60_000 });
  await socket.say(offer("id"));
  await socket.say({ remote: { invitationId: "id", state: "REMOTE_INVITATION_STATE_ACCEPTED", settled: true } });
  assert.equal(w.client.calls[0]?.state, "active");
  return w;
}

for (const cause of ["a cut", "a drain"])
  test(`a call reconnects after ${cause} without a timer`, async () => {
    const w = await inCall();
    pauseActivity();
    await (cause === "a cut" ? w.socket().lose() : w.socket().say({ ending: { code: 4000, retryAfterMs: 1_000 } }));
    assert.equal(w.sockets.length, 2);
    assert.ok((await w.welcome({ callGraceMs: 60_000 })).take().some(({ leg }) => leg?.answered));
  });

test("with the app's timers the client keeps trying, and ends a call that is lost", async () => {
  const timers = { setTimeout, clearTimeout };
  const global = pauseActivity();
  const w = await inCall({ timers });
  const [call] = w.client.calls;
  await w.socket().lose();
  await pass(121_000);
  assert.ok(w.sockets.length > 2);
  assert.deepEqual([call!.end?.reason, global.mock.callCount()], ["LOST", 0]);
});

test("suspend closes the connection, and a call opens it again, without a timer", async () => {
  const w = world();
  const socket = await w.login();
  pauseActivity();
  w.client.suspend();
  assert.deepEqual([socket.closed, socket.take()], [true, []]);
  w.client.call("bob");
  const frames = (await w.welcome()).take();
  assert.deepEqual([frames[0]?.login?.resume, frames[1]?.send?.callee], [true, "bob"]);
});

test("the cause of a failed connect comes from the close event", async () => {
  const w = world();
  const failed = assert.rejects(loginOnce(w.client), { code: "UNREACHABLE", message: /CLEARTEXT/ });
  await settled();
  w.socket().onerror?.({});
  await w.socket().lose(1006, "CLEARTEXT communication is not permitted");
  await failed;
});
