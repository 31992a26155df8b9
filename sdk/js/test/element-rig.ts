/** A browser, a node and a site for the tests of <ringfleet-call>. Importing this module starts them before the tests. */

import assert from "node:assert/strict";
import { after, before } from "node:test";
import type { TestContext } from "node:test";
import type { Browser, Page } from "playwright-core";
import { WebSocket } from "ws";
import { Client } from "../src/index.js";
import type { ClientOptions } from "../src/index.js";
import type { RingfleetCallElement } from "../src/ui.js";
import { launchBrowser } from "./browsers.js";
import { installProbe, part, phoneSize, startSite } from "./element-page.js";
import type { Probe } from "./element-page.js";
import { freePort, TestNode } from "./node.js";
import { until } from "./phone.js";

// The globals of a page.
declare const element: RingfleetCallElement;
declare const probe: Probe;
declare const ringfleet: { Client: typeof Client };

/** Calls ring for longer than a slow machine needs to inspect them. */
export const patient = { expireMs: 300_000, noResponseMs: 300_000 };
const patientNode = ["--grace", "5m", "--accept-window", "5m"];

export const files = new Map<string, string>();
let browser: Browser;
export let node: TestNode;
export let site: string;
export let api: string;
const ownNodes = new Map<TestContext, TestNode>();
before(async () => {
  api = `127.0.0.1:${await freePort()}`;
  [browser, node, site] = await Promise.all([
    launchBrowser({ camera: true, autoplay: false }),
    TestNode.start(...patientNode, "--api-address", api),
    startSite(files),
  ]);
});
after(() => Promise.all([browser.close(), ...[node, ...ownNodes.values()].map((each) => each.kill())]));

const nodeOf = (t: TestContext) => ownNodes.get(t) ?? node;

/** Gives the pages and the callers of a test a node with further settings. */
export async function useNode(t: TestContext, ...flags: string[]) {
  const own = await TestNode.start(...patientNode, ...flags);
  ownNodes.set(t, own);
}

/** An unexpected error in the console fails the test. That includes violations of the policy and React's warnings. */
export async function newPage(t: TestContext, expected?: RegExp) {
  const page = await browser.newPage({ viewport: phoneSize, reducedMotion: "reduce" });
  page.setDefaultTimeout(60_000);
  const errors: string[] = [];
  page.on("pageerror", (error) => errors.push(String(error)));
  page.on("console", (message) => message.type() === "error" && errors.push(message.text()));
  t.after(async () => {
    await page.close();
    assert.deepEqual(
      errors.filter((error) => !expected?.test(error)),
      [],
    );
  });
  await page.addInitScript(installProbe, { node: nodeOf(t).url, width: process.env.SHOTS ? 640 : 160 });
  return page;
}

export const holds = (page: Page, condition: () => boolean) => until(() => page.evaluate(condition), String(condition));

/** Opens the manual's page. With options, another client replaces the page's client. */
export async function open(t: TestContext, user: string, options?: ClientOptions) {
  const page = await newPage(t);
  await page.goto(`${site}#${user}${options ? "-unused" : ""}`);
  await page.evaluate(
    async (own) => {
      element.endedMs = Infinity;
      if (own) await (element.client = new ringfleet.Client("ws://localhost:8080", own)).login();
    },
    options && { user, ...options },
  );
  await page.evaluate((limits) => {
    const dial = element.dial.bind(element);
    element.dial = (peer, options) => dial(peer, { ...limits, ...options });
  }, patient);
  await holds(page, () => element.client!.connection === "connected");
  return page;
}

/** A user without a browser and without media. */
export async function caller(t: TestContext, user: string, name?: string, options?: ClientOptions) {
  const client = new Client(nodeOf(t).url, { user, name, WebSocket, joinable: true, ...options });
  t.after(() => client.logout());
  await client.login();
  return client;
}

export const dial = (page: Page, user: string, video = true) =>
  page.evaluate(([u, video]) => void element.dial(u, { video }), [user, video] as const);

/** Waits until the open devices are these. */
export async function uses(page: Page, wanted: string) {
  const list = () =>
    probe.tracks
      .filter((t) => t.readyState === "live")
      .map((t) => (t.enabled ? t.kind : "muted"))
      .join(" ");
  await until(async () => (await page.evaluate(list)) === wanted, `the open devices are "${wanted}"`);
}

export const plays = (page: Page, name = "remote-video") =>
  part(page, name)
    .filter({ visible: true })
    .evaluate((video: HTMLVideoElement) => new Promise((resolve) => video.requestVideoFrameCallback(resolve)));
