/**
 * The page's part of Web Push (docs/apps/push-apps.md). The service worker's part is in service-worker.ts.
 *
 * @module
 */

import type { IncomingCall } from "./calls/call.js";
import { afterWith, atMost } from "./platform/clock.js";
import { invalid } from "./wire/check.js";
import type { Client } from "./api/client.js";
import { RingfleetError } from "./wire/outcome.js";
import type { WorkerMessage } from "./push/worker-messages.js";

/** How long `enableWebPush` waits for the page to register its service worker. */
const workerWaitMs = 10_000;

/** How long `openedByPush` waits for the service worker, which may have to start. */
const answerWaitMs = 2_000;

/** WebKit ignores `close()` in the first 30 s of a notification. */
const closeAgainMs = 31_000;

/** How many of its last calls a page remembers, to recognize their close pushes. */
const rememberedCalls = 16;

/** Returns the page's active service worker. The browser's `ready` never settles if the page has none. */
function activeWorker(): Promise<ServiceWorkerRegistration> {
  const workers = navigator.serviceWorker;
  return new Promise((resolve, reject) => {
    const check = (registration?: ServiceWorkerRegistration) => {
      if (registration) return; // it is still being installed
      reject(invalid("no service worker has this page in its scope: register one from the root, such as /worker.js"));
    };
    const timer = setTimeout(() => void workers.getRegistration().then(check, reject), workerWaitMs);
    void workers.ready.then((registration) => {
      clearTimeout(timer);
      resolve(registration);
    });
  });
}

/** Repeats the last `enableWebPush`; undefined after `disableWebPush`. */
let enableAgain: (() => Promise<unknown>) | undefined;

function onResubscribe({ data }: MessageEvent<WorkerMessage | undefined>) {
  if (data?.ringfleet === "resubscribe") enableAgain?.().catch(() => undefined); // the next login registers again
}

function findApp(client: Client, name: string | undefined) {
  return client.pushApps.find((app) => app.provider === "webpush" && (!name || app.name === name));
}

/**
 * Subscribes the browser to pushes and registers it for the client's user. Call it after each login. The first call
 * asks the user for permission, so it has to follow a click. Resolves to false if the browser or the user does not
 * allow notifications. `app` is needed only if the nodes have several Web Push apps.
 */
export async function enableWebPush(client: Client, app?: string): Promise<boolean> {
  if (!("PushManager" in globalThis) || (await Notification.requestPermission()) !== "granted") return false;
  await subscribe(client, app);
  enableAgain = () => subscribe(client, app);
  navigator.serviceWorker.addEventListener("message", onResubscribe);
  return true;
}

async function subscribe(client: Client, app: string | undefined): Promise<void> {
  if (!/^(connected|reconnecting)$/.test(client.connection))
    throw new RingfleetError("NOT_LOGGED_IN", "enableWebPush() needs a login");
  const found = findApp(client, app);
  if (!found)
    throw invalid(
      `the nodes have no Web Push app${app ? ` "${app}"` : ""}: add one with the provider webpush to --push-apps-file`,
    );
  const key = Uint8Array.from(atob(found.vapidKey ?? ""), (c) => c.charCodeAt(0));
  const { pushManager } = await activeWorker();
  const old = await pushManager.getSubscription();
  const oldKey = old?.options.applicationServerKey;
  if (oldKey && new Uint8Array(oldKey).join() !== key.join()) await old.unsubscribe(); // the nodes have a new key
  const subscription = await pushManager.subscribe({ userVisibleOnly: true, applicationServerKey: key });
  await client.registerPush({ app: found.name, token: subscription.endpoint, ...subscription.toJSON().keys });
}

/**
 * Removes the browser's subscription. Call it when the user signs out, before `logout`. It also works without a
 * connection: then the nodes remove the registration when the push service rejects their next push.
 */
