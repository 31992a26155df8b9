/** Which sounds make the element say "You are muted". */

import assert from "node:assert/strict";
import { test } from "node:test";
import { frameMs, speechDetector } from "../src/ui/speech.js";

type Sound = (seconds: number) => number;

let seed = 1;
const noise = () => ((seed = (seed * 48_271) % 2_147_483_647) / 2_147_483_647 - 0.5) * 0.4;
const vowel = (hz: number) => (time: number) => (((time * hz) % 1) - 0.5) * 0.2;
/** Plays a sound for `length` seconds of each `period`. */
const bursts = (sound: Sound, length: number, period: number) => (time: number) =>
  time % period < length ? sound(time) : 0;
const talk = (hz: number) => bursts(vowel(hz), 0.2, 0.35);

const sounds: [string, Sound, boolean][] = [
  ["a low voice", talk(95), true],
  ["a high voice next to a fan", (time) => talk(260)(time) + noise() / 15, true],
  ["a distant voice", (time) => talk(150)(time) / 30, false],
  ["silence", () => 0, false],
  ["a fan", noise, false],
  ["a hum that starts", (time) => (time > 1 ? vowel(100)(time) : 0), false],
  ["a fit of coughing", bursts(noise, 0.3, 0.5), false],
  ["clearing the throat twice", bursts(bursts(vowel(120), 0.35, 0.5), 1, 10), false],
  ["typing", bursts(noise, 0.02, 0.13), false],
];

for (const [name, sound, expected] of sounds)
  test(`${name} ${expected ? "gets a" : "gets no"} reminder`, () => {
    for (const rate of [16_000, 48_000]) {
      const isSpeech = speechDetector(rate);
      const frame = (n: number) => new Float32Array(rate / 25).map((_, i) => sound((n * frameMs) / 1000 + i / rate));
      assert.equal(Array.from({ length: 80 }, (_, n) => isSpeech(frame(n))).includes(true), expected);
    }
  });
