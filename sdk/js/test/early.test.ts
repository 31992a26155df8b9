/** What `connect` does before the answer and with new tracks, between real browsers: docs/clients/protocol-media.md. */

import assert from "node:assert/strict";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { after, before, describe, test } from "node:test";
import type { TestContext } from "node:test";
import type { Browser, Page } from "playwright-core";
import type { Call, Client, ClientOptions, IncomingCall } from "../src/index.js";
import type { RingfleetCallElement } from "../src/ui.js";
import type { connect } from "../src/webrtc.js";
import { inFirefox, launchBrowser } from "./browsers.js";
import { installProbe, reaches, startSite } from "./element-page.js";
import type { Probe } from "./element-page.js";
import { Far } from "./far.js";
import type { Frame } from "./far.js";
import { until } from "./phone.js";

// The globals of a page.
declare const element: RingfleetCallElement;
declare const probe: Probe;
declare const ringfleet: { Client: new (url: string, options: ClientOptions) => Client };
declare const ringfleetWebRTC: { connect: typeof connect };
declare const tab: {
  client: Client;
  call: Call;
  camera: MediaStream;
  connection: RTCPeerConnection;
  /** The next timer of `connect` with this delay never fires. */
  dropsTimerMs?: number;
};

const patient = { expireMs: 300_000, noResponseMs: 300_000 };
let browser: Browser;
let far: Far;
let site: string;
before(async () => {
  const files = new Map<string, string>();
  [browser, far, site] = await Promise.all([
    launchBrowser({ camera: true }),
    Far.start(0, "none", "--accept-window", "5m"),
    startSite(files),
  ]);
  const scripts = ["ringfleet", "webrtc"].map(
    (name) => `<script src="node_modules/ringfleet/dist/${name}.js"></script>`,
  );
  files.set("/plain", scripts.join(""));
});
after(() => Promise.all([browser.close(), far.close()]));

async function open(t: TestContext, device: string, path: string) {
  const page = await browser.newPage();
  page.setDefaultTimeout(60_000);
  const errors: string[] = [];
  page.on("pageerror", (error) => errors.push(String(error)));
  page.on("console", (message) => message.type() === "error" && errors.push(message.text()));
  t.after(async () => {
    await page.close();
    far.frames.length = 0;
    far.intercept = () => undefined;
    assert.deepEqual(errors, []);
  });
  await page.addInitScript(installProbe, { node: far.url(device), width: 160 });
  await page.goto(site + path);
  return page;
}

/** Opens a page with the element. The proxy knows it by its role. */
async function withElement(t: TestContext, role: string, user: string) {
  const page = await open(t, role, `#${user}`);
  await page.evaluate(() => element.client!.login());
  return page;
}

/** Opens a page that calls `connect` with an open camera as soon as it has a call. */
async function withConnect(t: TestContext, device: string, user: string, answerWithAccept = true) {
  const page = await open(t, device, "plain");
  await page.evaluate(
    async ({ answerWithAccept, ...options }) => {
      const client = new ringfleet.Client("ws://localhost:8080", options);
      const camera = await navigator.mediaDevices.getUserMedia({ video: true });
      const connection = new RTCPeerConnection();
      connection.addTrack(camera.getTracks()[0]!, camera);
      Object.assign(window, { tab: { client, camera, connection } });
      const timers = {
        setTimeout: (callback: () => void, ms: number) =>
          ms === tab.dropsTimerMs ? (tab.dropsTimerMs = undefined) : setTimeout(callback, ms),
        clearTimeout: (timer: number) => clearTimeout(timer),
      };
      client.on("call", () => undefined);
      client.on("change", () => {
        const [call] = client.calls;
        if (call && !(tab.call as Call | undefined))
          ringfleetWebRTC.connect((tab.call = call), connection, { answerWithAccept, timers });
      });
      await client.login();
    },
    { user, device, answerWithAccept },
  );
  return page;
}

const holds = (page: Page, condition: () => unknown) =>
  until(async () => !!(await page.evaluate(condition)), String(condition));
const call = (page: Page, users: string | string[]) =>
  page.evaluate(([callees, options]) => void tab.client.call(callees, options), [users, patient] as const);
const accept = (page: Page) => page.evaluate(() => void (tab.call as IncomingCall).accept());
const pickUp = (page: Page) => page.getByRole("button", { name: "Accept", exact: true }).click();
/** Waits until a page that rings has used the early offer as far as it does before the accept. */
const isPrepared = (page: Page, device: string) =>
  inFirefox ? until(() => signals(device, false).includes("early")) : hasGathered(page);
