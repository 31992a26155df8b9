/**
 * Shows how loud a microphone is.
 *
 * @module
 */

import { h } from "./dom.js";

const sampleMs = 80;
/** The meter is empty at this many decibels below the full scale. */
const rangeDb = 60;
/** The level falls by at most this percentage for each sample, so that the eye can follow. */
const fall = 8;

/** Insert the element at once. The meter measures until the element is removed. */
export function newMeter(microphone: () => MediaStreamTrack | undefined): HTMLElement {
  const element = h("div", { class: "meter", part: "meter", role: "meter", "aria-valuenow": "0" });
  const context = new AudioContext();
  const analyser = new AnalyserNode(context, { fftSize: 4096 });
  const samples = new Float32Array(analyser.fftSize);
  let track: MediaStreamTrack | undefined;
  let source: AudioNode | undefined;
  let level = 0;

  const timer = setInterval(() => {
    if (!element.isConnected) {
      clearInterval(timer);
      void context.close();
      return;
    }
    if (track !== microphone()) {
      track = microphone();
      source?.disconnect();
      source = track && context.createMediaStreamSource(new MediaStream([track]));
      source?.connect(analyser);
    }
    analyser.getFloatTimeDomainData(samples);
    const peak = track ? Math.min(Math.max(...samples), 1) : 0;
    const percent = peak > 0 ? 100 * (1 + (20 * Math.log10(peak)) / rangeDb) : 0;
    level = Math.max(Math.round(percent), level - fall, 0);
    element.setAttribute("aria-valuenow", `${level}`);
    element.style.setProperty("--_level", `${level}%`);
  }, sampleMs);
  return element;
}
