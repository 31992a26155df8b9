/**
 * The messages of `connect`. docs/clients/protocol-media.md has them, for peers that do not use this package.
 *
 * @module
 */

export type Signal =
  | { webrtc: "ask" | "turn" }
  | { webrtc: "offer" | "answer"; sdp: string }
  | { webrtc: "candidate"; candidate: RTCIceCandidateInit };

const kinds: unknown[] = ["ask", "turn", "offer", "answer", "candidate"] satisfies Signal["webrtc"][];

/** The order of the keys and white space do not matter, because native apps have other JSON encoders. */
export const parse = (text: string): Signal | undefined => {
  try {
    const signal = JSON.parse(text) as Signal;
    return kinds.includes(signal.webrtc) ? signal : undefined;
  } catch {
    return undefined;
  }
};

/** Reports whether a message of a call belongs to `connect`. An app's own `message` listener skips these. */
export const isSignal = (text: string): boolean => text.startsWith('{"webrtc":') || !!parse(text); // also newer kinds
