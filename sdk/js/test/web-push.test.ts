/** The service worker and its page against a model of a browser, for what Chromium cannot be made to do. */

import assert from "node:assert/strict";
import { afterEach, beforeEach, mock, test } from "node:test";
import type { Client } from "../src/index.js";
import { handlePushes } from "../src/service-worker.js";
import { enableWebPush } from "../src/web-push.js";
import { stopClock } from "./fake.js";

let pass: (ms: number) => Promise<void>;
beforeEach(() => void (pass = stopClock()));
afterEach(() => mock.reset());

/** Installs the globals of a worker and of one page. Like WebKit, it ignores tags, and `close()` for 30 s. */
function browser() {
  const listeners = new Map<string, (event: object) => void>();
  const shown = new Set<{ body: string }>();
  const workers = new EventTarget();
  const state = { endpoint: "first" };
  const registration = {
    scope: "https://app.example/",
    getNotifications: () => Promise.resolve([...shown]),
    showNotification(_: string, options: { body: string }) {
      const notification = { ...options, close: (): unknown => undefined };
      let old = false;
      setTimeout(() => (old = true), 30_000);
      notification.close = () => old && shown.delete(notification);
      shown.add(notification);
    },
    pushManager: {
      getSubscription: () => Promise.resolve(null),
      subscribe: () => Promise.resolve({ ...state, toJSON: () => ({}) }),
    },
  };
  const page = { postMessage: (data: object) => workers.dispatchEvent(new MessageEvent("message", { data })) };
  const globals = {
    registration,
    clients: { matchAll: () => Promise.resolve([page]) },
    addEventListener: listeners.set.bind(listeners),
    navigator: { serviceWorker: Object.assign(workers, { ready: Promise.resolve(registration) }) },
    PushManager: {},
    Notification: { requestPermission: () => Promise.resolve("granted") },
  };
  for (const [name, value] of Object.entries(globals))
    Object.defineProperty(globalThis, name, { value, configurable: true });
  const emit = (type: string, event: object) => listeners.get(type)?.({ ...event, waitUntil: () => undefined });
  return { state, emit, bodies: () => [...shown].map((n) => n.body) };
}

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
