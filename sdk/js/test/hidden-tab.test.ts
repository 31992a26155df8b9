/**
 * A tab stays hidden for ten minutes, with Chromium's own throttling, while its node restarts. Playwright's launcher turns
 * the throttling off and makes every page look visible, so the test starts Chromium itself.
 */

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import type { TestContext } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { chromium } from "playwright-core";
import { WebSocket } from "ws";
import { Client } from "../src/index.js";
import { localOnly, pathOf } from "./browsers.js";
import { startSite } from "./element-page.js";
import { freePort, TestNode } from "./node.js";
import { until } from "./phone.js";

// The globals of the page.
declare const ringfleet: { Client: typeof Client };
declare const tab: { clients: Client[]; ticks: number[]; logins: number[] };

const minute = 60_000;
/** The longest backoff is 10 s, and a hidden tab's timers are up to a second late. The rest is for a busy machine. */
const backWithinMs = 15_000;
/** Their deadlines differ, so each restart meets several of them at a bad time. */
const users = ["desk-1", "desk-2", "desk-3", "desk-4"];

async function ordinaryChromium(t: TestContext) {
  const [profile, port] = [mkdtempSync(join(tmpdir(), "ringfleet-hidden-")), await freePort()];
  const flags = ["--headless", "--no-sandbox", `--user-data-dir=${profile}`, `--remote-debugging-port=${port}`];
  const program = spawn(pathOf("chromium"), [...flags, ...localOnly, "about:blank"], { stdio: "ignore" });
  const exited = once(program, "exit");
  t.after(async () => {
    program.kill();
    await exited;
    rmSync(profile, { recursive: true, maxRetries: 10 });
  });
  const url = `http://127.0.0.1:${port}`;
  await until(() => fetch(`${url}/json/version`).then(Boolean, () => false));
  return (await chromium.connectOverCDP(url, { noDefaults: true })).contexts()[0]!;
}

test("a tab that is hidden for ten minutes rings soon after each restart", { timeout: 20 * minute }, async (t) => {
  const node = await TestNode.start("--log-level", "error");
  t.after(() => node.kill());
  const site = await startSite(
    new Map([["/plain", `<script src="node_modules/ringfleet/dist/ringfleet.js"></script>`]]),
  );
  const context = await ordinaryChromium(t);
  const page = await context.newPage();
  await page.goto(`${site}plain`);
  await page.evaluate(() => {
    Object.assign(window, { tab: { clients: [], ticks: [], logins: [] } });
    setInterval(() => tab.ticks.push(Date.now()), 1_000);
  });
  await (await context.newPage()).bringToFront();
  await until(() => page.evaluate(() => document.hidden));
  const hiddenAt = Date.now();
  for (const user of users) {
    await page.evaluate(
      async ({ url, user }) => {
        const client = new ringfleet.Client(url, { user });
        tab.clients.push(client);
        client.on("connection", (state) => state === "connected" && tab.logins.push(Date.now()));
        client.on("call", (call) => void call.hangUp("rang"));
        await client.login();
      },
      { url: node.url, user },
    );
    await sleep(7_000);
  }

  // The quiet time before each restart lets the clients' timers form a chain.
  for (const [at, outageMs] of [
    [5.5 * minute, 0],
    [7.5 * minute, 20_000],
    [10 * minute, 0],
  ] as const) {
    await sleep(Math.max(hiddenAt + at - Date.now(), 0));
    // The browser wakes throttled timers together. Half a minute later, some are overdue and must wait as long again.
    const lastTick = await page.evaluate(() => tab.ticks.at(-1)!);
    await sleep((lastTick + 95_000 - outageMs - Date.now()) % minute);
    await page.evaluate(() => (tab.logins = []));
    await node.kill();
    await sleep(outageMs);
    await node.restart();
    const readyAt = Date.now();
    await sleep(backWithinMs);

    const { ticks, logins } = await page.evaluate(() => ({ ticks: tab.ticks, logins: tab.logins }));
    const recent = ticks.filter((time) => time > Date.now() - minute / 2).length;
    assert.ok(recent <= 2, `the tab is not throttled: a timer of 1 s has fired ${recent} times in 30 s`);
    t.diagnostic(`${recent} of 30 ticks; logins after ${logins.map((time) => time - readyAt).join(", ")} ms`);
    assert.equal(logins.length, users.length, "all clients are back");

    const caller = new Client(node.url, { user: "patient", WebSocket });
    await caller.login();
    for (const user of users) assert.equal((await caller.call(user).ended).text, "rang");
    await caller.logout();
  }
});
