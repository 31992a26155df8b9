/**
 * The service worker's part of Web Push: it rings while no page is open (docs/apps/push-apps.md).
 *
 * @module
 */

import { newClicks } from "./push/clicks.js";
import type { Page } from "./push/clicks.js";
import { Time, pushTitle, reportRinging, requestLink, ringTime } from "./push/links.js";
import type { Push, Validity } from "./push/links.js";
import { pushOf } from "./push/worker-messages.js";
import type { Dismiss, WorkerMessage } from "./push/worker-messages.js";

export type { Push };

/** The look of a notification. All fields but `title` are options of `showNotification`. */
export interface Look {
  title?: string;
  body?: string;
  icon?: string;
  /** The buttons of a call that rings. Their actions are "accept" and "decline". */
  actions?: { action: string; title: string }[];
  [option: string]: unknown;
}

export interface WorkerOptions {
  /**
   * The URL that a click opens, unless an open page has an address that begins with this URL and has called
   * `receiveWebPushes`. The default is the worker's scope.
   */
  url?: string;
  /** Returns the fields that override the default notification, which has the caller's name and English texts. */
  look?: (push: Push) => Look | undefined;
  /**
   * Called when the browser has replaced the subscription. An open page registers the new subscription by itself. A
   * worker has no login, so send the subscription to your back end here if calls must ring before the next visit.
   */
  resubscribed?: (subscription: PushSubscription) => unknown;
}

// The types of workers cannot be combined with the types of pages, so this file declares the parts that it uses.
interface WorkerEvent {
  waitUntil(promise: Promise<unknown>): void;
}

interface SubscriptionChange {
  oldSubscription?: PushSubscription | null;
  newSubscription?: PushSubscription | null;
}

interface WorkerEvents {
  push: WorkerEvent & { data: { json(): unknown } | null };
  notificationclick: WorkerEvent & { action: string; notification: Notification };
  pushsubscriptionchange: WorkerEvent & SubscriptionChange;
  message: WorkerEvent & { data?: WorkerMessage; source: Page };
}

interface Scope {
  readonly registration: ServiceWorkerRegistration;
  readonly clients: {
    matchAll(options: object): Promise<Page[]>;
    openWindow(url: string): Promise<unknown>;
  };
  addEventListener<E extends keyof WorkerEvents>(type: E, listener: (event: WorkerEvents[E]) => void): void;
}

/** WebKit ignores `close()` in the first 30 s of a notification, so it is repeated for a little longer. */
const closeRetries = 16;
const closeRetryMs = 2_000;

function defaultLook(push: Push): Look {
  const { kind, caller_picture: icon, video, missed, reason } = push;
  if (kind === "test") return { title: "Test", body: "Notifications of calls arrive here." };
  const title = pushTitle(push);
  const call = video === "true" ? "video call" : "call";
  if (kind === "close") {
    const handled = reason === "REJECTED_ELSEWHERE" ? "The call was declined" : "The call was answered";
    return { title, icon, body: missed ? `Missed ${call}` : handled, silent: true };
  }
  const actions = [
    { action: "accept", title: "Accept" },
    { action: "decline", title: "Decline" },
  ];
  return { title, icon, body: `Incoming ${call}`, requireInteraction: true, actions };
}

/** Returns the data of a push; undefined if the push is not from ringfleet. */
function parse(data: WorkerEvents["push"]["data"]): Push | undefined {
  try {
    const push = data!.json() as Push;
    return push.kind === "test" || (push.invitation && /^(ring|close)$/.test(push.kind ?? "ring")) ? push : undefined;
  } catch {
    return undefined;
  }
}

/** Returns a function that starts each task when the previous task has settled. */
function newQueue() {
  let last: Promise<unknown> = Promise.resolve();
  return <T>(task: () => Promise<T>): Promise<T> => (last = last.then(task, task));
}

const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

/** Repeats a request for a link until a node answers, the push expires, or the answer is no longer needed. */
async function repeat(push: Push, request: () => Promise<Validity | undefined>, isNeeded?: () => Promise<boolean>) {
  const deadline = Date.now() + ringTime(push);
  for (;;) {
    const answer = await request();
    if (answer || Date.now() >= deadline) return answer;
    await sleep(Time.Poll);
    if (isNeeded && !(await isNeeded())) return undefined;
  }
}

/**
 * Shows a notification for each push of ringfleet, and handles the clicks. Call it when the worker's script starts.
 * Other pushes and notifications are left to the worker's other listeners.
 */