export async function disableWebPush(client: Client, app?: string): Promise<void> {
  enableAgain = undefined;
  const registration = "PushManager" in globalThis ? await navigator.serviceWorker.getRegistration() : undefined;
  const subscription = await registration?.pushManager.getSubscription();
  if (!subscription) return;
  const found = client.connection === "connected" ? findApp(client, app) : undefined;
  const removed = found && client.unregisterPush({ app: found.name, token: subscription.endpoint });
  const [unsubscribed] = await Promise.all([subscription.unsubscribe(), removed]);
  const stillRings = !unsubscribed && !removed && !!(await registration?.pushManager.getSubscription());
  if (stillRings)
    throw new RingfleetError("UNAVAILABLE", "the browser keeps its subscription, and no node is connected");
}

/** Whether the worker's first answer to the last `receiveWebPushes` was about a click. */
let firstAnswer: Promise<boolean> | undefined;

/**
 * Resolves to true if the notification of a ringing or answered call has opened this page. Do not call `login` then,
 * because the user may be talking on another device. The client logs in by itself if the call needs it. Call this
 * function after {@link receiveWebPushes}.
 */
export async function openedByPush(): Promise<boolean> {
  if (!("serviceWorker" in navigator)) return false;
  if (!firstAnswer) throw invalid("call receiveWebPushes() before openedByPush()");
  if (!(await navigator.serviceWorker.getRegistration())?.active) return false;
  return Promise.race([firstAnswer, atMost(afterWith(), answerWaitMs, firstAnswer).then(() => false)]);
}

/**
 * Makes the call of a clicked notification ring in this page, and closes the notification of a call that no longer
 * rings here. Call it when the page starts; the client need not be logged in. `accept` is called if the user has
 * clicked Accept; by default it accepts the call. Returns a function that turns it off.
 */
export function receiveWebPushes(
  client: Client,
  accept: (call: IncomingCall) => unknown = (call) => call.accept(),
): () => void {
  if (!("serviceWorker" in navigator)) return () => undefined;
  const workers = navigator.serviceWorker;
  /** The ids of the last incoming calls of this page. */
  let known: string[] = [];
  let ringing: string[] = [];

  const dismiss = async (invitation: string, { ringsOnly }: { ringsOnly: boolean }) => {
    const registration = await workers.ready;
    const send = () =>
      registration.active?.postMessage({ ringfleet: "dismiss", invitation, ringsOnly } satisfies WorkerMessage);
    send();
    setTimeout(() => {
      if (!ringing.includes(invitation)) send();
    }, closeAgainMs);
  };

  let answer: (byPush: boolean) => void;
  firstAnswer = new Promise((resolve) => (answer = resolve));

  const askWorker = async () => {
    const { active } = await workers.ready;
    const signedOut = client.connection === "disconnected";
    active?.postMessage({ ringfleet: "ready", signedOut } satisfies WorkerMessage);
  };
  const receive = ({ data }: MessageEvent<WorkerMessage | undefined>) => {
    if (data?.ringfleet === "clicked") void askWorker();
    if (data && /^(push|opened|none)$/.test(data.ringfleet)) answer(data.ringfleet !== "none");
    // A page that a click has opened is a new device, so the node sends a close even if this page has answered.
    // Browsers need no notification for that push while the page is visible.
    if (data?.ringfleet === "over" && known.includes(data.invitation) && document.visibilityState === "visible")
      void dismiss(data.invitation, { ringsOnly: false });
    if (data?.ringfleet !== "push") return;
    const call = client.expect(data.push);
    if (data.accept && call.state === "ringing") accept(call);
  };

  const stopWatching = client.on("change", () => {
    const before = ringing;
    const incoming = client.invitations.filter((i) => i.direction === "incoming");
    ringing = incoming.filter((i) => i.state === "ringing").map((i) => i.id);
    for (const id of before.filter((id) => !ringing.includes(id))) void dismiss(id, { ringsOnly: true });
    known = [...known, ...incoming.map((i) => i.id).filter((id) => !known.includes(id))].slice(-rememberedCalls);
  });

  workers.addEventListener("message", receive);
  workers.startMessages();
  void askWorker();
  return () => {
    workers.removeEventListener("message", receive);
    stopWatching();
  };
}
