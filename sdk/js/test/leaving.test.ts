/** What the other side sees when a page navigates. The graces are so long that only a logout can end a call in time. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { after, before, test } from "node:test";
import type { TestContext } from "node:test";
import type { Browser } from "playwright-core";
import { launchBrowser } from "./browsers.js";
import { TestNode } from "./node.js";
import { logout, until } from "./phone.js";
import { talker } from "./talker.js";
import { signToken, tokenFlags } from "./tokens.js";

const sdk = readFileSync(new URL("../../dist/ringfleet.js", import.meta.url), "utf8");
let downloads = 0;
const server = createServer(({ url }, response) => {
  if (url === "/file") response.setHeader("Content-Disposition", "attachment").end(`${++downloads}`);
  else response.setHeader("Content-Type", "text/html").end(`<a href="/next"></a><script>${sdk}</script>`);
});

let browser: Browser;
let nodes: TestNode[];
let origin: string;
before(async () => {
  await once(server.listen(0, "127.0.0.1"), "listening");
  origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const flags = [...tokenFlags(), "--origins", origin, "--grace", "5m", "--call-grace", "5m", "--expire", "10m"];
  [browser, nodes] = await Promise.all([launchBrowser(), TestNode.cluster(2, ...flags, "--store", "off")]);
});
after(async () => {
  await Promise.all([browser.close(), ...nodes.map((node) => node.kill())]);
  server.close();
});

const login = (user: string) => talker(nodes[0]!, user, { token: signToken(user, 600), device: "tab" });

let users = 0;

/** Calls from a page to a client in this process. */
async function ring(t: TestContext, answered: boolean) {
  const user = `alice-${++users}`;
  const [page, bob] = await Promise.all([browser.newPage(), login(`bob-${users}`)]);
  t.after(() => Promise.all([page.close(), logout(bob)]));
  await page.goto(origin, { timeout: 120_000 });
  await page.evaluate(`{
    const WebSocket = function (url, protocol) { return window.socket = new window.WebSocket(url, protocol); };
    window.client = new ringfleet.Client("${nodes[0]!.url}", { token: "${signToken(user, 600)}", device: "tab", WebSocket });
    client.login().then(() => void (window.call = client.call("${bob.client.user}")));
  }`);
  const call = await bob.next();
  if (answered) await call.accept();
  await until(() => page.evaluate(`call.state === "${answered ? "active" : "ringing"}"`));
  return {
    user,
    page,
    call,
    bob,
    async endsByLogout() {
      await until(() => !!call.end, "the other side's call ends");
      assert.equal(answered ? call.end!.reason : call.outcome!.reason, answered ? "LOGGED_OUT" : "CALLER_LOGGED_OUT");
    },
  };
}

/** A script that leaves the page without a connection. It returns the beacon instead of sending it. */
const takeBeacon = `new Promise((resolve) => {
  navigator.sendBeacon = (_, body) => resolve(body);
  socket.close();
  dispatchEvent(new Event("pagehide"));
})`;

async function post({ port }: TestNode, body: string) {
  assert.equal((await fetch(`http://127.0.0.1:${port}/v1/connect?logout`, { method: "POST", body })).status, 204);
}

for (const answered of [false, true]) {
  const what = answered ? "an active call" : "a ringing call";
  for (const [name, script] of Object.entries({
    "a reload": "location.reload()",
    "a link": "document.links[0].click()",
  }))
    test(`${name} ends ${what} at once`, async (t) => {
      const { page, endsByLogout } = await ring(t, answered);
      await Promise.all([
        page.waitForEvent("load", { timeout: 120_000 }),
        page.evaluate(`void setTimeout(() => ${script})`),
      ]);
      await endsByLogout();
    });

  test(`a beacon that reaches another node ends ${what}`, async (t) => {
    const { page, endsByLogout } = await ring(t, answered);
    await post(nodes[1]!, await page.evaluate(takeBeacon));
    await endsByLogout();
  });
}

test("a late beacon leaves the device's next session alone", async (t) => {
  const { user, page, bob } = await ring(t, false);
  const beacon = await page.evaluate<string>(takeBeacon);
  const next = await login(user);
  t.after(() => logout(next));
  const call = next.client.call(bob.client.user);
  const incoming = await bob.next();
  await incoming.accept();
  for (const node of nodes) await post(node, beacon);
  assert.deepEqual(await Promise.all([call.send("to bob"), incoming.send("to alice")]), [true, true]);
  assert.ok(!next.received.some(({ ending }) => ending));
});

test("a download does not end a call", async (t) => {
  const { page, call } = await ring(t, true);
  await page.evaluate(`void setTimeout(() => (location = "/file"))`);
  await until(() => downloads > 0);
  assert.equal(await call.send("still there?"), true);
});
