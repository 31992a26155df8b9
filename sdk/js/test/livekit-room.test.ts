/**
 * A group call between three pages of Chromium through a real LiveKit server, with the code of
 * docs/operators/livekit.md.
 */

import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { createHmac, randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import type { TestContext } from "node:test";
import { fileURLToPath } from "node:url";
import { DisconnectReason } from "livekit-client";
import type { Room } from "livekit-client";
import type { Page } from "playwright-core";
import type { Call, CallRoom, Client } from "../src/index.js";
import { launchChromium } from "./browsers.js";
import { failOver, plays } from "./group-pages.js";
import { bundleSnippet, codeBelow, replaced } from "./manual.js";
import { freePort, TestNode } from "./node.js";
import { until } from "./phone.js";

// The globals of a page.
declare const client: Client;
declare const call: Call;
declare const room: Room;
declare const newRoom: () => Room;
declare const take: (call: Call) => void;

const secret = randomBytes(32).toString("hex");
const script = fileURLToPath(new URL("../../../../scripts/livekit-server", import.meta.url));
const binary = execFileSync(script, { encoding: "utf8", stdio: ["ignore", "pipe", "inherit"] }).trim();

async function startLiveKit(t: TestContext, port: number, webhook: TestNode) {
  const config = {
    port,
    bind_addresses: ["127.0.0.1"],
    rtc: {
      udp_port: await freePort(),
      tcp_port: 0,
      node_ip: "127.0.0.1",
      use_external_ip: false,
      enable_loopback_candidate: true,
      ips: { includes: ["127.0.0.1/32"] },
      stun_servers: [`127.0.0.1:${await freePort()}`], // without one, clients would get public servers
    },
    room: { auto_create: false },
    keys: { test: secret },
    webhook: { api_key: "test", urls: [`http://127.0.0.1:${webhook.port}/v1/livekit`] },
    logging: { level: "error" },
  };
  const server = spawn(binary, [], { env: { LIVEKIT_CONFIG: JSON.stringify(config) }, stdio: "inherit" });
  t.after(() => server.kill("SIGKILL"));
}

/** Starts three nodes, of which the first has the API. */
async function startNodes(t: TestContext, liveKit: number, api: string) {
  const folder = mkdtempSync(join(tmpdir(), "ringfleet-livekit-"));
  t.after(() => rmSync(folder, { recursive: true }));
  const file = join(folder, "secret");
  writeFileSync(file, secret, { mode: 0o600 });
  const flags = [`--livekit-url=ws://127.0.0.1:${liveKit}`, "--livekit-key=test", `--livekit-secret-file=${file}`];
  const nodes = await TestNode.clusterOf([[...flags, "--api-address", api], flags, flags]);
  t.after(() => Promise.all(nodes.map((node) => node.kill())));
  return nodes;
}

/** Serves a page that logs in as the user in its path, and answers each call. */
async function startSite(t: TestContext) {
  const small = "new Room({ videoCaptureDefaults: { resolution: { width: 160, height: 120 } } })";
  const code = await bundleSnippet(`
    ${replaced(codeBelow("docs/operators/livekit.md", "In a browser")[0]!, "new Room()", small)}
    import { Client } from "ringfleet";
    const client = new Client(location.hash.slice(1), { user: location.pathname.slice(1), groups: true });
    const take = (call) => Object.assign(window, { call, room: talk(call) });
    client.on("call", (call) => (take(call), call.accept()));
    client.on("rejoined", take);
    Object.assign(window, { client, take, newRoom: () => new Room() });
    client.login();`);
  const site = createServer(({ url }, response) => {
    if (url === "/app.js") response.setHeader("Content-Type", "text/javascript").end(code);
    else response.setHeader("Content-Type", "text/html").end('<body><script type="module" src="/app.js"></script>');
  }).unref();
  await once(site.listen(0, "127.0.0.1"), "listening");
  t.after(() => site.close());
  return `http://127.0.0.1:${(site.address() as AddressInfo).port}/`;
}

/** Enters a room as a modified app would, and stays until it is evicted. The time begins before the connection. */
const intrude = (page: Page, grant: CallRoom) =>
  page.evaluate(async ({ url, token }) => {
    const [own, began] = [newRoom(), performance.now()];
    let tracks = 0;
    own.on("trackSubscribed", () => tracks++);
    const evicted = new Promise((resolve) => own.once("disconnected", resolve));
    own.connect(url, token).catch(() => undefined); // the eviction may come before this resolves
    return { reason: await evicted, tracks, ms: Math.round(performance.now() - began) };
  }, grant);

/** Starts the nodes, the site and the browser. `open` logs a user in at a node. */
async function startAll(t: TestContext) {
  const [port, api] = [await freePort(), `127.0.0.1:${await freePort()}`];
  const [nodes, site, browser] = await Promise.all([
    startNodes(t, port, api),
    startSite(t),
    launchChromium({ camera: true }),
  ]);
  t.after(() => browser.close());
  const open = async (user: string, node: number) => {
    const page = await browser.newPage({ viewport: { width: 480, height: 320 } });
    await page.goto(`${site}${user}#${await failOver(nodes[node]!, nodes[0]!)}`);
    await until(() => page.evaluate(() => client.connection === "connected"));
    return page;
  };
  return { port, api, nodes, open };
}

/** Waits until each page plays the videos of all the others. */
async function see(...pages: Page[]) {
  for (const page of pages) await plays(page.locator("video"), pages.length - 1);
}

test("a group talks through LiveKit despite faults, and a removed user stays out", { timeout: 300_000 }, async (t) => {
  const { port, api, nodes, open } = await startAll(t);
  const [alice, bob, carol] = await Promise.all([open("alice", 0), open("bob", 1), open("carol", 2)]);

  // LiveKit is down until after the answer.
  await alice.evaluate(() => take(client.call("bob", { video: true })));
  await until(() => alice.evaluate(() => !!call.room));
  await startLiveKit(t, port, nodes[0]!);
  await see(alice, bob);
  await alice.evaluate(() => call.add("carol"));
  await see(alice, bob, carol);
  await until(() => carol.evaluate(() => call.media === "connected"));

  await carol.evaluate(() => call.hold(true));
  await Promise.all([see(alice, bob), see(carol)]);
  await carol.evaluate(() => call.hold(false));
  await see(alice, bob, carol);

  await nodes[1]!.kill();
  assert.equal(await bob.evaluate(() => call.send("back")), true);
  await carol.reload();
  await see(carol, alice, bob);
  await alice.evaluate(() => call.hangUp());
  await see(bob, carol);
  await until(() => alice.evaluate(() => room.state === "disconnected"));

  await bob.evaluate(() => call.add("alice"));
  await see(alice, bob, carol);
  const [grant, callId] = await alice.evaluate(() => [call.room!, call.groupId] as const);
  const response = await fetch(`http://${api}/ringfleet.api.v1.MemberService/RemoveMember`, {
    method: "POST",
    headers: { "Content-Type": "application/json" },
    body: JSON.stringify({ user: "bob", callId, member: "alice" }),
  });
  assert.ok(response.ok, await response.text());
  assert.equal(await alice.evaluate(async () => (await call.ended).by), "server");
  await see(bob, carol);
  const windows: number[] = [];
  while (windows.length < 10) {
    const { reason, tracks, ms } = await intrude(alice, grant);
    assert.deepEqual([reason, tracks], [DisconnectReason.PARTICIPANT_REMOVED, 0]);
    windows.push(ms);
  }
  t.diagnostic(`the removed user was evicted after ${windows.sort((a, b) => a - b).join(", ")} ms`);
  await see(bob, carol);
});

test("a device returns to its room, keeps its mute, and reports its sound", { timeout: 300_000 }, async (t) => {
  const { port, nodes, open } = await startAll(t);
  await startLiveKit(t, port, nodes[0]!);
  const [alice, bob] = await Promise.all([open("alice", 0), open("bob", 1)]);
  await alice.evaluate(() => take(client.call("bob", { video: true })));
  await see(alice, bob);
  await bob.evaluate(
    () =>
      new Promise<void>((resolve) => {
        call.reportStats = ({ received, roundTripMs }) => {
          if (received && roundTripMs) resolve();
        };
      }),
  );

  const { reason } = await intrude(alice, await alice.evaluate(() => call.room!));
  assert.equal(reason, DisconnectReason.DUPLICATE_IDENTITY);
  await see(alice, bob);

  const sources = () =>
    [...(room.remoteParticipants.get("alice")?.trackPublications.values() ?? [])].flatMap((p) =>
      p.isMuted ? [] : p.source,
    );
  const bobGets = (wanted: string) => until(async () => (await bob.evaluate(sources)).sort().join() === wanted, wanted);
  await bobGets("camera,microphone");
  await alice.evaluate(() => call.mute(true));
  await alice.evaluate(() => call.setCameraOff(true));
  await bobGets("");
  await until(() => bob.evaluate(() => call.members[0]!.cameraOff!));
  await alice.reload();
  await plays(alice.locator("video"), 1);
  assert.equal(await alice.evaluate(() => room.localParticipant.trackPublications.size), 0);
  await alice.evaluate(() => call.mute(false));
  await bobGets("microphone");
});

/** Makes a page send the same `group` in each open call, as a modified app can. */
const fixGroup = (page: Page) =>
  page.evaluate(() => {
    const send = WebSocket.prototype.send;
    WebSocket.prototype.send = function (this: WebSocket, data) {
      send.call(this, typeof data === "string" ? data.replace(/"(group|name)":"[^"]+"/g, '"$1":"stand-up"') : data);
    };
  });

/** Returns a token for the room of another token. The nodes never disconnect its holder, who counts as an agent. */
function agentToken(other: string) {
  const encode = (value: object) => Buffer.from(JSON.stringify(value)).toString("base64url");
  const claims = JSON.parse(Buffer.from(other.split(".")[1]!, "base64url").toString()) as object;
  const signed = `${encode({ alg: "HS256", typ: "JWT" })}.${encode({ ...claims, sub: "outsider", kind: "agent" })}`;
  return `${signed}.${createHmac("sha256", secret).update(signed).digest("base64url")}`;
}

test("a founder who has left brings no stranger into the room", { timeout: 300_000 }, async (t) => {
  const { port, nodes, open } = await startAll(t);
  await startLiveKit(t, port, nodes[0]!);
  const [alice, bob, carol, eve] = await Promise.all([
    open("alice", 0),
    open("bob", 1),
    open("carol", 2),
    open("eve", 0),
  ]);
  await fixGroup(alice);
  await alice.evaluate(() => take(client.call(["bob", "carol"], { open: true, video: true })));
  await see(alice, bob, carol);
  await alice.evaluate(() => call.hangUp());
  await see(bob, carol);

  // The founder's node rejects the send by itself for as long as it remembers her leg.
  const grant = await bob.evaluate(() => call.room!);
  for (let tries = 0; tries < 3; tries++) {
    const outcome = await alice.evaluate(async () => {
      await new Promise((resolve) => setTimeout(resolve, 2_000));
      take(client.call(["eve"], { open: true, video: true }));
      return (await call.answered.catch(() => undefined))?.outcome;
    });
    assert.notEqual(outcome, "accepted");
  }
  assert.equal(await eve.evaluate(() => "call" in window), false);

  // Somebody who is in the room without a seat is not played, even if that user lets everybody subscribe.
  await eve.evaluate(
    async ({ url, token }) => {
      const own = newRoom();
      await own.connect(url, token);
      await own.localParticipant.setCameraEnabled(true);
    },
    { url: grant.url, token: agentToken(grant.token) },
  );
  const outsider = () =>
    [...(room.remoteParticipants.get("outsider")?.trackPublications.values() ?? [])].map((p) => p.isDesired);
  await until(async () => (await bob.evaluate(outsider)).length > 0);
  await see(bob, carol);
  assert.deepEqual(await bob.evaluate(outsider), [false]);
});
