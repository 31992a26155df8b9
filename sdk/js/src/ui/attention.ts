/**
 * Shows a call that rings in a hidden tab in the tab's title and as a notification.
 *
 * @module
 */

import type { Call } from "../calls/call.js";
import type { Line } from "./line.js";
import { statusOf, summaryOf, titleOf } from "./status.js";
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

/** It never asks for the permission, because the app knows the right moment for that. */
function notify(call: Call, body: string) {
  try {
    if (Notification.permission !== "granted") return undefined;
    // With a tag, several tabs show one notification.
    const options = {
      body,
      icon: call.peerPicture || undefined,
      tag: `ringfleet:${call.id}`,
      requireInteraction: true,
    };
    const notification = new Notification(titleOf(call), options);
    notification.onclick = () => window.focus();
    return notification;
  } catch {
    return undefined; // on phones only a service worker can show notifications
  }
}

/** Returns the function to call with the calls that ring. */
export function newAttention(changed: () => void) {
  const notifications = new Map<Line, Notification | undefined>();
  return (ringing: Line[], t: Translate): void => {
    if (ringing.length) document.addEventListener("visibilitychange", changed);
    else document.removeEventListener("visibilitychange", changed);
    const unseen = document.hidden ? ringing : [];
    for (const [line, notification] of notifications) {
      if (unseen.includes(line)) continue;
      notification?.close();
      notifications.delete(line);
    }
    for (const line of unseen)
      if (!notifications.has(line))
        notifications.set(line, notify(line.call, t(statusOf(line)[1], titleOf(line.call))));
    if (unseen[0]) titles.set(notifications, summaryOf(unseen[0], t));
    else titles.delete(notifications);
    showTitle();
  };
}
