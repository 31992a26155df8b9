/**
 * The browser's events about the network and about the page itself. Other platforms have none of these events.
 *
 * @module
 */

export interface PageListeners {
  /** The network is back, or the page is visible again. */
  resumed(): void;
  /** The user leaves the page. The browser may keep it for the Back button. */
  left(): void;
  /** The page is shown again after it was left. */
  returned(): void;
}

type Change = (event: string, listener: () => void) => void;

/** Adds the listeners, and returns a function that removes them. */
export function watchPage(listeners: PageListeners): () => void {
  const page = globalThis as {
    addEventListener?: Change;
    removeEventListener?: Change;
    document?: { hidden?: boolean };
  };
  const events = Object.entries({
    online: listeners.resumed,
    visibilitychange() {
      if (!page.document?.hidden) listeners.resumed();
    },
    pagehide: listeners.left,
    pageshow: listeners.returned,
  });
  events.forEach(([event, listener]) => page.addEventListener?.(event, listener));
  return () => {
    events.forEach(([event, listener]) => page.removeEventListener?.(event, listener));
  };
}

/** All beacons of a page share 64 KiB. */
const maxBeaconBytes = 48_000;
const maxBeaconFrames = 64;

/** Posts as many frames as fit to a node's logout route. The browser sends them even after the page is gone. */
export function sendLogoutBeacon(socketUrl: string, frames: readonly object[]): void {
  const url = `${socketUrl.replace(/^ws/, "http")}${socketUrl.includes("?") ? "&" : "?"}logout`;
  const { navigator } = globalThis as { navigator?: Partial<Navigator> };
  const lines = frames.slice(0, maxBeaconFrames).map((frame) => `${JSON.stringify(frame)}\n`);
  let room = maxBeaconBytes;
  navigator?.sendBeacon?.(url, lines.filter((line) => (room -= new Blob([line]).size) >= 0).join(""));
}
