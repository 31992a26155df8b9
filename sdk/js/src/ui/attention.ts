/**
 * Shows a ring or a mute reminder of a hidden tab in the tab's title and as a notification.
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
function notify(line: Line, t: Translate) {
  const { call, silenced, rings } = line;
  try {
    if (Notification.permission !== "granted") return undefined;
    const title = rings ? ringTitle(call, titleOf(line)) : t("speakingMuted");
    // With a tag, several tabs show one notification.
    const options = {
      body: rings ? statusText(line, t) : t("call", titleOf(line)),
      icon: call.peerPicture || undefined,
      tag: `ringfleet:${call.id}`,
      requireInteraction: rings,
      silent: silenced || undefined,
    };
    const notification = new Notification(title, options);
    notification.onclick = () => window.focus();
    return notification;
  } catch {
    return undefined; // on phones only a service worker can show notifications
  }
}

/** Returns the function to call with the calls that ring, or whose user speaks while muted. */
export function newAttention(changed: () => void) {
  const notifications = new Map<Line, Notification | undefined>();
  serviceWorkers()?.addEventListener("message", notePush);
  return (urgent: Line[], t: Translate): void => {
    const listen = urgent.length ? "addEventListener" : "removeEventListener";
    document[listen]("visibilitychange", changed);
    serviceWorkers()?.[listen]("message", changed);
    const unseen = document.hidden ? urgent : [];
    const wanted = unseen.filter(({ call, rings }) => !rings || !pushed.includes(call.id));
    for (const [line, notification] of notifications) {
      if (wanted.includes(line)) continue;
      notification?.close();
      notifications.delete(line);
    }
    for (const line of wanted) if (!notifications.has(line)) notifications.set(line, notify(line, t));
    if (unseen[0]) titles.set(notifications, unseen[0].rings ? summaryOf(unseen[0], t) : t("speakingMuted"));
    else titles.delete(notifications);
    showTitle();
  };
}
