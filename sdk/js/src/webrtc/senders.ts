/**
 * Notices at once what an app gives a connection to send. It wraps methods of that one connection and of its senders,
 * because no event reports `replaceTrack`, and `negotiationneeded` fires only once before the first description.
 *
 * @module
 */

const adders = ["addTrack", "addStream", "addTransceiver", "createDataChannel"] as const;

/** Calls the listener whenever the app has added a track, a transceiver or a data channel. */
export function watchAdditions(connection: RTCPeerConnection, added: () => void): void {
  const methods = connection as unknown as Record<string, ((...args: unknown[]) => unknown) | undefined>;
  for (const name of adders) {
    const add = methods[name]?.bind(connection);
    if (!add) continue;
    methods[name] = (...args) => {
      const result = add(...args);
      added();
      return result;
    };
  }
}

/** The last `replaceTrack` of each sender, while it is in progress. */
const replacements = new WeakMap<RTCRtpSender, { track: MediaStreamTrack | null }>();

export const isReplacing = (sender: RTCRtpSender): boolean => replacements.has(sender);

/** Returns the track that a sender has, or is about to get. */
export const newestTrack = (sender: RTCRtpSender): MediaStreamTrack | null =>
  (replacements.get(sender) ?? sender).track;

/**
 * Makes a sender's `replaceTrack` use the track that `substitute` returns. `changed` is called before the sender gets
 * that track, and again afterwards, because a failure leaves the old track in place.
 */
export function watchReplacements(
  sender: RTCRtpSender,
  substitute: (track: MediaStreamTrack) => MediaStreamTrack,
  changed: () => void,
): void {
  const replace = (sender as Partial<RTCRtpSender>).replaceTrack?.bind(sender);
  if (!replace) return;
  sender.replaceTrack = async (track) => {
    const replacement = { track: track && substitute(track) };
    replacements.set(sender, replacement);
    try {
      changed();
      await replace(replacement.track);
    } finally {
      if (replacements.get(sender) === replacement) replacements.delete(sender);
      changed();
    }
  };
}
