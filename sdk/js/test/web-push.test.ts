/** The service worker and its page against a model of a browser, for what Chromium cannot be made to do. */

import assert from "node:assert/strict";
import { afterEach, beforeEach, mock, test } from "node:test";
import type { Client, Push } from "../src/index.js";
import { handlePushes } from "../src/service-worker.js";
import { enableWebPush, receiveWebPushes } from "../src/web-push.js";
import { stopClock } from "./fake.js";

let pass: (ms: number) => Promise<void>;
beforeEach(() => void (pass = stopClock()));
afterEach(() => mock.reset());

interface Shown {
  tag: string;
  body: string;
}

/** WebKit does not replace a notification that has the same tag, and ignores `close()` for 30 s. */
function webKit() {
  const shown = new Set<Shown>();
  return {
    list: () => [...shown],
    getNotifications: ({ tag }: { tag: string }) => Promise.resolve([...shown].filter((n) => n.tag === tag)),
    showNotification(_: string, options: Shown) {
      let old = false;
      setTimeout(() => (old = true), 30_000);
      const notification = { ...options, close: (): unknown => old && shown.delete(notification) };
      shown.add(notification);
      return Promise.resolve();
    },
  };
}

/**
 * Chromium identifies a notification by its tag. It stores a notification first and displays it later, and a read
 * deletes all stored notifications that are not displayed. A `close()` can take effect after a show that directly
 * follows it.
 */
function chromium(): ReturnType<typeof webKit> {
  const stored = new Map<string, Shown>();
  const displayed = new Set<string>();
  const closing = new Set<string>();
  const finishClose = (tag: string) => closing.delete(tag) && displayed.delete(tag);
  const close = (tag: string) => {
    stored.delete(tag);
    closing.add(tag);
    setTimeout(() => finishClose(tag), 500);
  };
  const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));
  return {
    list: () => [...stored.values()].filter((n) => displayed.has(n.tag)),
    async getNotifications({ tag }) {
      for (const id of stored.keys()) if (!displayed.has(id)) stored.delete(id);
      const found = [...stored.values()].filter((n) => n.tag === tag);
      await sleep(100);
      return found.map((n) => ({ ...n, close: () => close(tag) }));
    },
    async showNotification(_, options) {
      stored.set(options.tag, options);
      await sleep(100);
      displayed.add(options.tag);
      finishClose(options.tag);
    },
  };
}

/** Installs the globals of a worker and of one page. */
function browser({ list, ...notifications } = webKit()) {
  const listeners = new Map<string, (event: object) => void>();
  const workers = Object.assign(new EventTarget(), { startMessages: () => undefined });
  const state = { endpoint: "first" };
  const registration = {
    ...notifications,
    scope: "https://app.example/",
    active: { postMessage: (data: object) => emit("message", { data, source: page }) },
    pushManager: {
      getSubscription: () => Promise.resolve(null),
      subscribe: () => Promise.resolve({ ...state, toJSON: () => ({}) }),
    },
  };
  const page = { postMessage: (data: object) => workers.dispatchEvent(new MessageEvent("message", { data })) };
  const pages: object[] = [page];
  const globals = {
    registration,
    clients: { matchAll: () => Promise.resolve(pages) },
    addEventListener: listeners.set.bind(listeners),
    navigator: { serviceWorker: Object.assign(workers, { ready: Promise.resolve(registration) }) },
    PushManager: {},
    Notification: { requestPermission: () => Promise.resolve("granted") },
  };
  for (const [name, value] of Object.entries(globals))
    Object.defineProperty(globalThis, name, { value, configurable: true });
  const emit = (type: string, event: object) => listeners.get(type)?.({ ...event, waitUntil: () => undefined });
  const push = (data: Push) => emit("push", { data: { json: () => data } });
  return { state, pages, emit, push, bodies: () => list().map((n) => n.body) };
}

