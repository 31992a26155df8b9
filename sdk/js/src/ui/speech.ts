/**
 * Tells speech from other sounds. Speech has a pitch, is louder than the room, and comes in several syllables.
 *
 * @module
 */

/** The time between two frames. A frame should have about 40 ms of sound. */
export const frameMs = 50;

const windowFrames = 2_500 / frameMs;
const minVoicedFrames = 600 / frameMs;
const minSyllables = 3;
/** A quieter voice, in decibels of the full scale, is probably somebody else's. */
const minLevelDb = -45;
const aboveRoomDb = 10;
const [minPitchHz, maxPitchHz] = [70, 400];
/** How similar a sound with a pitch is to itself one period later, from 0 to 1. */
const minCorrelation = 0.6;
/** The pitch is searched at about this sample rate, to save processor time. */
const searchRate = 8_000;

function correlation(samples: Float32Array, lag: number) {
  let sum = 0;
  for (let i = lag; i < samples.length; i++) sum += samples[i]! * samples[i - lag]!;
  return sum / (samples.length - lag);
}

function hasPitch(frame: Float32Array, sampleRate: number) {
  const step = Math.ceil(sampleRate / searchRate);
  const rate = sampleRate / step;
  const samples = new Float32Array(Math.ceil(frame.length / step));
  frame.forEach((sample, i) => (samples[Math.floor(i / step)]! += sample));
  const power = correlation(samples, 0);
  // A rumble resembles itself at every short lag, so a peak is valid only after a trough.
  let hadTrough = false;
  for (let lag = 1; lag <= rate / minPitchHz; lag++) {
    const similarity = correlation(samples, lag) / power;
    hadTrough ||= similarity < 0;
    if (hadTrough && lag >= rate / maxPitchHz && similarity > minCorrelation) return true;
  }
  return false;
}

/** Returns a function that takes each frame, and returns whether the last seconds had speech. It keeps no sound. */
export function speechDetector(sampleRate: number): (frame: Float32Array) => boolean {
  const recent: { levelDb: number; pitched: boolean }[] = [];
  return (frame) => {
    const levelDb = 10 * Math.log10(correlation(frame, 0));
    recent.push({ levelDb, pitched: levelDb > minLevelDb && hasPitch(frame, sampleRate) });
    if (recent.length > windowFrames) recent.shift();
    const roomDb = Math.min(...recent.map((each) => each.levelDb));
    const voiced = recent.map((each) => each.pitched && each.levelDb > roomDb + aboveRoomDb);
    const syllables = voiced.filter((isVoiced, i) => isVoiced && voiced[i + 1] && !voiced[i - 1]);
    return syllables.length >= minSyllables && voiced.filter(Boolean).length >= minVoicedFrames;
  };
}
