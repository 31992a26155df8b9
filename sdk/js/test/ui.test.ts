/** <ringfleet-call> in Chromium, on the page of docs/apps/web-element.md. */

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import type { TestContext } from "node:test";
import { createElement } from "react";
import { renderToString } from "react-dom/server";
import type { IncomingCall } from "../src/index.js";
import { defaultTexts } from "../src/ui.js";
import type { RingfleetCallElement } from "../src/ui.js";
import type { connect } from "../src/webrtc.js";
import { inspect, manualPage, part, press, reaches, shows } from "./element-page.js";
import type { Probe } from "./element-page.js";
import { caller, dial, files, holds, newPage, node, open, patient, plays, site, uses } from "./element-rig.js";
import { bundleSnippet, codeBelow } from "./manual.js";
import { until } from "./phone.js";

// The globals of a page.
declare const element: RingfleetCallElement;
declare const probe: Probe;
declare const ringfleetWebRTC: { connect: typeof connect };
declare const plainCall: IncomingCall;

/** Opens a page that accepts a call with `connect` instead of the element. Its tracks belong to no stream. */
async function openPlain(t: TestContext, user: string) {
  const page = await open(t, user);
  await page.evaluate(
    files.get("/node_modules/ringfleet/dist/webrtc.js")! + ";window.ringfleetWebRTC = ringfleetWebRTC",
  );
  await page.evaluate(async () => {
    element.remove();
    const video = Object.assign(document.createElement("video"), { autoplay: true, muted: true });
    document.body.append(video);
    const stream = await navigator.mediaDevices.getUserMedia({ video: true });
    element.client!.on("call", (call) => {
      Object.assign(window, { plainCall: call });
      ringfleetWebRTC.connect(call, () => {
        const connection = new RTCPeerConnection();
        connection.addTrack(stream.getTracks()[0]!);
        connection.ontrack = ({ streams }) => (video.srcObject = streams[0]!);
        return connection;
      });
      void call.accept();
    });
  });
  return page;
}

/** Runs in a page of `openPlain`, and returns whether its video shows anything but black. */
function hasPicture() {
  const context = new OffscreenCanvas(1, 1).getContext("2d")!;
  context.drawImage(document.querySelector("video")!, 0, 0, 1, 1);
  return context.getImageData(0, 0, 1, 1).data[1]! > 30;
}

