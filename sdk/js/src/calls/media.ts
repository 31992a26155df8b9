/**
 * What the application has said about the media of one call. All legs of the call share it.
 *
 * @module
 */

import type { MediaState, MicrophoneSilence, MicrophoneState } from "./call.js";
import { microphoneField, silenceField } from "./quality.js";
import type { LegFrame } from "../wire/frames.js";

const connectMs = 15_000;

export interface Media {
  state?: MediaState;
  /** When the application reported the state. */
  since: number;
  held: boolean;
  muted: boolean;
  cameraOff: boolean;
  microphone: MicrophoneState;
  /** The reported value. `silenceOf` says whether it applies. */
  silence?: MicrophoneSilence;
}

export const newMedia = (): Media => ({ since: 0, held: false, muted: false, cameraOff: false, microphone: "ok" });

/** A silent microphone is no trouble while the user does not want to be heard, or while it has a worse trouble. */
export const silenceOf = ({ muted, held, microphone, silence }: Omit<Media, "since">): MicrophoneSilence | undefined =>
  muted || held || microphone !== "ok" ? undefined : silence;

export const hasConnected = ({ state }: Media): boolean => state === "connected" || state === "stopped";

export function reportMedia(media: Media, connected: boolean, now: number): void {
  const next = connected ? "connected" : hasConnected(media) ? "stopped" : (media.state ?? "connecting");
  if (next !== media.state) media.since = now;
  media.state = next;
}

/** Notes that the media has not connected in time. Returns when that will be so, or Infinity. */
export function advanceMedia(media: Media, answeredAt: number, now: number): number {
  const failsAt = Math.max(media.since, answeredAt) + connectMs;
  if (media.state === "connecting" && now >= failsAt) media.state = "failed";
  return media.state === "connecting" ? failsAt : Infinity;
}

export const mediaFields = ({ state, since, ...media }: Media, answeredAt: number): Partial<LegFrame> => ({
  hold: media.held || undefined,
  muted: media.muted || undefined,
  cameraOff: media.cameraOff || undefined,
  microphone: microphoneField(media.microphone),
  microphoneSilence: silenceField(silenceOf(media)),
  media: state && `MEDIA_${state === "failed" ? "CONNECTING" : state.toUpperCase()}`,
  mediaUntilMs: state === "stopped" ? Math.max(Math.round(since - answeredAt), 0) : undefined,
});
