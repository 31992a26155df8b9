/**
 * The service worker in a real Chromium, with the links of a real node. Chromium's debugging protocol delivers the
 * pushes, so no push service and no encryption take part.
 */

import assert from "node:assert/strict";
import { createECDH, generateKeyPairSync, randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { after, before, test } from "node:test";
import type { TestContext } from "node:test";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";
import type { Browser } from "playwright-core";
import WebSocket from "ws";
import { Client } from "../src/index.js";
import type { Push } from "../src/index.js";
import { launchChromium } from "./browsers.js";
import { bundleSnippet, codeBelow, replaced, videoPage } from "./manual.js";
import { freePort, TestNode } from "./node.js";

// The global of the service worker.
declare const registration: ServiceWorkerRegistration;

const [workerCode = "", , pageCode = ""] = codeBelow("docs/apps/push-apps.md", "In a browser");
const folder = mkdtempSync(join(tmpdir(), "ringfleet-push-"));
const files = new Map([["/blank", ""]]);
/** The data of the events callee_offline, by callee. */
const offline = new Map<string, Push>();
/** How many pushes the node has sent to the endpoint of this server. */
let pushes = 0;
let browser: Browser;
let node: TestNode;
let origin: string;

const server = createServer((request, response) => {
  if (request.url === "/endpoint") {
    pushes++;
    response.writeHead(201).end();
  } else if (request.method === "POST")
    void text(request).then((body) => {
      for (const { data } of [JSON.parse(body) as { data: Push }].flat())
        if (data.ringing_url) offline.set(data.callee!, data);
      response.end();
    });
  else {
    const path = request.url!.split("?")[0]!;
    response.setHeader("Content-Type", path.endsWith(".js") ? "text/javascript" : "text/html").end(files.get(path));
  }
});

async function bundle(contents: string) {
  const resolveDir = fileURLToPath(new URL("../src", import.meta.url));
  return (await build({ stdin: { contents, resolveDir }, bundle: true, write: false })).outputFiles[0]!.text;
}

before(async () => {
  await once(server.listen(0, "127.0.0.1"), "listening");
  origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const address = `127.0.0.1:${await freePort()}`;
  writeFileSync(join(folder, "links"), randomBytes(32).toString("base64"));
  writeFileSync(join(folder, "webhook"), `whsec_${randomBytes(32).toString("base64")}`);
  const { privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  writeFileSync(join(folder, "vapid.pem"), privateKey.export({ type: "pkcs8", format: "pem" }));
  const app = { name: "web", provider: "webpush", "key-file": "vapid.pem", subject: "mailto:ops@example.com" };
  writeFileSync(join(folder, "apps.yaml"), JSON.stringify({ apps: [{ ...app, hosts: [origin] }] }));
  const flags = {
    "push-apps-file": join(folder, "apps.yaml"),
    store: join(folder, "ringfleet.db"),
    "links-url": `http://${address}`,
    "links-key-file": join(folder, "links"),
    "webhook-url": `${origin}/events`,
    "webhook-secret-file": join(folder, "webhook"),
    "no-response": "5m",
    expire: "5m",
    "accept-window": "5m",
  };
  const port = Number(address.split(":")[1]);
  const args = Object.entries(flags).flatMap(([name, value]) => [`--${name}`, value]);
  [browser, node] = await Promise.all([launchChromium({ camera: true }), TestNode.startAt(port, ...args)]);
  files.set("/worker.js", await bundleSnippet(workerCode));
  files.set("/app", `<script src="app.js"></script>`);
  files.set(
    "/app.js",
    await bundle(`
      import { Client } from "./index.js";
      import * as webPush from "./web-push.js";
      Object.assign(window, webPush, { client: new Client("${node.url}", { user: location.search.slice(1) }) });
      webPush.receiveWebPushes(client);`),
  );
});
after(async () => {
  server.close();
  await Promise.all([browser.close(), node.kill()]);
  rmSync(folder, { recursive: true });
});

async function eventually<T>(get: () => T | Promise<T>, want: T) {
  const deadline = Date.now() + 90_000;
  while (JSON.stringify(await get()) !== JSON.stringify(want) && Date.now() < deadline)
    await new Promise((resolve) => setTimeout(resolve, 100));
  assert.deepEqual(await get(), want);
}

/** Returns a script that replaces Chromium's own subscriptions, which need Google's servers. */
function fakeSubscriptions(path: string) {
  const keys = {
    p256dh: createECDH("prime256v1").generateKeys("base64url"),
    auth: randomBytes(16).toString("base64url"),
  };
  return `{
    PushManager.prototype.getSubscription = async () => window.subscription;
    PushManager.prototype.subscribe = async (options) => window.subscription = {
      options,
      endpoint: "${origin}${path}",
      toJSON: () => (${JSON.stringify({ keys })}),
      unsubscribe: async () => delete window.subscription,
    };
  }`;
}

/** Calls a user whose browser has the service worker, and no page of the app. */
async function callClosedTab(t: TestContext, user: string, name?: string) {
  const context = await browser.newContext({ permissions: ["notifications", "camera", "microphone"] });
  const caller = new Client(node.url, { user: `caller-of-${user}`, name, WebSocket });
  t.after(() => Promise.all([context.close(), caller.logout()]));
  context.setDefaultTimeout(90_000);
  const page = await context.newPage();
  const devTools = await context.newCDPSession(page);
  let registrationId = "";
  devTools.on("ServiceWorker.workerRegistrationUpdated", ({ registrations: [first] }) => {
    registrationId = first?.registrationId ?? registrationId;
  });
  await devTools.send("ServiceWorker.enable");
  await page.goto(`${origin}/blank`);
  const [worker] = await Promise.all([
    context.waitForEvent("serviceworker"),
    page.evaluate(async () => {
      await navigator.serviceWorker.register("worker.js");
      await navigator.serviceWorker.ready;
    }),
  ]);
  await page.goto("about:blank");
  await eventually(() => worker.evaluate("registration.active?.state"), "activated");
  await worker.evaluate(`{
    const show = registration.showNotification.bind(registration);
    registration.showNotification = async (title, options) => {
      await show(title, options);
      self.lastBody = options.body;
    };
  }`);

  await caller.login();
  const call = caller.call(user, { video: !!name });
  await eventually(() => offline.has(user) && !!registrationId, true);
  const shown = () =>
    worker.evaluate(async () => (await registration.getNotifications()).map((n) => `${n.title}: ${n.body}`));
  return {
    call,
    page,
    worker,
    push(fields: Push) {
      const data = JSON.stringify({ ...offline.get(user), ...fields });
      return devTools.send("ServiceWorker.deliverPushMessage", { origin, registrationId, data });
    },
    async shows(body: string) {
      // Reading the list while a notification is being added can make Chromium lose that notification.
      await eventually(() => worker.evaluate("self.lastBody"), body);
      await eventually(shown, [`${name ?? caller.user}: ${body}`]);
    },
    showsNothing: () => eventually(shown, []),
    /** In Chromium only a real click may open a window or extend an event, so the test replaces both functions. */
    click: (action: string) =>
      worker.evaluate(`(async () => {
        const [notification] = await registration.getNotifications();
        clients.openWindow = async (url) => void (self.opened = url);
        const event = new NotificationEvent("notificationclick", { notification, action: "${action}" });
        dispatchEvent(Object.assign(event, { waitUntil() {} }));
      })()`),
  };
}

test("a ring shows a notification and rings at the caller, and a close replaces it", async (t) => {
  const { call, push, shows } = await callClosedTab(t, "bob");
  assert.equal(call.state, "sending");
  await push({ kind: "ring" });
  await shows("Incoming call");
  await eventually(() => call.state, "ringing");
  await push({ kind: "close", reason: "CALLER_CANCELED", missed: "true" });
  await shows("Missed call");
});

test("a ring for a call that is over becomes a missed call", async (t) => {
  const { call, push, shows } = await callClosedTab(t, "carol");
  await call.hangUp();
  await push({ kind: "ring" });
  await shows("Missed call");
});

test("Decline refuses the call without a page", async (t) => {
  const { call, push, shows, showsNothing, click } = await callClosedTab(t, "dave");
  await push({ kind: "ring" });
  await shows("Incoming call");
  await click("decline");
  assert.equal((await call.answered).outcome, "refused");
  await showsNothing();
  await push({ kind: "close", reason: "REJECTED_ELSEWHERE" });
  await shows("The call was declined");
});

test("Accept opens the page, which takes the call", async (t) => {
  const { call, page, worker, push, shows, click } = await callClosedTab(t, "erin");
  await push({ kind: "ring" });
  await shows("Incoming call");
  await click("accept");
  await eventually(() => worker.evaluate("self.opened"), `${origin}/`);
  await page.goto(`${origin}/app?erin`);
  assert.equal((await call.answered).outcome, "accepted");
});

test("Accept opens the app if only a page without the SDK is open", async (t) => {
  const { call, page, worker, push, shows, click } = await callClosedTab(t, "kate");
  await page.goto(`${origin}/blank`);
  await push({ kind: "ring" });
  await shows("Incoming call");
  await click("accept");
  await eventually(() => worker.evaluate("self.opened"), `${origin}/`);
  await (await page.context().newPage()).goto(`${origin}/app?kate`);
  assert.equal((await call.answered).outcome, "accepted");
});

test("a pushed call and its missed-call notice show the caller's name", async (t) => {
  const { call, push, shows } = await callClosedTab(t, "leo", "Dr. Zoë Müller");
  await push({ kind: "ring" });
  await shows("Incoming video call");
  await call.hangUp();
  await push({ kind: "close", reason: "CALLER_CANCELED", missed: "true" });
  await shows("Missed video call");
});

test("in the page of the manual, Accept starts the media and leaves no notification", async (t) => {
  const { call, page, worker, push, shows, showsNothing, click } = await callClosedTab(t, "ivan");
  const { html, script } = videoPage(node.url, "ivan");
  files.set("/manual", `${html}<button id="notify"></button><script type="module" src="manual.js"></script>`);
  files.set("/manual.js", await bundleSnippet(replaced(script, "await client.login();", pageCode)));
  await page.addInitScript(fakeSubscriptions("/unused"));
  await push({ kind: "ring" });
  await shows("Incoming call");
  await click("accept");
  await page.goto(`${origin}/manual`);
  assert.equal((await call.answered).outcome, "accepted");
  assert.ok(await page.isHidden("#answer"));

  const messages: string[] = [];
  call.on("message", (message) => messages.push(message));
  await eventually(() => messages, ['{"webrtc":"turn"}']); // the page has its camera, and has called connect

  await worker.evaluate(`{
    const { close } = Notification.prototype;
    Notification.prototype.close = function () {
      self.closedBody = this.body;
      close.call(this);
    };
  }`);
  await push({ kind: "close", reason: "ANSWERED_ELSEWHERE" });
  await eventually(() => worker.evaluate("self.closedBody"), "The call was answered");
  await showsNothing();

  // Without a click the page logs in by itself, and subscribes.
  assert.equal(await page.evaluate("window.subscription"), undefined);
  await page.reload();
  await eventually(() => page.evaluate("!!window.subscription"), true);
});

test("enableWebPush rejects if the page is outside the scope of the service worker", async (t) => {
  const context = await browser.newContext({ permissions: ["notifications"] });
  t.after(() => context.close());
  const page = await context.newPage();
  files.set("/assets/worker.js", files.get("/worker.js")!);
  await page.goto(`${origin}/app?judy`);
  await page.evaluate(`navigator.serviceWorker.register("/assets/worker.js").then(() => client.login())`);
  await assert.rejects(page.evaluate("enableWebPush(client)"), /no service worker has this page in its scope/);
});

test("enableWebPush subscribes with the node's key, and the node pushes to that subscription", async (t) => {
  const { page } = await callClosedTab(t, "frank");
  await page.goto(`${origin}/app?grace`);
  await page.evaluate(fakeSubscriptions("/endpoint"));
  assert.equal(await page.evaluate("client.login().then(() => enableWebPush(client))"), true);
  assert.equal(await page.evaluate("subscription.options.applicationServerKey.length"), 65);
  await page.evaluate("client.logout()");

  const caller = new Client(node.url, { user: "heidi", WebSocket });
  t.after(() => caller.logout());
  await caller.login();
  caller.call("grace");
  await eventually(() => pushes, 1);
  await page.evaluate("client.login().then(() => disableWebPush(client))");
  assert.equal(await page.evaluate("window.subscription"), undefined);
});
