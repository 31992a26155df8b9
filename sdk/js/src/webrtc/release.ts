/**
 * Stops the tracks of a call that has ended, unless another call needs them.
 *
 * @module
 */

import { isOver } from "../calls/call.js";
import type { Call } from "../calls/call.js";
import { rivalryOf } from "../calls/rivals.js";

type Track = MediaStreamTrack & { release?(): void };

/** The calls that are connected and not over, of all clients. Each function says whether its call has a track. */
const owners = new Map<Call, (track: Track) => boolean>();

/** Makes a call the owner of the tracks for which `has` is true. Returns a function that undoes that. */
export function ownTracks(call: Call, has: (track: Track) => boolean): () => void {
  owners.set(call, has);
  return () => owners.delete(call);
}

const isOwned = (track: Track) => Array.from(owners.values()).some((has) => has(track));

/** Whether the app may still give this call its tracks. */
const isStarting = (call: Call) => !isOver(call) && call.media !== "connected" && call.media !== "stopped";

/**
 * Stops the tracks that no other call has. The last owner of a shared track stops it.
 *
 * An app often accepts the next call, which ends this call, and only then connects the same tracks again. So the tracks
 * run on, without being sent, until the calls that the client has now are connected or over.
 */
export function releaseTracks(call: Call, tracks: readonly Track[]): void {
  const next = rivalryOf(call).others?.().filter(isStarting) ?? [];
  let left = tracks;
  const check = () => {
    left = left.filter((track) => !isOwned(track));
    if (left.length && next.some(isStarting)) return;
    unlisten.forEach((remove) => remove());
    for (const track of left) {
      track.stop();
      track.release?.(); // a track of react-native-webrtc keeps its device until then
    }
  };
  const unlisten = next.map((other) => other.on("change", check));
  check();
}
