/**
 * Measures how loud a sound is, from 0 to 1.
 *
 * @module
 */

import type { Report } from "./stats.js";

interface Entry {
  id: string;
  type: string;
  totalAudioEnergy?: number;
  totalSamplesDuration?: number;
}

/** Returns a function that gives the highest level among the entries of a type since its last call, if there is one. */
export function levelReader(type: "media-source" | "inbound-rtp") {
  let earlier: Entry[] = [];
  return (reports: Report[]): number | undefined => {
    const entries: Entry[] = [];
    for (const report of reports)
      report.forEach((entry) => (entry as Entry).type === type && entries.push(entry as Entry));
    const levels = entries.flatMap(({ id, totalAudioEnergy = NaN, totalSamplesDuration = NaN }) => {
      const before = earlier.find((entry) => entry.id === id);
      const energy = totalAudioEnergy - (before?.totalAudioEnergy ?? 0);
      const seconds = totalSamplesDuration - (before?.totalSamplesDuration ?? 0);
      return seconds > 0 && energy >= 0 ? Math.sqrt(energy / seconds) : [];
    });
    earlier = entries;
    return levels.length ? Math.max(...levels) : undefined;
  };
}

export interface Analyser {
  /** Returns about the peak of the last 2 s, or undefined while the browser suspends the analysis. */
  read(): number | undefined;
  close(): void;
}

/** The largest window of an AnalyserNode, in samples. It is 0.7 s long. */
const fftSize = 32_768;

/** Returns undefined on a platform without Web Audio. */
export function analyse(track: MediaStreamTrack): Analyser | undefined {
  if (typeof AudioContext === "undefined") return undefined;
  const stream = new MediaStream([track]);
  const context = new AudioContext({ latencyHint: "playback" });
  const source = context.createMediaStreamSource(stream);
  const analyser = new AnalyserNode(context, { fftSize });
  // Delayed copies bring all 2 s into the window, so that no short word is missed between two readings.
  for (let delayTime = 0; delayTime < 2; delayTime += fftSize / context.sampleRate)
    source.connect(new DelayNode(context, { delayTime, maxDelayTime: 2 })).connect(analyser);
  const samples = new Float32Array(fftSize);
  return {
    read() {
      if (context.state !== "running") return undefined;
      analyser.getFloatTimeDomainData(samples);
      return samples.reduce((peak, sample) => Math.max(peak, Math.abs(sample)), 0);
    },
    close() {
      source.disconnect();
      context.close().catch(() => undefined);
    },
  };
}
