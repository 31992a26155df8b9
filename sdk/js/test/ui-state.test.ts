/** The rules of <ringfleet-call> that need no browser: whose state it shows, and which clicks it drops. */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { TestContext } from "node:test";
import { Client } from "../src/index.js";
import { scriptedClient } from "../src/testing.js";
import { guardClicks } from "../src/ui/clicks.js";
import { dial } from "../src/ui/dial.js";
import { Switchboard } from "../src/ui/switchboard.js";

/** Returns the board of a client whose user depends on the token. Alice has just missed a call from Bob. */
async function afterMissedCall(t: TestContext) {
  const scripts = { alice: scriptedClient({ user: "alice" }), carol: scriptedClient({ user: "carol" }) };
  let script = scripts.alice;
  const WebSocket = new Proxy(script.WebSocket, { construct: () => new script.WebSocket("", "") });
  const client = new Client("ws://script.invalid", { token: "any", WebSocket });
  const screen = { changed: () => undefined, media: () => undefined, endedMs: () => Infinity };
  const board = Switchboard.attach(client, screen);
  t.after(() => {
    board.detach(screen);
    return client.logout();
  });
  await client.login();
  const bob = script.peer("bob", { name: "Dr. Bob" });
  await bob.call();
  await bob.hangUp();
  assert.throws(() => dial(board, "böb"));
  const logInAgain = async (user: keyof typeof scripts) => {
    await client.logout();
    script = scripts[user];
    await client.login();
    await script.idle();
    assert.equal(client.user, user);
  };
  return { board, logInAgain };
}

const shownBy = (board: Switchboard) => [board.front?.call.peer, board.failedDial?.user, board.names.of("bob")];

test("the next user of a client sees nothing of the previous user", async (t) => {
  const { board, logInAgain } = await afterMissedCall(t);
  await logInAgain("carol");
  assert.deepEqual(shownBy(board), [undefined, undefined, "bob"]);
  assert.deepEqual(board.missed.list, []);
});

test("a user who logs in again still sees the last call", async (t) => {
  const { board, logInAgain } = await afterMissedCall(t);
  await logInAgain("alice");
  assert.deepEqual(shownBy(board), ["bob", "böb", "Dr. Bob"]);
});

test("a user who keeps clicking on a button that has just appeared gets through", () => {
  let check: ((event: object) => void) | undefined;
  const panel = { addEventListener: (_: string, listener: typeof check) => (check = listener) };
  guardClicks([panel as unknown as HTMLElement]);
  const hangUp = { hasAttribute: () => false };
  // The first click hits the panel, because the button is not seen yet. The browser counts all clicks as one series.
  const passed = [null, hangUp, hangUp, hangUp, hangUp, hangUp].map((button, i) => {
    let passes = !!button;
    const stopPropagation = () => (passes = false);
    check!({ target: { closest: () => button }, detail: i + 1, timeStamp: 5_000 + 300 * i, stopPropagation });
    return passes;
  });
  assert.deepEqual(passed, [false, false, false, false, false, true]);
});
