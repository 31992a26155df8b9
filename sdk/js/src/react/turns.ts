/**
 * Gives the microphone and the camera to the newest call, because a screen shows only that call.
 *
 * @module
 */

import { isOver } from "../calls/call.js";
import type { Call } from "../calls/call.js";
import { rivalryOf } from "../calls/rivals.js";

const withMedia = new WeakSet<Call>();
/** The calls that wait for a newer call. A call that the app has held by itself is not among them. */
const waiting = new WeakSet<Call>();

const othersWithMedia = (call: Call) =>
  (rivalryOf(call).others?.() ?? []).filter((other) => withMedia.has(other) && !isOver(other));

/** Holds the client's other calls. When this call is over, the newest of them goes on. */
export function takeTurn(call: Call): void {
  withMedia.add(call);
  rivalryOf(call).holdable = true;
  if (!call.held) holdOthers(call);
  const unlisten = call.on("change", () => {
    if (!call.held) waiting.delete(call); // the app has resumed it
    if (!isOver(call)) return;
    unlisten();
    resumeNewest(othersWithMedia(call));
  });
}

function holdOthers(call: Call) {
  for (const other of othersWithMedia(call)) {
    if (other.held) continue;
    other.hold(true);
    waiting.add(other);
  }
}

function resumeNewest(calls: Call[]) {
  const newest = calls[calls.length - 1];
  const allAreHeld = calls.every(({ held }) => held);
  if (newest && allAreHeld && waiting.has(newest)) newest.hold(false);
}