/** Makes a call ring in the page. Returns a function that stops the ringing. */
function ringInPage(id: string) {
  let changed = () => undefined;
  const invitations = [{ id, direction: "incoming", state: "ringing" }];
  const on = (_: string, listener: typeof changed) => (changed = listener);
  receiveWebPushes({ invitations, on } as unknown as Client);
  changed();
  return () => {
    invitations.pop();
    changed();
  };
}

const ring: Push = { kind: "ring", invitation: "id" };
const missedCall: Push = { kind: "close", missed: "true", invitation: "id" };

test("the title of a group counts the others, and names who waits in a transfer", async () => {
  const notifications = chromium();
  const shown = mock.method(notifications, "showNotification");
  const { push } = browser(notifications);
  handlePushes();
  push({ ...ring, caller_name: "Alice", others: "2" });
  push({ ...missedCall, caller_name: "Alice" });
  push({ ...ring, invitation: "next", caller_name: "Desk", others: "1", transferred: "p", transferred_name: "Pat" });
  await pass(2_000);
  assert.deepEqual(
    shown.mock.calls.map((call) => call.arguments[0]),
    ["Alice +2", "Alice", "Pat (Desk)"],
  );
});

test("Chromium keeps the missed call that replaces a ring", async () => {
  const { push, bodies } = browser(chromium());
  handlePushes();
  push(ring);
  await pass(1_000);
  push(missedCall);
  await pass(1_000);
  assert.deepEqual(bodies(), ["Missed call"]);
});

test("Chromium keeps a ring that is being shown when the node answers about another ring", async () => {
  const { push, bodies } = browser(chromium());
  let answer: (response: object) => void = () => undefined;
  mock.method(globalThis, "fetch", () => new Promise((resolve) => (answer = resolve)));
  handlePushes();
  push({ ...ring, ringing_url: "https://node.example/" });
  await pass(1_000);
  push({ ...ring, invitation: "other" });
  await pass(150);
  answer({ ok: true, json: () => ({ valid: true }) });
  await pass(1_000);
  assert.deepEqual(bodies(), ["Incoming call", "Incoming call"]);
});

/** Answers the first requests for links with 503, and then says that the call is over. Returns the requested URLs. */
function restartingNode(failures: number) {
  const urls: string[] = [];
  mock.method(globalThis, "fetch", (url: string) =>
    Promise.resolve({ ok: urls.push(url) > failures, json: () => ({ valid: false, state: "UNKNOWN" }) }),
  );
  return urls;
}

test("a ring that a restarted node does not get back becomes a missed call", async () => {
  const { push, bodies } = browser(chromium());
  const urls = restartingNode(3);
  handlePushes();
  push({ ...ring, ringing_url: "ringing" });
  await pass(3_000);
  assert.deepEqual(bodies(), ["Incoming call"]);
  await pass(10_000);
  assert.deepEqual(bodies(), ["Missed call"]);
  assert.equal(urls.length, 4);
});

for (const [name, model] of Object.entries({ webKit, chromium }))
  test(`${name}: a decline is repeated until a node takes it, and is no missed call`, async () => {
    const notifications = model();
    const { push, emit, bodies } = browser(notifications);
    const urls = restartingNode(4);
    handlePushes();
    push({ ...ring, ringing_url: "ringing", decline_url: "decline" });
    await pass(1_000);
    const [[notification]] = await Promise.all([notifications.getNotifications({ tag: "id" }), pass(200)]);
    emit("notificationclick", { action: "decline", notification });
    await pass(40_000);
    assert.deepEqual(urls, ["ringing", "decline", "decline", "decline", "decline"]);
    assert.ok(!bodies().includes("Missed call"));
  });

test("the worker gives a link up when its push expires", async () => {
  const { push } = browser(chromium());
  const urls = restartingNode(Infinity);
  handlePushes();
  push({ ...ring, ringing_url: "ringing", expires_at: new Date(Date.now() + 10_000).toISOString() });
  await pass(60_000);
  assert.equal(urls.length, 6);
});