const hasGathered = (page: Page) =>
  holds(page, () => probe.connections[0]?.localDescription?.sdp.includes(" typ host"));

/** Returns the packets of media that a page has sent or received. */
const packets = (page: Page, type: "inbound-rtp" | "outbound-rtp") =>
  page.evaluate(async (type) => {
    let sum = 0;
    (await probe.connections[0]!.getStats()).forEach((entry: Record<string, unknown>) => {
      if (entry.type === type) sum += Number(entry.packetsReceived ?? entry.packetsSent);
    });
    return sum;
  }, type);
const talk = (...pages: Page[]) =>
  Promise.all(pages.map((page) => until(async () => (await packets(page, "inbound-rtp")) > 0, "media arrives")));

/** Returns the kinds of the signals that a device has sent or received, other than the element's report. */
const signals = (device: string, up: boolean) =>
  far.frames
    .filter((frame) => frame.device === device && frame.up === up)
    .map(({ body: { callMessage: m } }) => (m?.earlyOffer ? "early" : /^\{"webrtc":"(\w+)"/.exec(m?.text ?? "")?.[1]))
    .filter((kind) => kind && kind !== "devices");
const sentBy = (device: string) => Array.from(new Set(signals(device, true)));
const hasAddress = (device: string, up: boolean) =>
  far.frames.some((frame) => frame.device === device && frame.up === up && JSON.stringify(frame).includes(" typ "));

const withDeadHosts = (signal: string, port = 9) => signal.replace(/\S+ \d+ typ host/g, `127.0.0.1 ${port} typ host`);

/** Holds back the frames that match, and all that follow them. Returns the function that lets them pass. */
function holdBack(matches: (frame: Frame) => unknown) {
  let release!: () => void;
  const released = new Promise<void>((resolve) => (release = resolve));
  far.intercept = (frame) => matches(frame) && released;
  return release;
}

/** Resolves when all that the sender has sent so far in its call has arrived. */
const flush = (sender: Page) => sender.evaluate(() => tab.call.send("flush"));

/** Lets a page answer the early offer from a connection of its own. Resolves to whether the answer has arrived. */
function answerWithoutAccept(page: Page) {
  const answer = async (sdp: string) => {
    const own = new RTCPeerConnection();
    await own.setRemoteDescription({ type: "offer", sdp });
    return tab.call.send(JSON.stringify({ webrtc: "answer", sdp: (await own.createAnswer()).sdp }));
  };
  const [offer] = far.frames.flatMap(({ body }) => body.callMessage?.earlyOffer ?? []);
  return page.evaluate(answer, offer!);
}

/** Gives one test a node with a TURN hook. */
async function useTurnHook(t: TestContext) {
  const usual = far;
  far = await Far.start(0, "optional", "--accept-window", "5m");
  t.after(async () => {
    await Promise.all(browser.contexts().map((context) => context.close()));
    await far.close();
    far = usual;
  });
}

describe("early offers", { timeout: 600_000 }, () => {
  test("a caller whose microphone opens long after the ring has begun sends an early offer", async (t) => {
    await useTurnHook(t);
    const [alice, bob] = await Promise.all([withElement(t, "caller", "w-alice"), withElement(t, "callee", "w-bob")]);
    await alice.evaluate((limits) => {
      probe.prompt = new Promise((resolve) => (probe.allow = resolve));
      element.dial("w-bob", limits);
    }, patient);
    await holds(alice, () => probe.connections[0]?.getConfiguration().iceServers?.length);
    await alice.evaluate(() => element.client!.calls[0]!.send("flush"));
    await alice.evaluate(() => probe.allow!());
    await isPrepared(bob, "callee");
    await pickUp(bob);
    await talk(alice, bob);
    assert.ok(!sentBy("caller").includes("offer"), "the early offer is used");
  });

  test("a callee that needs a relay uses one that the TURN hook names after the negotiation", async (t) => {
    await useTurnHook(t);
    let answerHook!: () => void;
    const answered = new Promise<void>((resolve) => (answerHook = resolve));
    far.delayHook = () => answered;
    const [alice, bob] = await Promise.all([withConnect(t, "caller", "h-alice"), withConnect(t, "callee", "h-bob")]);
    const firewall = createSocket("udp4").bind(0, "127.0.0.1");
    await once(firewall, "listening");
    firewall.unref();
    far.intercept = ({ up, body: { callMessage: m } }) => {
      if (up && m?.text) m.text = withDeadHosts(m.text, firewall.address().port);
    };
    // Without any candidate Chromium's ICE never fails, which would restart it. Firefox's would fail at once.
    if (!inFirefox) await bob.evaluate(() => tab.connection.setConfiguration({ iceTransportPolicy: "relay" }));
    // The first timer of 5 s would restart ICE anyway. Dropping it lets the test do without a time limit.
    for (const page of [alice, bob]) await page.evaluate(() => (tab.dropsTimerMs = 5_000));
    await call(alice, "h-bob");
    await until(() => signals("callee", false).includes("early"));
    await accept(bob);
    await holds(alice, () => tab.call.state === "active" && !!tab.connection.remoteDescription);
    answerHook();
    const answeredAt = Date.now();
    await talk(alice, bob);
    t.diagnostic(`media flows ${Date.now() - answeredAt} ms after the hook's answer`);
  });

  test("the answer of a team member who has the leg id of a colleague is not taken for the colleague's", async (t) => {
    const [alice, bob, cat] = await Promise.all([
      withConnect(t, "caller", "i-alice"),
      withConnect(t, "loser", "i-bob"),
      withConnect(t, "winner", "i-cat"),
    ]);
    for (const page of [bob, cat])
      await page.evaluate(() => void Object.assign(crypto, { getRandomValues: (bytes: Uint8Array) => bytes.fill(7) }));
    await call(alice, ["i-bob", "i-cat"]);
    await until(() => sentBy("caller").includes("early"));
    for (const page of [bob, cat]) await holds(page, () => "call" in tab);
    assert.equal(await answerWithoutAccept(bob), true);
    await accept(cat);
    await holds(alice, () => !!tab.connection.remoteDescription);
    const applied = await alice.evaluate(() => /ice-ufrag:\S+/.exec(tab.connection.remoteDescription!.sdp)![0]);
    assert.ok(
      (await cat.evaluate(() => tab.connection.localDescription?.sdp))?.includes(applied),
      "it is cat's answer",
    );
    await talk(alice, cat);
  });

  test("two elements prepare while it rings, without addresses and without a microphone", async (t) => {
    const [alice, bob] = await Promise.all([withElement(t, "caller", "e-alice"), withElement(t, "callee", "e-bob")]);
    await alice.evaluate((limits) => void element.dial("e-bob", { ...limits, video: true }), patient);
    await Promise.all([hasGathered(alice), isPrepared(bob, "callee")]);
    if (inFirefox) await new Promise((resolve) => setTimeout(resolve, 6_000)); // longer than its ICE waits for candidates
    assert.equal(await alice.evaluate(() => element.client!.calls[0]!.send("flush")), true);
    assert.deepEqual([hasAddress("caller", true), hasAddress("callee", true)], [false, false]);
    assert.deepEqual(await bob.evaluate(() => probe.requests), []);

    await pickUp(bob);
    await talk(alice, bob);
    for (const page of [alice, bob]) await page.locator("[part=remote-video]").waitFor();
    assert.ok(!sentBy("caller").includes("offer") && !sentBy("callee").includes("offer"), "one negotiation is enough");
  });

  test("an element that is replaced while it rings takes the call", async (t) => {
    const [alice, bob] = await Promise.all([withElement(t, "caller", "r-alice"), withElement(t, "callee", "r-bob")]);
    await alice.evaluate((limits) => void element.dial("r-bob", limits), patient);
    await holds(bob, () => probe.connections.length);
    await isPrepared(bob, "callee");
    await bob.evaluate(() => element.remove());
    await holds(bob, () => probe.connections[0]!.signalingState === "closed");
    await bob.evaluate(() => document.body.append(element));
    await pickUp(bob);
    for (const page of [alice, bob]) await reaches(page, "connected");
  });

  test("by default a callee's senders are left to the app, and its answer waits until the call is active", async (t) => {
    const alice = await withConnect(t, "caller", "s-alice");
    const bob = await withConnect(t, "callee", "s-bob", false);
    await call(alice, "s-bob");
    await isPrepared(bob, "callee");
    const release = holdBack(({ up, body }) => up && body.word?.confirmed);
    const wasActive = await bob.evaluate(async () => {
      const [sender] = tab.connection.getSenders();
      const parameters = sender!.getParameters();
      const { active } = parameters.encodings[0]!;
      parameters.encodings[0]!.active = false;
      await sender!.setParameters(parameters);
      return active;
    });
    await accept(bob);
    await holds(alice, () => tab.call.state === "accepting");
    await bob.evaluate(() => void tab.call.send("last"));
    await until(() => far.frames.some(({ body }) => body.callMessage?.text === "last"));
    assert.deepEqual([wasActive, sentBy("callee")], [true, []]);
    release();
    await talk(bob);
    assert.equal(await bob.evaluate(() => tab.connection.getSenders()[0]!.getParameters().encodings[0]!.active), false);
    assert.ok(!sentBy("caller").includes("offer"), "the early offer is used");
  });

  test("a call connects although the addresses from the ring no longer work", async (t) => {
    const [alice, bob] = await Promise.all([withElement(t, "caller", "n-alice"), withElement(t, "callee", "n-bob")]);
    far.intercept = ({ up, body: { callMessage: m } }) => {
      const restarted = [...sentBy("caller"), ...sentBy("callee")].includes("offer");
      if (up && m?.text && !restarted) m.text = withDeadHosts(m.text);
    };
    await alice.evaluate((limits) => void element.dial("n-bob", limits), patient);
    await isPrepared(bob, "callee");
    await pickUp(bob);
    await talk(alice, bob);
  });

  test("a callee without support gets the offer after the answer", async (t) => {
    const [alice, bob] = await Promise.all([withConnect(t, "caller", "o-alice"), withConnect(t, "callee", "o-bob")]);
    far.intercept = ({ body: { leg } }) => delete leg?.takesEarlyOffer;
    await call(alice, "o-bob");
    await hasGathered(alice);
    await flush(alice);
    await accept(bob);
    await talk(alice, bob);
    assert.deepEqual(signals("callee", false).slice(0, 2), ["ask", "offer"]);
  });

  for (const [name, users, rung] of [
    ["members of a team", ["t-bob", "t-cat"], ["t-bob", "t-cat"]],
    ["devices of one user", ["d-bob", "d-bob"], "d-bob"],
  ] as const)
    test(`of two ${name} that accept at once, only the confirmed one gets an address`, async (t) => {
      const [alice, loser, winner] = await Promise.all([
        withConnect(t, "caller", `${users[0]}-caller`),
        withConnect(t, "loser", users[0]),
        withConnect(t, "winner", users[1]),
      ]);
      await call(alice, typeof rung === "string" ? rung : [...rung]);
      await Promise.all([hasGathered(alice), isPrepared(loser, "loser"), isPrepared(winner, "winner")]);
      // The loser's answer arrives first, but the node never gets its accept.
      far.intercept = ({ device, body }) => {
        if (device === "loser" && body.accept) Object.assign(body, { accept: undefined, ping: {} });
      };
      await accept(loser);
      await until(() => signals("caller", false).includes("answer"));
      await accept(winner);
      await talk(alice, winner);
      assert.equal(hasAddress("loser", false), false);
      assert.ok(!sentBy("caller").includes("offer"), "the winner's early answer is used");
    });

  test("a modified callee that answers without accepting gets no address, and its answer is not applied", async (t) => {
    const [alice, bob] = await Promise.all([withConnect(t, "caller", "m-alice"), withConnect(t, "callee", "m-bob")]);
    await call(alice, "m-bob");
    await Promise.all([hasGathered(alice), isPrepared(bob, "callee")]);
    assert.equal(await answerWithoutAccept(bob), true);
    await flush(alice);
    assert.equal(hasAddress("caller", true), false);
    assert.equal(await alice.evaluate(() => tab.connection.remoteDescription), null);
  });

  for (const inOffer of [true, false])
    test(`a ringing device sends no packet to an address in ${inOffer ? "an early offer" : "a message"}`, async (t) => {
      const trap = createSocket("udp4").bind(0, "127.0.0.1");
      await once(trap, "listening");
      t.after(() => void trap.close());
      let trapped = 0;
      trap.on("message", () => trapped++);
      const candidate = `candidate:1 1 udp 2130706431 127.0.0.1 ${trap.address().port} typ host`;
      const user = `a-bob-${inOffer}`;

      const [alice, bob] = await Promise.all([
        withConnect(t, "caller", `a-${inOffer}`),
        withConnect(t, "callee", user),
      ]);
      far.intercept = ({ up, body: { callMessage: m } }) => {
        if (inOffer && up && m?.earlyOffer) m.earlyOffer += `a=${candidate}\r\n`;
      };
      await call(alice, user);
      await until(() => sentBy("caller").includes("early"));
      const signal = JSON.stringify({ webrtc: "candidate", candidate: { candidate, sdpMLineIndex: 0 } });
      await alice.evaluate((text) => tab.call.send(text), signal);
      if (!inOffer) await isPrepared(bob, "callee");
      await flush(alice);
      const known = await bob.evaluate(() => tab.connection.remoteDescription?.sdp ?? "");
      assert.deepEqual([!known, known.includes("candidate"), trapped], [inOffer || inFirefox, false, 0]);
      if (inOffer) return;
      await accept(bob);
      await until(() => trapped > 0); // the trap works
    });

  test("two sides that are connected send no media until the call is active", async (t) => {
    const [alice, bob] = await Promise.all([withConnect(t, "caller", "c-alice"), withConnect(t, "callee", "c-bob")]);
    await call(alice, "c-bob");
    await Promise.all([hasGathered(alice), isPrepared(bob, "callee")]);
    // The node does not get the confirm, as from a modified caller.
    const release = holdBack(({ up, body }) => up && body.word?.confirmed);
    await accept(bob);
    if (inFirefox)
      await hasGathered(bob); // its candidates follow its answer, and wait until the call is active
    else for (const page of [alice, bob]) await holds(page, () => tab.connection.connectionState === "connected");
    for (const page of [alice, bob]) {
      await page.evaluate(async () => {
        const video = Object.assign(document.createElement("video"), { srcObject: tab.camera, muted: true });
        await document.body.appendChild(video).play();
        for (let frames = 0; frames < 5; frames++) await new Promise((next) => video.requestVideoFrameCallback(next));
      });
      assert.deepEqual(
        [await page.evaluate(() => tab.call.state), await packets(page, "outbound-rtp")],
        ["accepting", 0],
      );
    }
    release();
    await talk(alice, bob);
  });

  test("a caller that has set its early offer becomes the callee of a crossing call", async (t) => {
    const [alice, bob] = await Promise.all([withConnect(t, "phone", "x-a"), withConnect(t, "other", "x-b")]);
    await withConnect(t, "tablet", "x-a"); // it rings, because it knows nothing of the phone's call
    const release = holdBack(({ device, body }) => device === "phone" && body.send);
    await call(alice, "x-b");
    await call(bob, "x-a");
    await hasGathered(bob);
    release();
    await talk(alice, bob);
    assert.equal(await bob.evaluate(() => tab.call.direction), "incoming");
  });
});

test("a new track is silent from the start during a mute, camera-off or a hold", { timeout: 600_000 }, async (t) => {
  const [alice, bob] = await Promise.all([withConnect(t, "caller", "q-alice"), withConnect(t, "callee", "q-bob")]);
  await call(alice, "q-bob");
  await isPrepared(bob, "callee");
  await accept(bob);
  await talk(alice, bob);
  const seen = await alice.evaluate(async () => {
    const { call, connection } = tab;
    const added = (await navigator.mediaDevices.getUserMedia({ audio: true })).getTracks()[0]!;
    const [replaced, held, camera] = [added.clone(), added.clone(), tab.camera.getTracks()[0]!.clone()];
    const listenersRun = () => new Promise((resolve) => setTimeout(resolve));
    call.mute(true);
    call.setCameraOff(true);
    await listenersRun();
    const sender = connection.addTrack(added);
    const replacing = [sender.replaceTrack(replaced), connection.getSenders()[0]!.replaceTrack(camera)];
    const whileOff = [added, replaced, camera].map(({ enabled }) => enabled);
    await Promise.all(replacing);
    call.mute(false);
    call.setCameraOff(false);
    await listenersRun();
    const whileOn = [replaced, camera].map(({ enabled }) => enabled);
    call.hold(true);
    await listenersRun();
    await sender.replaceTrack(held);
    const holdsWithCopy = sender.track !== held;
    call.hold(false);
    while (sender.track !== held) await listenersRun();
    return { whileOff, whileOn, holdsWithCopy };
  });
  assert.deepEqual(seen, { whileOff: [false, false, false], whileOn: [true, true], holdsWithCopy: inFirefox });
});
