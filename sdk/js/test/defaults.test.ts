/** What a client does without options, against a fake node. */

import assert from "node:assert/strict";
import { afterEach, beforeEach, mock, test } from "node:test";
import { announceScreen } from "../src/calls/abilities.js";
import type { ClientOptions } from "../src/index.js";
import { signToken } from "../src/server.js";
import { lasting, settled, stopClock, takeOver, world } from "./fake.js";
import type { World } from "./fake.js";

let pass: (ms: number) => Promise<void>;
let warnings: string[];
beforeEach(() => {
  pass = stopClock();
  warnings = [];
  mock.method(console, "warn", (text: string) => warnings.push(text));
});
afterEach(() => {
  mock.timers.reset();
  mock.reset();
  Reflect.deleteProperty(globalThis, "document");
});

/** Refuses each connection for a time. Returns their number. */
async function refuse(w: World, ms: number) {
  let count = 0;
  for (let passed = 0; passed < ms; passed += 50) {
    await pass(50);
    for (const socket of w.sockets.filter(({ closed }) => !closed)) {
      count++;
      await socket.lose();
    }
  }
  return count;
}

test("a page logs in after a long outage, and each failure is visible", async () => {
  Object.assign(globalThis, { document: {} });
  const w = world();
  const codes: string[] = [];
  w.client.on("connection", (_, error) => error && codes.push(error.code));
  const done = w.client.login();
  const attempts = await refuse(w, 120_000);
  assert.deepEqual(codes, Array(attempts).fill("UNREACHABLE"));
  assert.deepEqual(warnings, ["ringfleet: the login is being retried: no node answers at ws://node.test/v1/connect"]);
  w.client.reconnect();
  await w.welcome();
  await done;
});

test("a script with a wrong URL gets the cause, and makes no further attempt", async () => {
  const w = world();
  const failed = assert.rejects(w.client.login(), { code: "UNREACHABLE", message: /ws:..node.test/ });
  assert.ok((await refuse(w, 26_000)) > 1);
  assert.equal(await refuse(w, 30_000), 0);
  await failed;
});

test("a screen turns on the options that the app has not set", async () => {
  const cases: [ClientOptions, groups: boolean, joinable: boolean][] = [
    [{}, true, true],
    [{ joinable: true }, true, true],
    [{ groups: false }, false, true],
    [{ joinable: false }, false, false],
  ];
  for (const [options, groups, joinable] of cases) {
    const w = world(options);
    announceScreen(w.client);
    void w.client.login();
    const { login } = (await w.welcome()).take()[0]!;
    await pass(1000);
    assert.deepEqual([!!login!.groups, w.client.joinable, w.sockets.length], [groups, joinable, 1]);
  }
});

test("a screen that comes after the login tells the node, and the app sees no loss", async () => {
  const w = world();
  const first = await w.login();
  const states: string[] = [];
  w.client.on("connection", (state) => states.push(state));
  announceScreen(w.client);
  await pass(100);
  const { login } = (await w.welcome()).take()[0]!;
  await pass(1000);
  assert.deepEqual([first.closed, login!.resume, login!.groups, w.sockets.length], [true, true, true, 2]);
  assert.deepEqual(states, []);
});

test("an unknown option is logged once, and the client works", async () => {
  const options = { retryLogin: true, callwaiting: true, group: undefined } as ClientOptions;
  world(options);
  const w = world(options);
  await w.login();
  void w.client.call("bob", { expiresMs: 5000 } as object).hangUp();
  await settled();
  assert.deepEqual(
    warnings.map((text) => text.replace(/;.*/, "")),
    [
      'ringfleet: Client has no option "retryLogin"',
      'ringfleet: Client has no option "callwaiting"',
      'ringfleet: call has no option "expiresMs"',
    ],
  );
});

test("a misspelled receiver does not send a private text to everybody", async () => {
  const w = world({ joinable: true });
  await w.login(lasting);
  const call = await takeOver(w);
  assert.throws(() => call.send("secret", { user: "carol" } as object), { message: /no option "user"/ });
});

test("signToken writes the session, and rejects one that a node would not use", async () => {
  const secret = "s".repeat(32);
  const token = await signToken("alice", { secret, session: "sign-in 7" });
  const claims = JSON.parse(Buffer.from(token.split(".")[1]!, "base64url").toString()) as Record<string, unknown>;
  assert.deepEqual([claims.sid, claims.aud], ["sign-in 7", "ringfleet"]);
  for (const wrong of [{ sid: "7" }, { session: 7 }, { session: "" }, { session: "x".repeat(1000) }])
    await assert.rejects(signToken("alice", { secret, ...(wrong as object) }), { code: "INVALID_ARGUMENT" });
  await assert.rejects(signToken("alice", { secret, ...({ session: null } as object) }), {
    code: "INVALID_ARGUMENT",
    message: /pass the id of the sign-in as a string, or leave it out$/,
  });
});
