/**
 * Silences the microphone during a hold in Firefox, which sends audio even if its encoding is not active.
 *
 * @module
 */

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
export const trackOf = ({ track }: RTCRtpSender): MediaStreamTrack | null => track && (originals.get(track) ?? track);

/** Replaces a sender's audio track with a silent copy, or puts the original back. */
export async function setSilent(sender: RTCRtpSender, silent: boolean): Promise<void> {
  const { track } = sender;
  if (track?.kind !== "audio" || !inFirefox() || silent === originals.has(track)) return;
  const next = originals.get(track) ?? silentCopy(track);
  if (silent) originals.set(next, track);
  await sender.replaceTrack(next).catch(() => undefined); // it fails only if the sender has stopped
}