for (const delay of [0, 50, 150])
  test(`Chromium keeps a missed call if the page stops ringing ${delay} ms after the push`, async () => {
    const { push, bodies } = browser(chromium());
    handlePushes();
    const stopRinging = ringInPage("id");
    push(ring);
    await pass(1_000);
    push(missedCall);
    await pass(delay);
    stopRinging();
    await pass(35_000);
    assert.deepEqual(bodies(), ["Missed call"]);
  });

test("Chromium keeps a missed call if the page stops ringing just before the push", async () => {
  const { push, bodies } = browser(chromium());
  handlePushes();
  const stopRinging = ringInPage("id");
  push(ring);
  await pass(1_000);
  stopRinging();
  await pass(50);
  push(missedCall);
  await pass(35_000);
  assert.deepEqual(bodies(), ["Missed call"]);
});

test("WebKit closes the ring of a call that has stopped ringing in the page", async () => {
  const { push, bodies } = browser();
  handlePushes();
  const stopRinging = ringInPage("id");
  push(ring);
  await pass(1_000);
  stopRinging();
  await pass(35_000);
  assert.deepEqual(bodies(), []);
});

test("a ring that the browser has refused to close is closed later", async () => {
  const { emit, bodies } = browser();
  handlePushes();
  for (const push of [{ kind: "ring" }, { kind: "close", missed: "true" }]) {
    emit("push", { data: { json: () => ({ ...push, invitation: "id" }) } });
    await pass(1_000);
  }
  assert.deepEqual(bodies(), ["Incoming call", "Missed call"]);
  for (let second = 0; second < 35; second++) await pass(1_000);
  assert.deepEqual(bodies(), ["Missed call"]);
});

test("a subscription that the browser has dropped is replaced and registered", async () => {
  const { emit, state } = browser();
  const registered: string[] = [];
  const reported: string[] = [];
  handlePushes({ resubscribed: ({ endpoint }) => reported.push(endpoint) });
  const client = {
    connection: "connected",
    pushApps: [{ name: "web", provider: "webpush", vapidKey: "AA==" }],
    registerPush: ({ token }: { token: string }) => registered.push(token),
  };
  await enableWebPush(client as unknown as Client);
  state.endpoint = "second";
  emit("pushsubscriptionchange", { oldSubscription: { options: {} } });
  await pass(1_000);
  assert.deepEqual(registered, ["first", "second"]);
  assert.deepEqual(reported, ["second"]);
});

test("a click goes to the tab that has a session", async () => {
  const { emit, pages } = browser();
  handlePushes();
  const log: string[] = [];
  const tab = (id: string, signedOut?: boolean) => ({
    id,
    url: "https://app.example/",
    focus: () => log.push(`focus ${id}`),
    postMessage({ ringfleet }: { ringfleet: string }) {
      if (ringfleet === "push") log.push(`push ${id}`);
      if (ringfleet === "clicked" && signedOut !== undefined)
        setTimeout(() => emit("message", { data: { ringfleet: "ready", signedOut }, source: this }), 50);
    },
  });
  pages.splice(0, 1, tab("help"), tab("displaced", true), tab("app", false));
  emit("notificationclick", { action: "accept", notification: { data: { ringfleet: {} }, close: () => undefined } });
  await pass(1_000);
  assert.deepEqual(log, ["push app", "focus app"]);
});

test("a missed call replaces an earlier close, for example if the team member who answered has vanished", async () => {
  const { emit, bodies } = browser();
  handlePushes();
  for (const missed of [undefined, "true", undefined]) {
    emit("push", { data: { json: () => ({ kind: "close", missed, invitation: "id" }) } });
    await pass(31_000);
  }
  assert.deepEqual(bodies(), ["Missed call"]);
});

test("the pages learn that a ring is shown", async () => {
  const { push, pages } = browser(chromium());
  const messages: object[] = [];
  pages.push({ postMessage: (data: object) => messages.push(data) });
  handlePushes();
  push(ring);
  push(missedCall);
  await pass(1_000);
  assert.deepEqual(messages, [{ ringfleet: "shown", invitation: "id" }]);
});
