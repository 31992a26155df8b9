/**
 * Warnings about real sound, which passes through PulseAudio and the browser's noise suppression. `make js-sound` runs
 * these tests. They need an idle machine, because a busy one really does break the sound up.
 */

import assert from "node:assert/strict";
import { after, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { inFirefox, launchBrowser } from "./browsers.js";
import { TestNode } from "./node.js";
import { pause, speech, startPulse } from "./pulse.js";
import { startTalk } from "./sound-rig.js";

const minutes = Number(process.env.MINUTES || 10);
/** Amplitudes of 16-bit samples: -61 and -84 dBFS. */
const [roomNoise, faintNoise] = [30, 2];

const pulse = await startPulse();
const [node, browser] = await Promise.all([TestNode.start("--log-level", "error"), launchBrowser()]);
after(() => Promise.all([browser.close(), node.kill(), pulse.stop()]));

const words = speech("Good morning. I am calling about the parcel that should have come on Monday. Can you find it?");
const conversation = [words, pause(1), words, pause(4), words, words, pause(20)].flat();

test("both users learn of the system's mute", async (t) => {
  pulse.play(pause(5), roomNoise);
  const { bothSee } = await startTalk(t, browser, node);
  await sleep(12_000);
  pulse.mute(true);
  t.after(() => pulse.mute(false));
  await bothSee(inFirefox ? "no-signal" : "system-muted"); // Firefox does not set track.muted
  pulse.mute(false);
  await bothSee(undefined);
});

for (const [name, samples, noise] of [
  ["a very quiet room", pause(5), faintNoise],
  ["a noise gate", words, 0],
] as const)
  test(`${name} is no fault of the microphone`, async (t) => {
    pulse.play(samples, noise);
    const { warnings } = await startTalk(t, browser, node);
    await sleep(6_000);
    pulse.play(pause(5), noise);
    await sleep(18_000);
    assert.deepEqual(await warnings(), []);
  });

test("the RTCP report about one gap gives no warning", async (t) => {
  pulse.play(words, roomNoise);
  const { gap, warnings } = await startTalk(t, browser, node);
  await sleep(5_000);
  await gap(700, "lost");
  await sleep(15_000);
  assert.ok(!(await warnings()).includes("outgoing-loss"));
});

test(`${minutes} min of speech and pauses give no warning, with or without a short gap each minute`, async (t) => {
  pulse.play(conversation, roomNoise);
  const [clean, gappy] = [await startTalk(t, browser, node), await startTalk(t, browser, node)];
  // A round takes 60.7 s, so the gaps fall on different phases of the polls and of the conversation.
  for (let minute = 0; minute < minutes; minute++) {
    await sleep(30_000);
    await gappy.gap(700, minute % 2 ? "late" : "lost");
    await sleep(30_000);
    for (const [name, { page, warnings }] of Object.entries({ clean, gappy })) {
      const troubles = await page.evaluate(() => window.troubles.join("\n"));
      const reasons = await warnings();
      assert.deepEqual(reasons, [], `the ${name} link has warned of ${reasons.join()}:\n${troubles}`);
    }
  }
  for (const { until } of [clean, gappy]) await until('caller.media === "connected"');
});

// The browser's buffer grows until it bridges regular stalls, so late packets end as a delay.
for (const [packets, gapMs, reason] of [
  ["lost", 300, "incoming-loss"],
  ["lost", 4_000, "incoming-loss"], // Chromium counts no lost packets for such a gap
  ["late", 1_500, "delay"],
] as const)
  test(`packets that are often ${packets} for ${gapMs} ms give a warning`, async (t) => {
    pulse.play(words, roomNoise);
    const { gap, warnings } = await startTalk(t, browser, node);
    for (let gaps = 0; !(await warnings()).includes(reason); gaps++) {
      assert.ok(gaps < 20, `there is no warning of ${reason}`);
      await gap(gapMs, packets);
      await sleep(1_000);
    }
  });
