/** A silent microphone in a real browser. sound.test.ts has the tests that need a sound server or minutes. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { launchBrowser } from "./browsers.js";
import { TestNode } from "./node.js";
import { startTalk } from "./sound-rig.js";

test("both users learn of a microphone that delivers zeros or is muted by the system", async (t) => {
  const [node, browser] = await Promise.all([TestNode.start("--log-level", "error"), launchBrowser({ camera: true })]);
  t.after(() => Promise.all([browser.close(), node.kill()]));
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
