/**
 * Keeps the display on during a video call.
 *
 * @module
 */

import type { NativeModules } from "./modules.js";

const tag = "ringfleet";

/** Returns a function that keeps the display on while `showsVideo` is true and the app is visible. */
export function displayUpdates(
  { AppState, KeepAwake }: NativeModules,
  showsVideo: () => boolean,
  onError: (error: unknown) => void,
): () => void {
  let staysOn = false;
  let queue = Promise.resolve();

  const update = async () => {
    const next = showsVideo() && AppState.currentState !== "background";
    if (!KeepAwake || next === staysOn) return;
    staysOn = next;
    // On Android this fails if the activity is gone. The module then keeps the tag, and would skip the next activity.
    await KeepAwake.deactivateKeepAwake(tag).catch(() => undefined);
    if (next) await KeepAwake.activateKeepAwakeAsync(tag);
  };

  return () => void (queue = queue.then(update).catch(onError));
}
