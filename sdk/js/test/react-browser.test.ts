/** The screen of docs/apps/react.md, under Strict Mode in a browser, in calls with the element. */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { TestContext } from "node:test";
import type { Page } from "playwright-core";
import type { RingfleetCallElement } from "../src/ui.js";
import { press, reaches } from "./element-page.js";
import type { Probe } from "./element-page.js";
import { files, holds, newPage, open, site } from "./element-rig.js";
import { plays } from "./group-pages.js";
import { bundleSnippet, codeBelow, replaced } from "./manual.js";
import { until } from "./phone.js";

// The globals of a page.
declare const element: RingfleetCallElement;
declare const probe: Probe;

async function openScreen(t: TestContext, user: string, callee: string) {
  const [phone, main] = codeBelow("docs/apps/react.md", "A screen with sound");
  const start = replaced(main!, 'import { Phone } from "./Phone";', "")
    .replace('"alice"', `"${user}"`)
    .replace('"echo"', `"${callee}"`);
  files.set(`/${user}.js`, await bundleSnippet(replaced(phone!, "Call, Client }", "Call }") + start, "tsx"));
  files.set(`/${user}`, `<!doctype html><div id="root"></div><script type="module" src="${user}.js"></script>`);
  const page = await newPage(t);
  await page.goto(site + user);
  await page.getByRole("button", { name: `Call ${callee}` }).waitFor();
  return page;
}

const hears = (page: Page, count: number) =>
  until(async () => {
    const playing = (all: HTMLAudioElement[]) => all.filter((audio) => !audio.paused && audio.currentTime > 0).length;
    return (await page.locator("audio").evaluateAll(playing)) === count;
  }, `the page plays ${count} voices`);

const trackStates = (page: Page) =>
  page.evaluate(() => probe.tracks.map(({ kind, readyState, enabled }) => `${kind} ${readyState} ${enabled}`));

test("it opens one microphone and one connection, mutes, and frees the microphone at the end", async (t) => {
  const [alice, bob] = await Promise.all([openScreen(t, "alice", "bob"), open(t, "bob")]);
  await press(alice, "Call bob");
  await press(bob, "Accept");
  await reaches(bob, "connected");
  await hears(alice, 1);
  assert.equal(await alice.evaluate(() => probe.connections.length), 1);
  assert.deepEqual(await trackStates(alice), ["audio live true"]);

  await press(alice, "Mute");
  await holds(bob, () => !!element.client!.calls[0]!.members[0]!.muted);
  assert.deepEqual(await trackStates(alice), ["audio live false"]);

  await press(alice, "Hang up");
  await alice.getByText("Ended: HUNG_UP").waitFor();
  assert.deepEqual(await trackStates(alice), ["audio ended false"]);
});

test("it opens no device while a call rings, plays each member of a group, and goes on after a reload", async (t) => {
  const [carol, dave, erin] = await Promise.all([openScreen(t, "carol", "dave"), open(t, "dave"), open(t, "erin")]);
  await dave.evaluate(() => void element.dial("carol", { video: true }));
  await carol.getByRole("button", { name: "Answer dave with camera" }).waitFor();
  assert.deepEqual(await trackStates(carol), []);
  await press(carol, "Answer dave with camera");
  await plays(carol.locator("video"), 1);

  await dave.evaluate(() => void element.client!.calls[0]!.add("erin"));
  await press(erin, "Accept");
  await hears(carol, 2);

  await carol.reload();
  await plays(carol.locator("video"), 2);
  await press(carol, "Mute"); // the browser may wait for a click before it plays sound
  await hears(carol, 2);
  assert.deepEqual(await trackStates(carol), ["audio live false", "video live true"]);
});

test("it names a refused microphone, and still plays the other side", async (t) => {
  const [frank, grace] = await Promise.all([openScreen(t, "frank", "grace"), open(t, "grace")]);
  await frank.evaluate(() => (probe.errors.audio = "NotAllowedError"));
  await press(frank, "Call grace");
  await press(grace, "Accept");
  await frank.getByText("microphoneDenied").waitFor();
  await hears(frank, 1);
});
