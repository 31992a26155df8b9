/** A silent microphone in a real browser. sound.test.ts has the tests that need real sound or minutes. */

import assert from "node:assert/strict";
import { after, test } from "node:test";
import { inFirefox, launchBrowser } from "./browsers.js";
import { TestNode } from "./node.js";
import { startPulse } from "./pulse.js";
import { startTalk } from "./sound-rig.js";

const pulse = inFirefox ? await startPulse() : undefined; // Firefox runs no AudioContext without a speaker
const [node, browser] = await Promise.all([TestNode.start("--log-level", "error"), launchBrowser({ camera: true })]);
after(() => Promise.all([browser.close(), node.kill(), pulse?.stop()]));

test("both users learn of a microphone that delivers zeros or is muted by the system", async (t) => {
  const { page, bothSee } = await startTalk(t, browser, node, { tone: 0 });
  await bothSee("no-signal");
  assert.deepEqual(await page.evaluate("[caller.microphone, caller.qualityReason]"), ["ok", "microphone"]);

  await page.evaluate("volume.value = 0.00001"); // zero in the statistics, like a very quiet room
  await bothSee(undefined);

  await page.evaluate('void Object.defineProperty(microphone, "muted", { value: true })');
  await bothSee("system-muted");
  await page.evaluate("caller.mute(true)");
  await bothSee(undefined);
});
