/**
 * Plays one track in React.
 *
 * @module
 */

import { createElement, useEffect, useRef } from "react";
import type { ReactElement, VideoHTMLAttributes } from "react";

export interface TrackProps extends VideoHTMLAttributes<HTMLMediaElement> {
  track: MediaStreamTrack | undefined;
}

/** Plays the track in the element, and returns a function that stops it. */
function play(element: HTMLMediaElement, track: MediaStreamTrack): () => void {
  const start = () => void element.play().catch(() => undefined);
  element.srcObject = new MediaStream([track]);
  start();
  // After a reload a browser may block the sound until the user has clicked or typed.
  const gestures = ["click", "keydown"];
  for (const gesture of gestures) document.addEventListener(gesture, start, true);
  return () => {
    for (const gesture of gestures) document.removeEventListener(gesture, start, true);
    element.srcObject = null;
  };
}

/** Renders an `audio` or a `video` element that plays the track, and nothing without a track. */
export function Track({ track, ...attributes }: TrackProps): ReactElement | null {
  const ref = useRef<HTMLMediaElement>(null);
  useEffect(() => (track && ref.current ? play(ref.current, track) : undefined), [track]);
  if (!track) return null;
  if (track.kind === "audio") return createElement("audio", { ...attributes, ref });
  return createElement("video", { playsInline: true, muted: true, ...attributes, ref });
}
