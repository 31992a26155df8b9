/** The sound of a tab that Chromium really captures. ui-sound.test.ts has the other cases, with a fake capture. */

import { test } from "node:test";
import type { RingfleetCallElement } from "../src/ui.js";
import { launchChromium } from "./browsers.js";
import { shows, startSite } from "./element-page.js";
import { TestNode } from "./node.js";
import { until } from "./phone.js";
import { seatPage, takeSeat } from "./screen/seat.js";

declare const element: RingfleetCallElement;

const pitches = { Ann: 400, Ben: 900, music: 2_000 };

test("the other user hears a shared tab, also during a mute", async (t) => {
  const files = new Map(Object.entries({ "/seat": seatPage, "/music": "<title>Music</title>" }));
  const [browser, node, site] = await Promise.all([
    launchChromium({ sharedTab: "Music" }),
    TestNode.start("--log-level", "error", "--grace", "5m", "--accept-window", "5m"),
    startSite(files),
  ]);
  t.after(() => Promise.all([browser.close(), node.kill()]));
  const context = await browser.newContext();
  context.setDefaultTimeout(60_000);
  const open = async (path: string) => {
    const page = await context.newPage();
    await page.goto(site + path);
    return page;
  };
  const [music, ben, ann] = [await open("music"), await open("seat"), await open("seat")];
  await music.evaluate((frequency) => {
    const audio = new AudioContext();
    const tone = new OscillatorNode(audio, { frequency });
    tone.connect(new GainNode(audio, { gain: 0.2 })).connect(audio.destination);
    tone.start();
  }, pitches.music);
  const options = (name: string) => ({ url: node.url, name, client: { user: name }, ownScreen: false, pitches });
  const listener = await ben.evaluateHandle(takeSeat, options("Ben"));
  await ann.evaluate(takeSeat, options("Ann"));
  await ann.evaluate(() => {
    element.mediaDevices!.getDisplayMedia = (wanted) =>
      navigator.mediaDevices.getDisplayMedia({ ...wanted, video: { width: 160, frameRate: 2 } });
    element.dial("Ben");
  });
  const benHears = (tones: string) =>
    until(async () => (await listener.evaluate((seat) => seat.look().hears.join())) === tones, `Ben hears ${tones}`);

  await until(() => listener.evaluate((seat) => seat.press("Accept")), "Ben accepts");
  await ann.getByRole("button", { name: "Share screen" }).click();
  await shows(ann, "Its sound is shared");
  await benHears("Ann,music");
  await ann.getByRole("button", { name: "Mute" }).click();
  await benHears("music");
});
