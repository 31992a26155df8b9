/** A group call between three pages of docs/apps/web-element.md, in Chromium. */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Page } from "playwright-core";
import type { RingfleetCallElement } from "../src/ui.js";
import { launchChromium } from "./browsers.js";
import { inspect, installProbe, part, phoneSize, press, reaches, shows, startSite } from "./element-page.js";
import type { Probe } from "./element-page.js";
import { failOver, plays } from "./group-pages.js";
import { TestNode } from "./node.js";
import { until } from "./phone.js";
import { talker } from "./talker.js";

// The globals of a page.
declare const element: RingfleetCallElement;
declare const probe: Probe;

const connections = (page: Page) => page.evaluate(() => probe.connections.map((c) => c.connectionState).join());

const tile = (page: Page, name: string) => page.getByRole("group", { name, exact: true });

async function add(page: Page, user: string) {
  await press(page, "Add somebody");
  await page.keyboard.type(`${user}\n`);
}

test("three pages see each other, and go on after a killed node, a reload and the caller's hang-up", async (t) => {
  const [browser, nodes, site] = await Promise.all([
    launchChromium({ camera: true }),
    TestNode.cluster(3),
    startSite(new Map()),
  ]);
  t.after(() => Promise.all([browser.close(), ...nodes.map((node) => node.kill())]));
  const errors: string[] = [];
  const open = async (user: string, node: number) => {
    const page = await browser.newPage({ viewport: phoneSize, reducedMotion: "reduce" });
    page.setDefaultTimeout(60_000);
    page.on("pageerror", (error) => errors.push(String(error)));
    const url = await failOver(nodes[node]!, nodes[0]!);
    await page.addInitScript(installProbe, { node: url, width: process.env.SHOTS ? 320 : 160 });
    await page.goto(`${site}#${user}`);
    await until(() => page.evaluate(() => element.client!.connection === "connected"));
    return page;
  };
  const pages = await Promise.all([open("alice", 0), open("bob", 1), open("carol", 2)]);
  const [alice, bob, carol] = pages;
  const allSee = () => Promise.all(pages.map((page) => plays(part(page, "remote-video"), 2)));

  await alice.evaluate(() => void element.dial("bob", { video: true }));
  await press(bob, "Accept");
  await reaches(alice, "connected");
  await add(alice, "bob");
  await shows(alice, "bob is already in the call");
  await add(alice, "carol");
  await inspect(carol, "incoming", "bob is in the call", "group-incoming");
  await press(bob, "Add somebody");
  await inspect(bob, "connected", "Ringing…", "group-adding");
  await bob.keyboard.press("Escape");
  assert.equal(await connections(bob), "connected", "a ringing member gets no connection");
  await press(carol, "Accept");
  await allSee();
  assert.equal(await connections(bob), "connected,connected", "the first connection stays");

  // A hold and a mute concern only one member.
  await press(carol, "Hold");
  await press(bob, "Mute");
  await tile(alice, "carol").getByText("On hold").waitFor();
  await tile(alice, "bob").getByText("Muted").waitFor();
  const sending = () => probe.connections.map((c) => c.getSenders()[0]!.getParameters().encodings[0]!.active).join();
  await until(async () => (await alice.evaluate(sending)) === "true,false");
  await press(carol, "Resume");

  // The app's picker chooses dave, who first declines, and then sends an offer that no browser accepts.
  const dave = await talker(nodes[0]!, "dave", { groups: true });
  t.after(() => dave.client.logout());
  await alice.evaluate(() => void (element.pickUser = () => Promise.resolve("dave")));
  await press(alice, "Add somebody");
  await (await dave.next()).hangUp();
  await shows(alice, "dave declined.");
  await press(alice, "Add somebody");
  const broken = await dave.next();
  await broken.accept();
  await broken.send('{"webrtc":"offer","sdp":"nonsense"}');
  await inspect(alice, "connected", "could not be set up", "group");
  await broken.hangUp();
  await dave.client.logout();
  // A text that bob sent to dave, too, would not be delivered to everybody.
  await until(() => bob.evaluate(() => element.call!.members.some((m) => m.user === "dave" && m.state === "left")));

  await nodes[1]!.kill();
  assert.equal(await bob.evaluate(() => element.call!.send("back")), true);
  await allSee();
  await carol.reload();
  await plays(part(carol, "remote-video"), 2);
  await allSee();

  await press(alice, "Hang up");
  await until(async () => (await connections(bob)) === "closed,closed,closed,connected");
  for (const page of [bob, carol]) await plays(part(page, "remote-video"), 1);
  assert.equal(await part(bob, "name").textContent(), "carol");
  await bob.evaluate(() => (element.endedMs = Infinity));
  await press(carol, "Hang up");
  await shows(bob, "carol hung up");
  for (const page of pages) assert.ok(await page.evaluate(() => probe.tracks.every((k) => k.readyState === "ended")));
  assert.deepEqual(errors, []);
});
