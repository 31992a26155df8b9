/** Video calls between tabs of a browser with fake devices: ringfleet/webrtc, docs/apps/video.md and examples/video. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import type { TestContext } from "node:test";
import { fileURLToPath } from "node:url";
import type { Browser, Page } from "playwright-core";
import type { Call, Client, ClientOptions, IncomingCall } from "../src/index.js";
import type { connect, isSignal } from "../src/webrtc.js";
import { inFirefox, launchBrowser } from "./browsers.js";
import { bundleSnippet, videoPage } from "./manual.js";
import { freePort, TestNode } from "./node.js";
import { until } from "./phone.js";
import { serve, startTurn } from "./servers.js";
import { tokenFlags } from "./tokens.js";

// The globals of a tab.
declare const ringfleet: { Client: new (urls: string[], options: ClientOptions) => Client };
declare const ringfleetWebRTC: { connect: typeof connect; isSignal: typeof isSignal };
declare const tab: {
  client: Client;
  /** The name of the node that has welcomed the client last. */
  node: string;
  socket: WebSocket;
  call: Call;
  connection: RTCPeerConnection;
  /** The messages of the call, including those of connect. */
  messages: string[];
  /** The tracks of `addVideo`. Firefox lists no senders once the connection is closed. */
  tracks: MediaStreamTrack[];
};

const root = fileURLToPath(new URL("../../../..", import.meta.url));
const read = (file: string) => readFileSync(join(root, file), "utf8");

/** The first code block after a heading of docs/apps/video.md. */

const blank = createServer((_, response) => response.setHeader("Content-Type", "text/html").end("<video autoplay>"));
let browser: Browser;
let node: TestNode;
before(async () => {
  await once(blank.listen(0, "127.0.0.1"), "listening");
  [browser, node] = await Promise.all([launchBrowser({ camera: true }), TestNode.start()]);
});
after(async () => {
  await Promise.all([browser.close(), node.kill()]);
  blank.close();
});

/** Opens a page. An uncaught error in it fails the test. */
async function open(t: TestContext, url: string): Promise<Page> {
  const page = await browser.newPage({ viewport: { width: 480, height: 360 } });
  page.setDefaultTimeout(90_000);
  const errors: Error[] = [];
  page.on("pageerror", (error) => errors.push(error));
  t.after(async () => {
    await page.close();
    assert.deepEqual(errors, []);
  });
  await page.goto(url);
  return page;
}

/** Opens a tab with the bundles for script tags, and logs in. */
async function login(t: TestContext, user: string, nodes = [node]): Promise<Page> {
  const page = await open(t, `http://127.0.0.1:${(blank.address() as AddressInfo).port}/`);
  for (const file of ["ringfleet", "webrtc"]) await page.addScriptTag({ content: read(`sdk/js/dist/${file}.js`) });
  await page.evaluate(
    async ({ user, urls }) => {
      const client = new ringfleet.Client(urls, {
        user,
        WebSocket: class extends WebSocket {
          constructor(url: string, protocol: string) {
            super(url, protocol);
            tab.socket = this;
          }
        },
        observe(step) {
          if (step.type === "received" && step.frame.welcome) tab.node = (step.frame.welcome as { node: string }).node;
        },
      });
      Object.assign(window, { tab: { client, connection: new RTCPeerConnection(), messages: [], tracks: [] } });
      client.on("change", () => {
        const [call] = client.calls;
        if (call && call !== tab.call) (tab.call = call).on("message", (text) => tab.messages.push(text));
      });
      client.on("call", () => undefined);
      await client.login();
    },
    { user, urls: nodes.map(({ url }) => url) },
  );
  return page;
}

const waitFor = (page: Page, condition: () => unknown) => page.waitForFunction(condition, undefined, { polling: 50 });

async function ring(caller: Page, callee: Page) {
  const user = await callee.evaluate(() => tab.client.user);
  await caller.evaluate((user) => void tab.client.call(user), user);
  await waitFor(callee, () => tab.client.calls.length);
}

const accept = (page: Page) => page.evaluate(() => (tab.call as IncomingCall).accept());

