/**
 * Finds or opens the page for a click on a notification. It runs in the service worker.
 *
 * @module
 */

import { afterWith, atMost } from "../platform/clock.js";
import type { WorkerMessage } from "./worker-messages.js";

// The types of workers cannot be combined with the types of pages, so this file declares the parts that it uses.
export interface Page {
  readonly id: string;
  readonly url: string;
  readonly focused: boolean;
  focus(): Promise<unknown>;
  postMessage(message: WorkerMessage): void;
}

/** Times in milliseconds. */
const enum Time {
  /** How long open pages may take to answer. It is short, because a browser opens a window only soon after a click. */
  OpenPage = 500,
  /** How long a click waits for a new page, which has to load. */
  NewPage = 60_000,
}

export function newClicks(openPages: () => Promise<Page[]>, openWindow: () => Promise<unknown>) {
  /** Receives the message `ready` while a click waits for it. The newest click wins. */
  let listener: ((page: Page, signedOut: boolean) => void) | undefined;

  /** Passes the pages that are ready to `take` until it returns true or the time is over. */
  const listen = async (ms: number, take: (page: Page, signedOut: boolean) => boolean) => {
    let own: typeof listener;
    const taken = new Promise<void>((resolve) => {
      own = listener = (page, signedOut) => take(page, signedOut) && resolve();
    });
    await atMost(afterWith(), ms, taken);
    if (listener === own) listener = undefined;
  };

  /** Returns a page that has the SDK. It prefers a page with a session, because a new login could end that session. */
  const findApp = async (pages: Page[]) => {
    if (!pages.length) return undefined;
    let best: Page | undefined;
    let answers = 0;
    const answered = listen(Time.OpenPage, (page, signedOut) => {
      if (!best || !signedOut) best = page;
      return !signedOut || ++answers === pages.length;
    });
    for (const page of pages) page.postMessage({ ringfleet: "clicked" });
    await answered;
    return best;
  };

  return {
    ready(page: Page, signedOut = false) {
      if (listener) listener(page, signedOut);
      else page.postMessage({ ringfleet: "none" });
    },

    /** Shows the app, and sends the message to its page. */
    async show(message: WorkerMessage) {
      const pages = await openPages();
      const page = (await findApp(pages)) ?? (message.ringfleet === "push" ? undefined : pages[0]);
      if (page) {
        page.postMessage(message);
        await page.focus();
        return;
      }
      const delivered = listen(Time.NewPage, (opened) => {
        // A frozen tab that answers late must not take the call behind the new window.
        if (!opened.focused && pages.some(({ id }) => id === opened.id)) return false;
        opened.postMessage(message);
        return true;
      });
      await Promise.all([delivered, openWindow()]);
    },
  };
}
