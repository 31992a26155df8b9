/**
 * The picture that replaces a camera. Without it, a peer that does not use the element keeps showing the last frame.
 *
 * @module
 */

import { h } from "./dom.js";

/** The frame is repeated because a single frame may be lost, or may be drawn while the call is on hold. */
const frameMs = 500;

/** Returns a black video track. It stops itself once `needed` returns false. */
export function blackTrack(needed: () => boolean): MediaStreamTrack {
  const canvas = h("canvas", { width: "320", height: "240" });
  const context = canvas.getContext("2d", { alpha: false })!;
  const track = canvas.captureStream().getTracks()[0]!;
  const draw = () => {
    context.fillRect(0, 0, canvas.width, canvas.height);
    setTimeout(() => (needed() ? draw() : track.stop()), frameMs);
  };
  draw();
  return track;
}