export function handlePushes({ url, look, resubscribed }: WorkerOptions = {}): void {
  const scope = globalThis as unknown as Scope;
  const { registration, clients } = scope;
  const address = new URL(url ?? "", registration.scope).href;

  const openPages = () => clients.matchAll({ type: "window", includeUncontrolled: true });
  const clicks = newClicks(
    async () => (await openPages()).filter((page) => page.url.startsWith(address)),
    () => clients.openWindow(address),
  );

  /**
   * Runs the tasks that read or show notifications one after the other. A close may arrive while its ring is being
   * shown. Also, `getNotifications` makes Chromium forget a notification that is being shown, whatever its tag.
   */
  const enqueue = newQueue();

  /** The tags that a page or a click has closed since they were last shown. */
  const closedTags = new Set<string>();
  const close = (notification: Notification) => {
    closedTags.add(notification.tag);
    notification.close();
  };

  /**
   * Closes the notifications that `shown` has not replaced, because Safari ignores tags. A replaced notification must
   * not be closed: Chromium closes by tag, and even a `close()` just before the replacement can remove the replacement.
   */
  const closeUnreplaced = async (tag: string, earlier: Notification[], shown: Push) => {
    const all = await registration.getNotifications({ tag });
    if (all.length > 1 || all.some((notification) => pushOf(notification)?.kind !== shown.kind))
      earlier.forEach((notification) => notification.close());
  };

  const show = async (push: Push) => {
    const tag = push.invitation ?? "ringfleet-test";
    const earlier = await registration.getNotifications({ tag });
    // A ring may arrive after its close. Browsers demand a notification for every push, so the close is shown again.
    // A call that seemed answered may still turn out to be missed.
    const closes = [...earlier.map(pushOf), push].filter((p) => p?.kind === "close");
    const shown = closes.find((p) => p?.missed) ?? closes[0] ?? push;
    const { title = "", ...options } = { ...defaultLook(shown), ...look?.(shown) };
    const display = () => registration.showNotification(title, { ...options, tag, data: { ringfleet: shown } });
    await display();
    // Nothing reports when a `close()` has taken effect, so in Chromium it may have removed the new notification.
    if (closedTags.delete(tag) && !(await registration.getNotifications({ tag })).length) await display();
    if (earlier.length) await closeUnreplaced(tag, earlier, shown);
    if (shown.kind === "close" && !shown.missed)
      for (const page of await openPages()) page.postMessage({ ringfleet: "over", invitation: tag });
    if ((shown.kind ?? "ring") === "ring")
      for (const page of await openPages()) page.postMessage({ ringfleet: "shown", invitation: tag });
    return shown;
  };

  const showNext = (push: Push) => enqueue(() => show(push));

  /** Closes the rings that are still shown beside the close of their call. */
  const closeOldRings = async (tag: string | undefined) => {
    for (let retry = 0; tag && retry <= closeRetries; retry++) {
      const done = await enqueue(async () => {
        const all = await registration.getNotifications({ tag });
        const rings = all.filter((notification) => pushOf(notification)?.kind !== "close");
        if (!rings.length || (!retry && rings.length === all.length)) return true;
        rings.forEach((notification) => notification.close());
        return false;
      });
      if (done) return;
      await sleep(closeRetryMs);
    }
  };

  /** Closes the notifications of a call for a page. A missed call stays. */
  const dismiss = async ({ invitation: tag, ringsOnly }: Dismiss) => {
    for (const notification of await registration.getNotifications({ tag })) {
      const push = pushOf(notification);
      if (ringsOnly ? push?.kind !== "close" : !push?.missed) close(notification);
    }
  };

  const resubscribe = async ({ oldSubscription, newSubscription }: SubscriptionChange) => {
    const { pushManager } = registration;
    for (const page of await openPages()) page.postMessage({ ringfleet: "resubscribe" });
    const subscription =
      newSubscription ??
      (await (oldSubscription ? pushManager.subscribe(oldSubscription.options) : pushManager.getSubscription()));
    if (subscription) await resubscribed?.(subscription);
  };

  /** Reports whether a ring is still shown, and nobody has dealt with it. */
  const stillRings = async ({ invitation: tag = "" }: Push) => {
    const shown = await enqueue(() => registration.getNotifications({ tag }));
    const isOver = shown.some((notification) => pushOf(notification)?.kind === "close");
    return shown.length > 0 && !isOver && !closedTags.has(tag);
  };

  const receive = async (push: Push) => {
    const { kind = "ring" } = await showNext(push);
    const hasLink = push.ringing_url || push.valid_url;
    if (kind !== "ring" || !hasLink) return;
    const report = () => reportRinging(push);
    const { valid, reason = "" } = (await repeat(push, report, () => stillRings(push))) ?? {};
    const missed = reason.endsWith("_ELSEWHERE") ? undefined : "true";
    if (valid === false) await showNext({ ...push, kind: "close", reason, missed });
  };

  const decline = async (push: Push) => {
    if (push.decline_url) await repeat(push, () => requestLink("POST", push.decline_url));
  };

  const click = async (push: Push, action: string) => {
    if (action === "decline") await decline(push);
    else if ((push.kind ?? "ring") === "ring")
      await clicks.show({ ringfleet: "push", push, accept: action === "accept" });
    else await clicks.show({ ringfleet: push.kind === "close" && !push.missed ? "opened" : "none" });
  };

  scope.addEventListener("push", (event) => {
    const push = parse(event.data);
    if (push) event.waitUntil(receive(push).then(() => closeOldRings(push.invitation)));
  });
  scope.addEventListener("pushsubscriptionchange", (event) => event.waitUntil(resubscribe(event)));
  scope.addEventListener("notificationclick", (event) => {
    const push = pushOf(event.notification);
    if (!push) return;
    close(event.notification);
    event.waitUntil(click(push, event.action));
  });
  scope.addEventListener("message", (event) => {
    const { data, source } = event;
    if (data?.ringfleet === "dismiss") event.waitUntil(enqueue(() => dismiss(data)));
    if (data?.ringfleet === "ready") clicks.ready(source, data.signedOut);
  });
}