describe("the element", { concurrency: 2, timeout: 600_000 }, () => {
  test("the manual's page goes through each state of a video call by keyboard", async (t) => {
    assert.ok(manualPage.trim().split("\n").length <= 15);
    const [alice, bob] = await Promise.all([open(t, "alice"), open(t, "bob")]);
    await bob.getByLabel("User").focus();
    await alice.getByLabel("User").fill("bob");
    await press(alice, "Call");
    await inspect(alice, "calling", "Ringing…");
    await bob.keyboard.type("a b\n");
    assert.equal(await bob.getByLabel("User").inputValue(), "a b");
    await inspect(bob, "incoming", "Incoming video call");
    assert.equal(await bob.locator("[aria-live=assertive]").textContent(), "alice: Incoming video call");
    assert.equal(await bob.evaluate(() => probe.requests.length + probe.tracks.length), 0);
    assert.equal(await bob.evaluate(() => element.shadowRoot!.getAnimations().length), 0);
    await holds(bob, () => probe.tones[0]!.state === "running");

    await bob.evaluate(() => void (probe.prompt = new Promise((resolve) => (probe.allow = resolve))));
    await press(bob, "Accept");
    await inspect(bob, "connected", "Allow access", "permission");
    await bob.evaluate(() => probe.allow!());
    for (const page of [alice, bob]) await plays(page);
    await inspect(alice, "connected", "Connected");
    await holds(bob, () => probe.tones.every(({ state }) => state === "closed"));

    for (const first of [true, false]) {
      await press(bob, "Share screen");
      await plays(alice, "remote-screen");
      if (first) await inspect(alice, "connected", "Connected", "screen");
      await press(bob, "Stop sharing");
      await part(alice, "remote-screen").waitFor({ state: "hidden" });
    }
    assert.equal(await bob.evaluate(() => probe.connections[0]!.getTransceivers().length), 3);

    await press(alice, "Hold");
    await inspect(alice, "held", "On hold");
    await inspect(bob, "held", "alice put you on hold", "held-by-peer");
    await press(alice, "Resume");
    await press(bob, "Turn camera off");
    await press(bob, "Turn camera on");
    await plays(alice);
    await press(bob, "Turn camera off");
    await press(bob, "Mute");
    await uses(bob, "muted");
    await inspect(alice, "connected", "Muted", "peer-muted");
    assert.ok(await part(alice, "remote-video").isHidden());

    await alice.evaluate(() => probe.connections[0]!.close());
    await inspect(alice, "reconnecting", "Reconnecting…");
    await alice.evaluate("{ const now = performance.now.bind(performance); performance.now = () => now() + 15000; 0 }");
    await inspect(alice, "no-media", "No audio or video");

    await bob.reload();
    await plays(bob);
    await uses(bob, "muted"); // the reload has turned nothing on
    await press(bob, "Turn camera on");
    await plays(alice);

    await press(bob, "Hang up");
    await inspect(alice, "ended", "bob hung up");
    for (const page of [alice, bob]) await uses(page, "");
    await press(alice, "Close");
    await reaches(alice, "idle");
    assert.equal(await alice.evaluate(() => document.activeElement!.textContent), "Call");
  });

  test("a call continues without a camera, and a second call puts it on hold", async (t) => {
    const [carol, dave] = await Promise.all([open(t, "carol"), open(t, "dave", { callWaiting: true })]);
    await carol.evaluate(() => (probe.errors.video = "NotAllowedError"));
    await carol.evaluate(() => (probe.permissions.camera = "denied"));
    await dial(carol, "dave");
    await press(dave, "Audio only");
    await inspect(carol, "connected", defaultTexts.cameraDenied, "camera-blocked");
    for (const page of [carol, dave]) await uses(page, "audio");
    for (const [error, key] of [
      ["NotFoundError", "cameraMissing"],
      ["NotReadableError", "cameraBusy"],
      ["", "connected"],
    ] as const) {
      await carol.evaluate((name) => (probe.errors.video = name), error);
      await press(carol, "Turn camera on");
      await shows(carol, defaultTexts[key]);
    }
    await uses(carol, "audio video");
    await carol.evaluate(() => {
      Object.defineProperty(navigator, "maxTouchPoints", { value: 5 });
    });
    await press(carol, "Switch camera");
    await holds(carol, () => probe.tracks.map((track) => track.readyState).join() === "live,ended,live");
    await plays(dave);

    const second = (await caller(t, "erin")).call("dave", { ...patient, video: true });
    await inspect(dave, "connected", "Incoming video call", "second-call");
    await press(dave, "Accept");
    await reaches(carol, "held");
    await holds(dave, () => probe.connections[0]!.getSenders()[0]!.getParameters().encodings[0]!.active === false);
    await press(dave, "Resume");
    await reaches(carol, "connected");
    await until(() => second.peerHeld);
    await second.hangUp();
    await shows(dave, "erin hung up");
    await uses(dave, "audio");

    // An element of another document gets its class only when it is inserted, after the property was set.
    await dave.evaluate(() => {
      const early = document.implementation.createHTMLDocument().createElement("ringfleet-call");
      element.replaceWith(Object.assign(early, { client: element.client }));
    });
    await plays(dave);
    await dave.evaluate(() => document.querySelector("ringfleet-call")!.remove());
    await shows(carol, "dave hung up");
    await uses(dave, "");
  });

  test("a peer without the element keeps no picture of a camera that is off, and gets nothing on hold", async (t) => {
    const [lena, mike] = await Promise.all([open(t, "lena"), openPlain(t, "mike")]);
    await dial(lena, "mike");
    await holds(mike, hasPicture);
    await press(lena, "Turn camera off");
    await until(async () => !(await mike.evaluate(hasPicture)), "the picture is black");

    // A malformed report changes nothing.
    await mike.evaluate(() => plainCall.send("null"));
    await mike.evaluate(() => plainCall.send('{"webrtc":"devices","screen":{}}'));
    await mike.evaluate(() => plainCall.mute(true));
    await shows(lena, "Muted");
    await uses(lena, "audio");
    await press(lena, "Turn camera on");
    await holds(mike, hasPicture);

    // An app without the element has only the seat.
    await plays(lena);
    await mike.evaluate(() => plainCall.setCameraOff(true));
    await part(lena, "remote-video").waitFor({ state: "hidden" });
    await mike.evaluate(() => plainCall.setCameraOff(false));

    await press(lena, "Hold");
    await lena.reload();
    await holds(lena, () => element.state === "held" && element.call!.media === "connected");
    await uses(lena, "muted video");
    const sent = await lena.evaluate(async () => {
      let bytes = 0;
      (await probe.connections[0]!.getStats()).forEach((s: RTCOutboundRtpStreamStats) => {
        if (s.type === "outbound-rtp") bytes += s.bytesSent!;
      });
      return bytes;
    });
    assert.equal(sent, 0);
    await press(lena, "Resume");
    await uses(lena, "audio video");
    await holds(mike, hasPicture);

    await plays(lena);
    await mike.evaluate(() => probe.connections[1]!.removeTrack(probe.connections[1]!.getSenders()[0]!));
    await part(lena, "remote-video").waitFor({ state: "hidden" });
  });

  test("a call that a push has accepted moves away, and comes back without the camera", async (t) => {
    const [nina, oscar] = await Promise.all([open(t, "nina"), caller(t, "oscar")]);
    await nina.evaluate(() => element.client!.logout());
    const call = oscar.call("nina", { ...patient, video: true });
    await until(() => !!call.id);
    const push = { invitation: call.id, caller: "oscar", video: "true" };
    await nina.evaluate((data) => element.client!.expect(data).accept(), push);
    await uses(nina, "audio video");
    await holds(nina, () => element.call!.joinable);

    await (await caller(t, "nina")).join(call.id);
    await uses(nina, "");
    await nina.evaluate(async (id) => {
      await element.client!.login();
      await element.client!.join(id);
    }, call.id);
    await uses(nina, "audio");
  });

  test("a hold stops sharing, and a call that is answered in the background starts on hold", async (t) => {
    const [peggy, quinn, rita] = await Promise.all([open(t, "peggy"), caller(t, "quinn"), caller(t, "rita")]);
    quinn.on("call", (call) => void call.accept());
    const second = new Promise<IncomingCall>((resolve) => rita.on("call", resolve));
    await dial(peggy, "quinn", false);
    await press(peggy, "Share screen");
    await uses(peggy, "audio video");
    await dial(peggy, "rita", false);
    await press(peggy, "Resume");
    await uses(peggy, "audio audio");

    // The first call goes on, although the client has no callWaiting.
    await (await second).accept();
    await until(async () => (await second).peerHeld);
    const calls = () => element.client!.calls.map((call) => [call.peer, call.state, call.held, call === element.call]);
    assert.deepEqual(await peggy.evaluate(calls), [
      ["quinn", "active", false, true],
      ["rita", "active", true, false],
    ]);
  });

  test("a camera that opens during the prompt for the microphone is not shown as off", async (t) => {
    const page = await open(t, "sybil");
    await page.evaluate(() => {
      const prompt = new Promise<void>((resolve) => (probe.allow = resolve));
      element.mediaDevices = {
        async getUserMedia(wanted) {
          if (wanted!.audio && wanted!.video) throw new DOMException("", "NotReadableError");
          if (wanted!.audio) await prompt;
          return navigator.mediaDevices.getUserMedia(wanted);
        },
      };
    });
    await dial(page, "nobody");
    await press(page, "Turn camera off");
    await press(page, "Turn camera on");
    await uses(page, "video");
    await page.evaluate(() => probe.allow!());
    await uses(page, "video audio");
    assert.ok(await page.getByRole("button", { name: "Turn camera off" }).isVisible());
  });

  test("the manual's page says why an id cannot be called, trims it, and does not dial a partner again", async (t) => {
    const [page, uwe] = await Promise.all([newPage(t, /callee must have|cannot invite itself/), caller(t, "uwe")]);
    await page.goto(`${site}#tina`);
    await holds(page, () => element.client!.connection === "connected");
    const call = async (typed: string) => {
      await page.getByLabel("User").fill(typed);
      await page.locator("main button").dispatchEvent("click"); // on a phone, a call covers the button
    };
    const problems = {
      "": "Enter the user",
      " ": "Enter the user",
      tina: "call yourself",
      üwe: "“üwe” is not a valid",
    };
    for (const [typed, message] of Object.entries(problems)) {
      await call(typed);
      await part(page, "prompt").getByText(message).waitFor();
      await press(page, "Dismiss");
      await part(page, "prompt").getByText(message).waitFor({ state: "hidden" });
    }

    uwe.on("call", (incoming) => void incoming.accept());
    await call("uwe ");
    await holds(page, () => element.call?.state === "active");
    const calls = () => page.evaluate(() => element.client!.calls.map(({ peer, held }) => ({ peer, held })));
    await call("uwe");
    assert.deepEqual(await calls(), [{ peer: "uwe", held: false }]);
    await call("tina");
    await shows(page, "call yourself");
    assert.deepEqual(await calls(), [{ peer: "uwe", held: false }]);
  });

  test("names stay text, texts and colours can be replaced, and each ending has its reason", async (t) => {
    const name = `<img src=x> $& ${"مكتب الاستقبال ".repeat(3)}`.trim();
    const [page, grace] = await Promise.all([open(t, "frank"), caller(t, "grace", name)]);
    const missed = grace.call("frank", { ...patient, content: "<b>w</b>".repeat(200) });
    await inspect(page, "incoming", name, "long-name");
    await page.locator("[part=panel]:focus").press("Enter");
    await missed.hangUp();
    await inspect(page, "ended", "Missed call", "missed");

    // The devices open only after the call has ended.
    await page.evaluate(() => void (probe.prompt = new Promise((resolve) => (probe.allow = resolve))));
    grace.on("call", (call) => void call.hangUp("later"));
    await dial(page, "grace");
    for (const text of ["Declined", "“later”"]) await shows(page, text);
    await page.evaluate(() => probe.allow!());
    await holds(page, () => probe.tracks.length === 2);
    await uses(page, "");

    const [script, css] = codeBelow("docs/apps/web-element.md", "Texts and colours");
    files.set("/theme.css", css!).set("/theme.js", await bundleSnippet(script!));
    await page.addStyleTag({ url: "theme.css" });
    await page.evaluate('document.dir = "rtl"; import("/theme.js")');
    const call = grace.call("frank", patient);
    await inspect(page, "incoming", "Annehmen", "themed");
    assert.equal(await part(page, "panel").evaluate((e) => getComputedStyle(e).backgroundColor), "rgb(255, 255, 255)");
    await page.getByRole("button", { name: "Annehmen" }).click();
    await call.answered;
    await page
      .getByRole("button", { name: "Hang up" })
      .evaluate((b) => b.dispatchEvent(new MouseEvent("click", { detail: 2 })));
    assert.equal((await call.hangUp()).by, "self", "a double click has hung up");
    await shows(page, "hat aufgelegt");

    await assert.rejects(page.evaluate('element.texts = { acept: "" }'), /texts.acept does not exist/);
    await page.evaluate(() => element.client!.logout());
    await dial(page, "grace");
    await shows(page, defaultTexts.offline);
    await page.evaluate(() => (element.endedMs = 1));
    await dial(page, "grace");
    await reaches(page, "idle");
    await page.evaluate(() => (element.client = null));
    await assert.rejects(dial(page, "grace"), /dial needs the property client/);
  });

  test("a browser that blocks the tone and the sound gets a button", async (t) => {
    const [heidi, ivan] = await Promise.all([open(t, "heidi"), newPage(t)]);
    // Each command of Playwright counts as a click, so this page watches itself. An open microphone would allow sound.
    await ivan.addInitScript(() => {
      probe.errors.audio = "NotAllowedError";
      setInterval(() => {
        const element = document.querySelector("ringfleet-call");
        if (!element?.shadowRoot?.querySelector(".allow-sound:not([hidden])")) return;
        if (element.state === "incoming") void (element.call as IncomingCall).accept();
        if (element.state === "connected") console.log("blocked");
      }, 100);
    });
    await ivan.goto(`${site}#ivan`);
    await Promise.all([ivan.waitForEvent("console", (m) => m.text() === "blocked"), dial(heidi, "ivan", false)]);
    await inspect(ivan, "connected", "heidi cannot hear you", "sound-blocked");
    await press(ivan, "Turn on sound");
    await holds(ivan, () => element.shadowRoot!.querySelector("audio")!.currentTime > 0);
  });

  test("React hydrates it under StrictMode, replaces it during a call, and unmounts it", async (t) => {
    const html = ["button", "ringfleet-call"].map((tag, i) =>
      renderToString(createElement(tag, null, i ? null : "Call")),
    );
    const app = `${codeBelow("docs/apps/web-element.md", "In React")[0]!}
      import { StrictMode } from "react";
      import { hydrateRoot } from "react-dom/client";
      import * as ringfleet from "ringfleet";
      const client = new ringfleet.Client("${node.url}", { user: "judy" });
      await client.login();
      window.root = hydrateRoot(document.querySelector("main"), <StrictMode><Phone client={client} peer="ken" /></StrictMode>);
      window.replace = () => root.render(<StrictMode><ringfleet-call client={client} inline /></StrictMode>);`;
    files.set("/react.js", await bundleSnippet(app, "tsx"));
    files.set("/react", `<!doctype html><main>${html.join("")}</main><script type="module" src="react.js"></script>`);
    const [judy, ken] = await Promise.all([newPage(t), open(t, "ken")]);
    await judy.goto(`${site}react`);
    await reaches(judy, "idle");
    await press(judy, "Call");
    await press(ken, "Accept");
    await plays(judy);
    await judy.evaluate("replace()");
    await judy.locator("[inline][state=connected]").waitFor();
    await plays(judy);
    assert.deepEqual(await judy.evaluate(() => [probe.connections.length, probe.tracks.length]), [1, 2]);
    await judy.evaluate("root.unmount()");
    await shows(ken, "judy hung up");
    await uses(judy, "");
  });
});