const connectIn = (page: Page) => page.evaluate(() => ringfleetWebRTC.connect(tab.call, tab.connection));

const addVideo = (page: Page) =>
  page.evaluate(async () => {
    const camera = await navigator.mediaDevices.getUserMedia({ video: { width: 160, height: 120 } });
    tab.connection.addTrack(camera.getTracks()[0]!, camera);
    tab.tracks.push(...camera.getTracks());
  });

/** Two tabs in an accepted call, each with one video. */
async function talking(t: TestContext, prefix: string, nodes?: TestNode[]): Promise<[Page, Page]> {
  const tabs = await Promise.all([login(t, `${prefix}-alice`, nodes), login(t, `${prefix}-bob`, nodes)]);
  await Promise.all(tabs.map(addVideo));
  await ring(...tabs);
  await Promise.all(tabs.map(connectIn));
  await accept(tabs[1]);
  for (const page of tabs) await decodes(page, 1);
  return tabs;
}

/** The number of decoded frames of each video that a tab receives. */
const frames = (page: Page) =>
  page.evaluate(async () => {
    const counts: Record<string, number> = {};
    (await tab.connection.getStats()).forEach((s: RTCInboundRtpStreamStats) => {
      if (s.type === "inbound-rtp" && s.kind === "video") counts[s.id] = s.framesDecoded ?? 0;
    });
    return counts;
  });

/** Waits until a tab has decoded new frames of a number of videos. */
async function decodes(page: Page, videos: number) {
  const before = await frames(page);
  const advancing = async () => Object.entries(await frames(page)).filter(([id, n]) => n > (before[id] ?? 0) + 1);
  await until(async () => (await advancing()).length === videos, `new frames of ${videos} videos are decoded`);
}

/** Waits for the end of a tab's call. Returns the end, and the states of the connection and of its tracks. */
const endOf = (page: Page) =>
  page.evaluate(async () => {
    const { reason, by } = await tab.call.ended;
    const tracks = new Set(tab.tracks.map((track) => track.readyState));
    return [reason, by, tab.connection.signalingState, ...tracks].join(" ");
  });

