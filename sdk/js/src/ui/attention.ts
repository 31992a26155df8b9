/**
 * Shows a call that rings in a hidden tab in the tab's title and as a notification.
 *
 * @module
 */

import { ringTitle } from "../calls/members.js";
import type { WorkerMessage } from "../push/worker-messages.js";
import type { Line } from "./line.js";
import { statusText, summaryOf, titleOf } from "./status.js";
import type { Translate } from "./texts.js";

/** All elements of a page share its title. */
const titles = new Map<object, string>();
let replaced: { original: string; shown: string } | undefined;

function showTitle() {
  const [title] = titles.values();
  if (!title && !replaced) return;
  // The app may have set another title during the ring.
  const original = replaced?.shown === document.title ? replaced.original : document.title;
  document.title = title ?? original;
  replaced = title ? { original, shown: document.title } : undefined;
}

/** The ids of the last calls for which the service worker has shown its own notification. */
let pushed: string[] = [];
const maxPushed = 16;

function notePush({ data }: MessageEvent<WorkerMessage | undefined>) {
  if (data?.ringfleet === "shown") pushed = [...pushed, data.invitation].slice(-maxPushed);
}

function serviceWorkers(): ServiceWorkerContainer | undefined {
  try {
    return navigator.serviceWorker;
  } catch {
    return undefined; // a sandboxed frame may not read the property
  }
}

/** It never asks for the permission, because the app knows the right moment for that. */
function notify(line: Line, body: string) {
  const { call, silenced } = line;
  try {
    if (Notification.permission !== "granted") return undefined;
    // With a tag, several tabs show one notification.
    const options = {
      body,
      icon: call.peerPicture || undefined,
      tag: `ringfleet:${call.id}`,
      requireInteraction: true,
      silent: silenced || undefined,
    };
    const notification = new Notification(ringTitle(call, titleOf(line)), options);
    notification.onclick = () => window.focus();
    return notification;
  } catch {
    return undefined; // on phones only a service worker can show notifications
  }
}

/** Returns the function to call with the calls that ring. */
export function newAttention(changed: () => void) {
  const notifications = new Map<Line, Notification | undefined>();
  serviceWorkers()?.addEventListener("message", notePush);
  return (ringing: Line[], t: Translate): void => {
    const listen = ringing.length ? "addEventListener" : "removeEventListener";
    document[listen]("visibilitychange", changed);
    serviceWorkers()?.[listen]("message", changed);
    const unseen = document.hidden ? ringing : [];
    const wanted = unseen.filter(({ call }) => !pushed.includes(call.id));
    for (const [line, notification] of notifications) {
      if (wanted.includes(line)) continue;
      notification?.close();
      notifications.delete(line);
    }
    for (const line of wanted) if (!notifications.has(line)) notifications.set(line, notify(line, statusText(line, t)));
    if (unseen[0]) titles.set(notifications, summaryOf(unseen[0], t));
    else titles.delete(notifications);
    showTitle();
  };
}
