/** ringfleet try, with a laptop, a phone and a stranger in one network. Run it with make server-test. */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Page } from "playwright-core";
import { addHost, openBrowser, run, seeEachOther, start } from "./internet.js";

["laptop", "phone", "stranger"].forEach((name, i) => addHost(name, `203.0.113.${10 + i}`));
const server = start("laptop", "ringfleet try");
const [link] = await server.prints(/https:\S+(?=#bob)/);

/** Opens a page, and goes on after the browser's warning. */
async function open(page: Page, url: string) {
  await assert.rejects(page.goto(url), /ERR_CERT_AUTHORITY_INVALID/);
  await page.locator("#details-button").click();
  await page.locator("#proceed-link").click();
}

test("a phone opens the link and takes a video call", async (t) => {
  const [alice, bob] = await Promise.all([openBrowser("laptop"), openBrowser("phone")]);
  for (const page of [alice, bob]) t.after(() => page.context().browser()!.close());
  await open(bob, `${link}#bob`);
  await open(alice, `${link}#alice`);
  await alice.getByRole("button", { name: /Call bob\s*online/ }).click();
  await bob.getByRole("button", { name: "Accept", exact: true }).click();
  await seeEachOther(alice, bob);
});

test("without the link there is no page and no connection", async (t) => {
  const page = await openBrowser("stranger");
  t.after(() => page.context().browser()!.close());
  await open(page, new URL(link).origin);
  await page.getByText("Open the whole link").waitFor();
  const connect = () =>
    new Promise((resolve) => {
      const socket = new WebSocket("/v1/connect");
      socket.onopen = socket.onerror = (event) => resolve(event.type);
    });
  assert.equal(await page.evaluate(connect), "error");
  await page.goto(link);
  assert.equal(await page.evaluate(connect), "open");
});

test("no other port is open, and a signal stops the server", async () => {
  const sockets = (await run("laptop", "ss -Hltunp")).split("\n").filter((line) => line.includes("ringfleet"));
  assert.equal(sockets.length, 1, sockets.join("\n"));
  assert.equal(await server.stop(), 0, server.output);
});