describe("video", { timeout: 600_000 }, () => {
  test("connect applies mute and camera-off, and reports a microphone that has ended", async (t) => {
    const [alice, bob] = await talking(t, "inputs");
    await alice.evaluate(async () => {
      tab.call.mute(true);
      tab.call.setCameraOff(true);
      const microphone = await navigator.mediaDevices.getUserMedia({ audio: true });
      tab.tracks.push(...microphone.getTracks());
      tab.connection.addTrack(tab.tracks[1]!, microphone);
    });
    await waitFor(bob, () => tab.connection.getReceivers().length === 2);
    assert.deepEqual(await alice.evaluate(() => tab.tracks.map(({ enabled }) => enabled)), [false, false]);
    await waitFor(bob, () => tab.call.members[0]!.muted && tab.call.members[0]!.cameraOff);

    await alice.evaluate(() => {
      tab.call.setCameraOff(false);
      tab.tracks[1]!.enabled = true; // as in an app that does not know call.mute
    });
    await waitFor(bob, () => !tab.call.members[0]!.muted);
    assert.deepEqual(await alice.evaluate(() => tab.tracks.map(({ enabled }) => enabled)), [true, true]);

    await alice.evaluate(() => (tab.tracks[1]!.enabled = false));
    for (const muted of [true, false]) await alice.evaluate((muted) => tab.call.mute(muted), muted);
    assert.equal(await alice.evaluate(() => tab.tracks[1]!.enabled), false, "the app has disabled this track");

    await alice.evaluate(() => tab.tracks[1]!.stop());
    await waitFor(bob, () => tab.call.members[0]!.microphone === "missing");
    assert.equal(await alice.evaluate(() => tab.call.qualityReason), "microphone");
    assert.equal(await bob.evaluate(() => tab.call.microphone), "ok", "a side that only listens has no trouble");
  });

  test("the example calls through a TURN server, and finds a new path when that has restarted", async (t) => {
    const folder = mkdtempSync(join(tmpdir(), "ringfleet-video-"));
    t.after(() => rmSync(folder, { recursive: true }));
    cpSync(join(root, "examples/video"), folder, { recursive: true, filter: (file) => !file.endsWith("node_modules") });
    mkdirSync(join(folder, "node_modules"));
    symlinkSync(join(root, "sdk/js"), join(folder, "node_modules/ringfleet"));

    const port = await freePort();
    const turn = await startTurn(t, folder);
    const auth = tokenFlags();
    const strict = await TestNode.start(
      ...auth,
      ...turn.flags,
      "--ice-relay-only",
      "--origins",
      `http://127.0.0.1:${port}`,
    );
    t.after(() => strict.kill());
    await serve(t, port, process.execPath, [join(folder, "server.js")], {
      PORT: `${port}`,
      RINGFLEET_URL: strict.url,
      TOKEN_SECRET_FILE: auth.at(-1),
    });

    const click = (page: Page, name: string) => page.getByRole("button", { name, exact: true }).click();
    const enter = async (user: string) => {
      const page = await open(t, `http://127.0.0.1:${port}/`);
      await page.addInitScript((noScreen) => {
        // Small pictures and unprocessed sound save processor time.
        const devices = navigator.mediaDevices;
        const [camera, screen] = [devices.getUserMedia.bind(devices), devices.getDisplayMedia.bind(devices)];
        const video = { width: 160, height: 120, frameRate: 5 };
        const audio = { echoCancellation: false, noiseSuppression: false, autoGainControl: false };
        devices.getUserMedia = () => camera({ audio, video });
        devices.getDisplayMedia = () => (noScreen ? camera : screen)({ video });
        window.RTCPeerConnection = class extends RTCPeerConnection {
          constructor(configuration?: RTCConfiguration) {
            super(configuration);
            Object.assign(window, { tab: { connection: this } });
          }
        };
      }, inFirefox); // a headless Firefox has no screen to share
      await page.reload();
      await page.route(/api\/login/, (route) => route.fulfill({ status: 502 }), { times: 1 });
      await page.getByLabel("Your name").fill(user);
      await click(page, "Log in");
      await page.getByText(`Hello, ${user}`).waitFor();
      return page;
    };
    const [alice, bob] = await Promise.all([enter("alice"), enter("bob")]);
    await alice.getByLabel("Whom to call").fill("bob");
    await click(alice, "Call");
    await click(bob, "Accept");
    for (const page of [alice, bob]) {
      await page.getByText("Connected", { exact: true }).waitFor();
      await decodes(page, 1);
      const sdp = await page.evaluate(() => tab.connection.remoteDescription!.sdp);
      assert.deepEqual(new Set(sdp.match(/ typ \w+/g)), new Set([" typ relay"]));
    }

    // Six minutes later the restart needs a new credential.
    const credential = () => alice.evaluate(() => tab.connection.getConfiguration().iceServers![0]!.credential);
    const first = await credential();
    for (const page of [alice, bob])
      await page.evaluate("{ const { now } = Date; Date.now = () => now() + 360_000; 0 }");
    await turn.restart();
    await waitFor(alice, () => tab.connection.iceConnectionState === "disconnected");
    for (const page of [alice, bob]) await decodes(page, 1);
    assert.notEqual(await credential(), first);

    await click(bob, "Share screen");
    await decodes(alice, 2);
    for (const part of ["video", "screen"]) await alice.locator(`[part=remote-${part}]`).waitFor();
    await click(bob, "Stop sharing");
    await alice.locator("[part=remote-screen]").waitFor({ state: "hidden" });

    await bob.evaluate("Date.now = () => new Date().getTime(); 0"); // the next page compares its clock with this clock
    await bob.reload();
    await bob.getByText("Connected", { exact: true }).waitFor();
    for (const page of [alice, bob]) await decodes(page, 1);

    for (const page of [alice, bob]) await page.evaluate("document.querySelector('ringfleet-call').endedMs = Infinity");
    await click(alice, "Hang up");
    await bob.getByText("alice hung up", { exact: true }).waitFor();
    await alice.getByText("You hung up", { exact: true }).waitFor();
  });

  test("a node is killed during a call, a second video is negotiated, and the hang-up arrives", async (t) => {
    const nodes = await TestNode.cluster(3);
    t.after(() => Promise.all(nodes.map((one) => one.kill())));
    const [alice, bob] = await talking(t, "killed", nodes);

    const killed = await alice.evaluate(() => tab.node);
    await nodes[Number(killed.replace("node-", ""))]!.kill();
    await addVideo(alice);
    await decodes(bob, 2);
    await decodes(alice, 1);
    assert.notEqual(await alice.evaluate(() => tab.node), killed);

    await bob.evaluate(() => tab.call.hangUp());
    assert.equal(await endOf(alice), "HUNG_UP peer closed ended");
    assert.equal(await endOf(bob), "HUNG_UP self closed ended");
  });

  test("both sides negotiate at the same moment, beside the app's own messages", async (t) => {
    const tabs = await talking(t, "glare");
    // Each side changes its connection while its own message is still under way.
    const change = () => {
      void tab.call.send("mine");
      tab.connection.addTrack(tab.connection.getSenders()[0]!.track!.clone());
      tab.connection.restartIce();
    };
    for (const videos of [2, 3]) {
      await Promise.all(tabs.map((page) => page.evaluate(change)));
      for (const page of tabs) await decodes(page, videos);
    }
    for (const page of tabs) {
      await waitFor(page, () => tab.connection.signalingState === "stable");
      const own = await page.evaluate(() => tab.messages.filter((text) => !ringfleetWebRTC.isSignal(text)));
      assert.deepEqual(own, ["mine", "mine"]);
    }
  });

  for (const late of ["caller", "callee"])
    test(`the ${late} connects after the app's listener has taken the first message`, async (t) => {
      const tabs = await Promise.all([login(t, `${late}-alice`), login(t, `${late}-bob`)]);
      const [first, second] = late === "callee" ? tabs : [tabs[1], tabs[0]];
      await addVideo(tabs[1]); // the caller has nothing to offer
      await ring(...tabs);
      await connectIn(first);
      await accept(tabs[1]);
      await waitFor(second, () => tab.messages.length);
      await connectIn(second);
      await decodes(tabs[0], 1);
    });

  test("calls that cross become one video call", async (t) => {
    const tabs = await Promise.all([login(t, "cross-a"), login(t, "cross-b")]);
    await Promise.all(tabs.map(addVideo));
    // The other side's invitation waits until this side has sent its own.
    const call = (peer: string) => ringfleetWebRTC.connect(tab.client.call(peer), tab.connection);
    await tabs[1].evaluate(() => {
      const { socket } = tab;
      const receive = socket.onmessage!.bind(socket);
      const sent = new Promise((resolve) => tab.client.on("change", () => resolve(undefined)));
      socket.onmessage = (event) => void sent.then(() => void receive(event));
    });
    await tabs[0].evaluate(call, "cross-b");
    await tabs[1].evaluate(call, "cross-a");
    for (const page of tabs) await decodes(page, 1);
    assert.equal(await tabs[1].evaluate(() => tab.call.direction), "incoming");
  });

  test("a peer may send its keys in any order, and with white space", async (t) => {
    const tabs = await Promise.all([login(t, "native-alice"), login(t, "native-bob")]);
    await addVideo(tabs[0]);
    await ring(...tabs);
    await tabs[1].evaluate(() => {
      const { send } = tab.call;
      tab.call.send = (text) =>
        send(JSON.stringify(Object.fromEntries(Object.entries(JSON.parse(text) as object).reverse()), null, 1));
    });
    await Promise.all(tabs.map(connectIn));
    await accept(tabs[1]);
    await decodes(tabs[1], 1);
    assert.ok(await tabs[0].evaluate(() => tab.messages.every(ringfleetWebRTC.isSignal)));
  });

  test("a call that is refused has sent nothing, and frees the camera", async (t) => {
    const [alice, bob] = await Promise.all([login(t, "refused-alice"), login(t, "refused-bob")]);
    await addVideo(alice);
    await ring(alice, bob);
    await Promise.all([connectIn(alice), connectIn(bob)]);
    await alice.evaluate(() => tab.call.send("last"));
    await bob.evaluate(() => tab.call.hangUp());
    assert.equal(await endOf(alice), "NOT_ACCEPTED peer closed ended");
    assert.deepEqual(await bob.evaluate(() => tab.messages), ["last"]);
  });

  test("unknown signals are ignored, and a description that the browser rejects ends the call", async (t) => {
    const [alice, bob] = await talking(t, "broken");
    const send = (...texts: string[]) => alice.evaluate((all) => Promise.all(all.map(tab.call.send)), texts);
    await send('{"webrtc":', '{"webrtc":"newer"}', '{"webrtc":"candidate","candidate":{"candidate":"none"}}');
    await addVideo(alice);
    await decodes(bob, 2);
    await send('{"webrtc":"offer","sdp":"none"}');
    assert.equal(await endOf(alice), "HUNG_UP peer closed ended");
  });

  test("the first call of docs/apps/video.md plays video on both sides", async (t) => {
    const pageOf = async (user: string) => {
      const { html, script } = videoPage(node.url, user);
      const page = await open(t, `http://127.0.0.1:${(blank.address() as AddressInfo).port}/`);
      await page.setContent(html);
      await page.addScriptTag({ content: await bundleSnippet(script), type: "module" });
      await waitFor(page, () => !!document.getElementById("call")!.onclick);
      return page;
    };
    const [alice, bob] = await Promise.all([pageOf("alice"), pageOf("bob")]);
    await alice.click("#call");
    await bob.click("#answer");
    for (const page of [alice, bob]) await waitFor(page, () => document.querySelector("video")!.currentTime > 0);
    assert.ok(await bob.isHidden("#answer"));
  });

  test("hold silences the microphone of Firefox, and keeps the app's mute", { skip: !inFirefox }, async (t) => {
    const [alice, bob] = await talking(t, "silent");
    await alice.evaluate(async () => {
      tab.tracks.push(...(await navigator.mediaDevices.getUserMedia({ audio: true })).getTracks());
      tab.connection.addTrack(tab.tracks[1]!);
    });
    await waitFor(bob, () => tab.connection.getReceivers()[1]);
    await bob.evaluate(() => {
      document.querySelector("video")!.srcObject = new MediaStream([tab.connection.getReceivers()[1]!.track]);
    });
    // The fake microphone plays a constant tone. The level of the last packet stays when no more packets arrive.
    const level = async () => {
      const last = () => tab.connection.getReceivers()[1]!.getSynchronizationSources()[0];
      const before = last()?.rtpTimestamp;
      await new Promise((resolve) => setTimeout(resolve, 500));
      return last()?.rtpTimestamp === before ? 0 : (last()?.audioLevel ?? 0);
    };
    const hears = (wanted: boolean) =>
      until(async () => (await bob.evaluate(level)) > 0.001 === wanted, `bob hears alice: ${wanted}`);
    await hears(true);
    for (const held of [true, false, true]) {
      await alice.evaluate((held) => tab.call.hold(held), held);
      await hears(!held);
    }
    await alice.evaluate(() => (tab.connection.getSenders()[1]!.track!.enabled = false));
    assert.equal(await alice.evaluate(() => tab.tracks[1]!.enabled), false);
    await bob.evaluate(() => tab.call.hangUp());
    assert.equal(await endOf(alice), "HUNG_UP peer closed ended");
  });

  test("hold pauses both sides", async (t) => {
    const [alice, bob] = await talking(t, "hold");
    await bob.evaluate(() => tab.call.hold(true));
    for (const page of [alice, bob])
      await waitFor(page, () => !tab.connection.getSenders()[0]!.getParameters().encodings[0]!.active);
    await bob.evaluate(() => tab.call.hold(false));
    for (const page of [alice, bob]) await decodes(page, 1);
  });
});
