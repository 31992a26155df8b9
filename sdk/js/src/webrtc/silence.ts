/**
 * Silences the microphone during a hold in Firefox, which sends audio even if its encoding is not active.
 *
 * @module
 */

import { newestTrack } from "./senders.js";

export const inFirefox = (): boolean => typeof navigator === "object" && /\bGecko\/\d/.test(navigator.userAgent);

/** Returns a silent copy. `enabled` and `stop` act on the original, because an app may reach them through the sender. */
function silentCopy(track: MediaStreamTrack) {
  const copy = track.clone();
  copy.enabled = false;
  copy.stop(); // the copy must not keep the device open
  return Object.defineProperties(copy, {
    enabled: { get: () => track.enabled, set: (enabled: boolean) => (track.enabled = enabled) },
    stop: { value: () => track.stop() },
  });
}

const originals = new WeakMap<MediaStreamTrack, MediaStreamTrack>();

/** Returns the app's track of a sender, also while the sender has a copy. */
export function trackOf(sender: RTCRtpSender): MediaStreamTrack | null {
  const track = newestTrack(sender);
  return track && (originals.get(track) ?? track);
}

/** Returns the track that a sender must have: a silent copy where that is needed, and otherwise the original. */
export function trackToSend(track: MediaStreamTrack, silent: boolean): MediaStreamTrack {
  if (track.kind !== "audio" || !inFirefox() || silent === originals.has(track)) return track;
  const next = originals.get(track) ?? silentCopy(track);
  if (silent) originals.set(next, track);
  return next;
}

/** Replaces a sender's audio track with a silent copy, or puts the original back. */
export async function setSilent(sender: RTCRtpSender, silent: boolean): Promise<void> {
  const track = newestTrack(sender);
  const next = track && trackToSend(track, silent);
  if (next !== track) await sender.replaceTrack(next).catch(() => undefined); // it fails only if the sender has stopped
}
