/**
 * Chromium calls Firefox through HAProxy, with the code of docs/apps/video.md. With FULL=1 the balancer is away for
 * three minutes. Otherwise the nodes have a short grace, and the outage is only longer than all of its timers.
 */

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import type { TestContext } from "node:test";
import { transform } from "esbuild";
import type { Browser, Page } from "playwright-core";
import type { Call, Client } from "../src/index.js";
import { launchChromium, launchFirefox } from "./browsers.js";
import { codeBelow } from "./manual.js";
import { freePort, TestNode } from "./node.js";
import { until } from "./phone.js";

// The globals of a page.
declare const client: Client;
declare const call: Call;
declare const connections: RTCPeerConnection[];
declare const app: { talk(call: Call): Promise<void> };
declare const answeredAt: number;

const [outageMs, grace] = process.env.FULL ? [180_000, "1m"] : [30_000, "10s"];

/** Starts two nodes, of which the first has the API. */
async function startNodes(t: TestContext, folder: string) {
  const [gossip, api, keys] = [`127.0.0.1:${await freePort()}`, `127.0.0.1:${await freePort()}`, join(folder, "keys")];
  writeFileSync(keys, randomBytes(32).toString("base64"), { mode: 0o600 });
  const flags = [
    "--call-grace",
    grace,
    "--ticket-keys-file",
    keys,
    "--store",
    join(folder, "store.db"),
    "--history-retention",
    "24h",
  ];
  const first = await TestNode.start("--name", "a", "--gossip-address", gossip, "--api-address", api, ...flags);
  t.after(() => first.kill());
  const second = await TestNode.start(
    "--name",
    "b",
    "--gossip-address",
    `127.0.0.1:${await freePort()}`,
    "--join",
    gossip,
    ...flags,
  );
  t.after(() => second.kill());
  return { nodes: [first, second], api };
}

/** Starts HAProxy, and returns the function that kills it. */
async function startBalancer(t: TestContext, folder: string, port: number, nodes: TestNode[]) {
  const file = join(folder, "haproxy.cfg");
  const timeouts = ["connect", "client", "server"].map((kind) => `timeout ${kind} 2m`);
  const servers = nodes.map((node) => `server n${node.port} 127.0.0.1:${node.port}`);
  const lines = [
    "global",
    "maxconn 100",
    "listen calls",
    "mode http",
    `bind 127.0.0.1:${port}`,
    ...timeouts,
    ...servers,
  ];
  writeFileSync(file, `${lines.join("\n")}\n`);
  const haproxy = spawn("/usr/sbin/haproxy", ["-db", "-f", file], { stdio: "inherit" });
  const kill = () => haproxy.kill("SIGKILL");
  t.after(kill);
  await until(() =>
    fetch(`http://127.0.0.1:${port}/`).then(
      () => true,
      () => false,
    ),
  );
  return kill;
}

/** Serves a page that logs in as the user in its path, and answers each call. */
async function startSite(t: TestContext, port: number) {
  const [snippet] = codeBelow("docs/apps/video.md", "Reloads and other devices");
  const { code } = await transform(snippet!, { loader: "ts", format: "iife", globalName: "app" });
  const bundles = ["ringfleet", "webrtc"].map((name) =>
    readFileSync(new URL(`../../dist/${name}.js`, import.meta.url)),
  );
  const page = `<meta charset="utf-8"><video autoplay muted></video><script>
    ${bundles.join("\n")}
    var require = () => ringfleetWebRTC, connections = [], call, answeredAt;
    RTCPeerConnection = class extends RTCPeerConnection { constructor() { super(); connections.push(this); } };
    ${code}
    var client = new ringfleet.Client("ws://127.0.0.1:${port}", { user: location.pathname.slice(1), joinable: true });
    client.on("change", () => (call = client.calls[0] ?? call));
    client.on("call", (call) => { app.talk(call); call.accept().then(() => (answeredAt = Date.now())); });
    app.followReloads(client);
    client.login();
  </script>`;
  const site = createServer((_, response) => response.setHeader("Content-Type", "text/html").end(page));
  await once(site.listen(0, "127.0.0.1"), "listening");
  t.after(() => site.close());
  return `http://127.0.0.1:${(site.address() as AddressInfo).port}/`;
}

