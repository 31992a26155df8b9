/**
 * The page's part of Web Push (docs/push-apps.md). The service worker's part is in service-worker.ts.
 *
 * @module
 */

import type { IncomingCall } from "./call.js";
import { invalid } from "./check.js";
import type { Client } from "./client.js";
import { RingfleetError } from "./outcome.js";
import { pushOf } from "./worker-messages.js";
import type { WorkerMessage } from "./worker-messages.js";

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
  if (!/^(connected|reconnecting)$/.test(client.connection))
    throw new RingfleetError("NOT_LOGGED_IN", "enableWebPush() needs a login");
  const found = findApp(client, app);
  if (!found) throw invalid(`the nodes have no Web Push app${app ? ` "${app}"` : ""}`);
  const key = Uint8Array.from(atob(found.vapidKey ?? ""), (c) => c.charCodeAt(0));
  const { pushManager } = await navigator.serviceWorker.ready;
  const old = await pushManager.getSubscription();
  const oldKey = old?.options.applicationServerKey;
  if (oldKey && new Uint8Array(oldKey).join() !== key.join()) await old.unsubscribe(); // the nodes have a new key
  const subscription = await pushManager.subscribe({ userVisibleOnly: true, applicationServerKey: key });
  await client.registerPush({ app: found.name, token: subscription.endpoint, ...subscription.toJSON().keys });
  return true;
}

/**
 * Removes the browser's subscription. Call it when the user signs out, before `logout`. It also works without a
 * connection: then the nodes remove the registration when the push service rejects their next push.
 */
export async function disableWebPush(client: Client, app?: string): Promise<void> {
  const registration = "PushManager" in globalThis ? await navigator.serviceWorker.getRegistration() : undefined;
  const subscription = await registration?.pushManager.getSubscription();
  if (!subscription) return;
  const found = client.connection === "connected" ? findApp(client, app) : undefined;
  const removed = found && client.unregisterPush({ app: found.name, token: subscription.endpoint });
  await Promise.all([subscription.unsubscribe(), removed]);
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

  const askWorker = async () => {
    (await workers.ready).active?.postMessage({ ringfleet: "ready" } satisfies WorkerMessage);
  };
  const receive = ({ data }: MessageEvent<WorkerMessage | undefined>) => {
    if (data?.ringfleet === "clicked") void askWorker();
    if (data?.ringfleet !== "push") return;
    const call = client.expect(data.push);
    if (data.accept && call.state === "ringing") accept(call);
  };

  const closeNotification = async (tag: string) => {
    for (const notification of await (await workers.ready).getNotifications({ tag }))
      if (pushOf(notification)?.kind !== "close") notification.close(); // a missed call stays
  };
  let ringing: string[] = [];
  const stopWatching = client.on("change", () => {
    const before = ringing;
    ringing = client.invitations.filter((i) => i.direction === "incoming" && i.state === "ringing").map((i) => i.id);
    before.filter((id) => !ringing.includes(id)).forEach((id) => void closeNotification(id));
  });

  workers.addEventListener("message", receive);
  workers.startMessages();
  void askWorker();
  return () => {
    workers.removeEventListener("message", receive);
    stopWatching();
  };
}
