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
  return { state, pages, emit, bodies: () => [...shown].map((n) => n.body) };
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
