/** The browser's back/forward cache, which keeps a page that was left with all its state. */

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import type { Browser, Page } from "playwright-core";
import type { IncomingInvitation } from "../src/index.js";
import { launchChromium } from "./browsers.js";
import { Front } from "./front.js";
import { TestNode } from "./node.js";
import { logout, phone, until } from "./phone.js";

let browser: Browser;
let front: Front;
let node: TestNode;
before(async () => {
  [browser, front] = await Promise.all([launchChromium({ backForwardCache: true }), Front.start()]);
  node = await TestNode.start("--login-rate-per-user", "0", "--grace", "5m", "--expire", "10m");
});
after(async () => {
  await Promise.all([browser.close(), node.kill()]);
  front.close();
});

/**
 * Evaluates an expression in the tab's current page. Playwright's own method does not follow a page out of the cache.
 */
const evaluator = async (tab: Page) => {
  const devtools = await tab.context().newCDPSession(tab);
  return async (expression: string): Promise<unknown> => {
    const options = { expression, awaitPromise: true, returnByValue: true };
    const { result, exceptionDetails } = await devtools.send("Runtime.evaluate", options);
    if (exceptionDetails) throw new Error(`${expression}: ${result.description}`);
    return result.value as unknown;
  };
};

test("leaving a page logs out, and coming back logs in", { timeout: 300_000 }, async () => {
  const bob = phone(node, "bob");
  const rings: IncomingInvitation[] = [];
  bob.client.on("invitation", (call) => rings.push(call));
  await bob.client.login();

  const tab = await browser.newPage();
  const url = JSON.stringify(`${front.url}/v1/connect?${node.port}.alice`);
  const logIn = `(window.alice = new Phone(${url}, { user: "alice" })).login()`;
  await tab.goto(front.url, { timeout: 120_000 });
  const run = await evaluator(tab);
  assert.equal(await run(logIn), "");
  await run(`window.first = true; alice.invite("bob"); alice.is("ringing")`);

  await tab.goto(`${front.url}/?second`, { timeout: 120_000 });
  await until(() => rings[0]?.outcome !== undefined);
  const loggedOut = { outcome: "canceled", reason: "CALLER_LOGGED_OUT" };
  assert.deepEqual(rings[0]!.outcome, loggedOut);
  assert.equal(await run(logIn), "");

  await run("history.back()");
  await until(async () => (await run("location.search").catch(() => "?")) === "");
  assert.equal(await run("window.first"), true, "the page comes from the cache");
  assert.deepEqual(await run("alice.endings()"), [loggedOut]);
  await run(`alice.connection("connected")`);
  const call = bob.client.invite("alice");
  await run(`alice.is("ringing").then(() => alice.do("accept", "back"))`);
  assert.deepEqual(await call.ended, { outcome: "accepted", response: "back" });
  await logout(bob);
});
