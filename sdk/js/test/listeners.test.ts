/** Applications that add their listeners late, with a fake node. */

import assert from "node:assert/strict";
import { afterEach, beforeEach, mock, test } from "node:test";
import { offer, settled, stopClock, world } from "./fake.js";

let advance: (ms: number) => Promise<void>;
beforeEach(() => {
  advance = stopClock();
});
afterEach(() => {
  mock.timers.reset();
  mock.reset();
});

test("the first listeners get what still rings, and only then the node learns that it does", async () => {
  const { client, login } = world();
  const socket = await login();
  const canceled = { invitationId: "canceled", state: "REMOTE_INVITATION_STATE_CANCELED" };
  await socket.say(offer("rings"), offer("over", "bob", 2000), offer("canceled"), { remote: canceled });
  await advance(3000);
  assert.ok(socket.take().every(({ word }) => !word?.seen));

  const got: unknown[] = [];
  client.on("invitation", () => got.push("removed"))(); // as React's StrictMode does
  client.on("invitation", (call) => got.push(call.id, call.remainingMs));
  client.on("invitation", (call) => got.push(call.id));
  await settled();
  client.on("invitation", () => got.push("later"));
  await settled();
  assert.deepEqual(got, ["rings", 57_000, "rings"]);
  assert.deepEqual(socket.take(), [{ word: { invitationId: "rings", seen: {} } }]);
});

test("a listener for calls that comes after one for changes gets them, too", async () => {
  const { client, login } = world();
  client.on("change", () => undefined);
  await (await login()).say(offer("i"));
  const got: string[] = [];
  client.on("invitation", (call) => got.push(call.id));
  await settled();
  assert.deepEqual(got, ["i"]);
});

test("what has waited for a listener is not shown after the connection or the session has ended", async () => {
  for (const code of [1006, 4500]) {
    const { client, login } = world();
    const socket = await login();
    await socket.say(offer("i"));
    await socket.lose(code);
    client.on("invitation", () => undefined);
    await settled();
    assert.deepEqual(client.invitations, []);
  }
});