const waitFor = (page: Page, condition: () => unknown) =>
  page.waitForFunction(condition, undefined, { polling: 100, timeout: 90_000 });

async function open(browser: Browser, url: string) {
  const page = await browser.newPage({ viewport: { width: 320, height: 240 } });
  await page.goto(url);
  await waitFor(page, () => client.connection === "connected");
  return page;
}

/** Waits until the newest connection of each page has decoded new frames. */
async function decode(...pages: Page[]) {
  for (const page of pages) {
    const frames = () =>
      page.evaluate(async () => {
        let count = 0;
        (await connections.at(-1)!.getStats()).forEach((s: RTCInboundRtpStreamStats) => {
          if (s.type === "inbound-rtp") count += s.framesDecoded ?? 0;
        });
        return count;
      });
    await waitFor(page, () => client.calls[0]?.media === "connected");
    const before = await frames();
    await until(async () => (await frames()) > before + 1, "new frames are decoded");
  }
}

async function history(api: string) {
  const response = await fetch(`http://${api}/ringfleet.api.v1.HistoryService/ListHistory`, {
    method: "POST",
    headers: { "Content-Type": "application/json" },
    body: '{"user":"alice"}',
  });
  const { records = [] } = (await response.json()) as {
    records?: { call?: { talkMs: number; media: string; estimated?: boolean } }[];
  };
  return records.map((record) => record.call);
}

test("a video call outlasts its balancer, reloads and a move, and has one record", async (t) => {
  const [folder, port] = [mkdtempSync(join(tmpdir(), "ringfleet-long-")), await freePort()];
  const { nodes, api } = await startNodes(t, folder);
  const [killBalancer, site] = [await startBalancer(t, folder, port, nodes), await startSite(t, port)];
  const [chromium, firefox] = await Promise.all([launchChromium({ camera: true }), launchFirefox({ camera: true })]);
  t.after(() => Promise.all([chromium.close(), firefox.close()]));
  t.after(() => rmSync(folder, { recursive: true }));
  const [alice, bob] = await Promise.all([open(chromium, `${site}alice`), open(firefox, `${site}bob`)]);
  await alice.evaluate(() => app.talk(client.call("bob", { video: true })));
  await decode(alice, bob);
  const [id, began] = await bob.evaluate(() => [call.id, answeredAt] as const);

  killBalancer();
  for (const end = Date.now() + outageMs; Date.now() < end;) await decode(alice, bob);
  for (const page of [alice, bob]) assert.equal(await page.evaluate(() => client.connection), "reconnecting");
  await startBalancer(t, folder, port, nodes);
  for (const page of [alice, bob]) await page.evaluate(() => client.reconnect());
  assert.equal(await alice.evaluate(() => call.send("back")), true);

  await bob.reload();
  await decode(bob, alice);

  await alice.evaluate(() => call.hold(true));
  await alice.goto(`${site}alice?another-page`);
  await waitFor(alice, () => client.calls[0]?.media === "connected" && call.held);
  await waitFor(alice, () =>
    connections[0]!.getSenders().every((sender) => !sender.getParameters().encodings[0]!.active),
  );
  await alice.evaluate(() => call.hold(false));
  await decode(alice, bob);

  const tablet = await open(chromium, `${site}alice`);
  await tablet.evaluate(async () => app.talk(await client.join((await client.ongoingCalls())[0]!.id)));
  await decode(tablet, bob);
  assert.equal(await alice.evaluate(async () => (await call.ended).moved), true);
  assert.equal(await tablet.evaluate(() => call.id), id);

  const hungUp = await tablet.evaluate(() => {
    void call.hangUp("bye");
    return Date.now();
  });
  assert.equal(await bob.evaluate(async () => (await call.ended).text), "bye");
  await until(async () => !!(await history(api))[0], "the history has the call");
  const [record, ...others] = await history(api);
  t.diagnostic(`talked for ${hungUp - began} ms; the record is ${JSON.stringify(record)}`);
  assert.deepEqual([record!.media, others], ["connected", []]);
  assert.ok(Math.abs(record!.talkMs - (hungUp - began)) <= (record!.estimated ? 27_000 : 2_000));
});
