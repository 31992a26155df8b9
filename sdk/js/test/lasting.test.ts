/** Outages and reloads during a call, against a fake node and on a clock that only the test advances. */

import assert from "node:assert/strict";
import { afterEach, beforeEach, mock, test } from "node:test";
import type { TestContext } from "node:test";
import type { Call, ClientOptions } from "../src/index.js";
import { admit, lasting, ongoing, settled, stopClock, takeOver, world } from "./fake.js";

let pass: (ms: number) => Promise<void>;
beforeEach(() => {
  pass = stopClock();
});
afterEach(() => {
  mock.timers.reset();
  mock.reset();
});

async function talking(options?: ClientOptions) {
  const w = world({ joinable: true, ...options });
  await w.login(lasting);
  const call = await takeOver(w);
  call.reportMedia(true);
  return { ...w, call };
}

/** Gives the test the globals of a tab. Returns the function that fires an event of its newest page. */
function openTab(t: TestContext) {
  const items = new Map<string, string>();
  const listeners = new Map<string, () => void>();
  const globals = {
    addEventListener: (event: string, listener: () => void) => listeners.set(event, listener),
    sessionStorage: {
      getItem: (key: string) => items.get(key) ?? null,
      setItem: (key: string, text: string) => items.set(key, text),
      removeItem: (key: string) => items.delete(key),
    },
  };
  for (const [name, value] of Object.entries(globals)) {
    Object.defineProperty(globalThis, name, { value, configurable: true });
    t.after(() => Reflect.deleteProperty(globalThis, name));
  }
  return (event: string) => listeners.get(event)!();
}

test("a call with media hurries before the call grace ends, because the other app may report no media", async () => {
  const d = await talking();
  mock.method(Math, "random", () => 0.999);
  const attempts: number[] = [];
  for (let ms = 0; ms < lasting.callGraceMs; ms += 100) {
    if (!d.socket().closed) {
      attempts.push(ms);
      await d.socket().lose();
    }
    await pass(100);
  }
  assert.ok(attempts.at(-1)! >= lasting.callGraceMs - 600, attempts.join());
});

for (const [what, broken] of Object.entries({
  fails: () => Promise.reject(new Error("the token server is away")),
  hangs: () => new Promise<string>(() => undefined),
}))
  test(`a call with media outlasts a token function that ${what} for ten minutes`, async () => {
    let away = false;
    const d = await talking({ token: () => (away ? broken() : "token") });
    away = true;
    await d.socket().lose();
    await pass(600_000);
    away = false;
    d.client.reconnect();
    for (let i = 0; i < 20 && d.socket().closed; i++) await pass(1_000);
    const socket = await d.welcome(lasting);
    assert.equal(d.call.state, "active");
    assert.equal(socket.take().find(({ leg }) => leg)?.leg?.media, "MEDIA_CONNECTED");
  });

test("the talk during an outage counts if the session ends before the reconnect", async () => {
  const d = await talking();
  await d.socket().lose();
  await pass(200_000);
  d.call.reportMedia(false);
  void d.client.logout();
  await pass(20_000);
  assert.deepEqual(d.call.end, { reason: "LOGGED_OUT", by: "self", text: "", talkMs: ongoing.talkMs + 200_000 });
});

test("a reloaded page gets its call back on hold, and does not list that call meanwhile", async (t) => {
  const fire = openTab(t);
  (await talking()).call.hold(true);
  fire("pagehide");

  const next = world({ joinable: true });
  const rejoined: Call[] = [];
  next.client.on("rejoined", (call) => rejoined.push(call));
  void next.client.login();
  const socket = await next.welcome(lasting);
  const listed = next.client.ongoingCalls();
  await settled();
  const { requestId } = socket.frames.find(({ queryCalls }) => queryCalls)!.queryCalls!;
  await socket.say({ ongoingCalls: { requestId, calls: [ongoing] } });
  assert.deepEqual(await listed, []);

  const joined = next.client.join(ongoing.invitationId);
  await admit(socket);
  assert.deepEqual(rejoined, [await joined]);
  assert.equal(rejoined[0]!.held, true);
  assert.deepEqual(next.client.invitations, []);
});

test("a page that the Back button restores gets its call back", async (t) => {
  const fire = openTab(t);
  const d = await talking();
  fire("pagehide");
  fire("pageshow");
  await admit(await d.welcome(lasting));
  assert.deepEqual([d.call.state, ...d.client.calls.map(({ state }) => state)], ["ended", "active"]);
});
