/** <ringfleet-call> with devices that fail, and on a page with other things. It runs in Chromium and in Firefox. */

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import type { TestContext } from "node:test";
import type { Page } from "playwright-core";
import type { Client } from "../src/index.js";
import type { RingfleetCallElement } from "../src/ui.js";
import { inFirefox } from "./browsers.js";
import { inspect, part, press, reaches, shows } from "./element-page.js";
import type { Probe } from "./element-page.js";
import { api, caller, dial, holds, newPage, open, patient, plays, site, useNode, uses } from "./element-rig.js";
import { until } from "./phone.js";

// The globals of a page.
declare const element: RingfleetCallElement;
declare const probe: Probe;
declare const ringfleet: { Client: typeof Client };
declare const notifications: string[];

const click = (page: Page, name: string) => page.getByRole("button", { name, exact: true }).click();
const list = (page: Page, name: string) => page.getByRole("combobox", { name });

/** Waits until the tracks of exactly these devices are on the connection. */
function sends(page: Page, wanted: string) {
  const labels = () =>
    probe.tracks
      .filter((track) =>
        probe.connections
          .at(-1)
          ?.getSenders()
          .some((sender) => sender.track === track),
      )
      .filter((track) => track.readyState === "live")
      .map((track) => track.label + (track.enabled ? "" : " (muted)"))
      .sort()
      .join(", ");
  return until(async () => (await page.evaluate(labels)) === wanted, `the page sends "${wanted}"`);
}

/** Waits until new audio packets arrive on the track that the page plays. */
async function hears(page: Page) {
  const packets = async () => {
    const { srcObject, paused } = element.shadowRoot!.querySelector("audio")!;
    if (!srcObject || paused) return 0;
    let count = 0;
    const stats = await probe.connections.at(-1)!.getStats((srcObject as MediaStream).getTracks()[0]);
    stats.forEach((s: RTCInboundRtpStreamStats) => s.type === "inbound-rtp" && (count += s.packetsReceived!));
    return count;
  };
  const before = await page.evaluate(packets);
  await until(async () => (await page.evaluate(packets)) > before + 10, "sound arrives");
}

/** Returns a page that has accepted the call of a user without a browser. */
async function answered(t: TestContext, user: string, video = false) {
  const [page, peer] = await Promise.all([open(t, user), caller(t, `doctor-${user}`, "Dr. Okafor")]);
  const call = peer.call(user, { ...patient, video });
  await click(page, "Accept");
  await holds(page, () => element.call!.joinable);
  return { page, call };
}

// In Firefox a key press fails while another test has windows open.
describe("the element in trouble", { concurrency: inFirefox ? 1 : 2, timeout: 600_000 }, () => {
  test("the menu changes devices during a call, and the default replaces an unplugged headset", async (t) => {
    const [bob, alice] = [await open(t, "bob"), await open(t, "alice")];
    await dial(alice, "bob");
    await click(bob, "Accept");
    await sends(alice, "Built-in microphone, Front camera");
    await press(alice, "Devices");
    await alice.locator("select:focus").press("End");
    await list(alice, "Camera").selectOption("Back camera");
    await sends(alice, "Back camera, USB headset");
    // These steps need a sound output, which only Chromium is started with.
    if (!inFirefox) {
      await alice.locator("[role=meter]:not([aria-valuenow='0'])").waitFor();
      const [id] = await list(alice, "Speaker").selectOption({ index: 2 });
      await until(async () => (await part(alice, "remote-audio").evaluate((e: HTMLAudioElement) => e.sinkId)) === id);
    }
    await inspect(alice, "connected", "Microphone", "menu");
    await alice.keyboard.press("Escape");
    await alice.locator("button.devices[aria-expanded=false]:focus").waitFor();
    if (!inFirefox) await holds(alice, () => probe.tones.every(({ state }) => state === "closed"));

    await click(alice, "Mute");
    await Promise.all([
      shows(alice, "Your microphone is now Built-in microphone"),
      alice.evaluate(() => probe.plug("USB headset", false)),
    ]);
    await sends(alice, "Back camera, Built-in microphone (muted)");
    await click(alice, "Unmute");
    await hears(bob);

    // The next page finds only one of the two remembered devices.
    await alice.reload();
    await sends(alice, "Back camera, Built-in microphone");
    await alice.evaluate(() => probe.plug("USB headset", true));
    await sends(alice, "Back camera, USB headset");

    await alice.evaluate(() => probe.plug("Back camera", false));
    await shows(alice, "The camera was disconnected");
    await alice.evaluate(() => ["Built-in microphone", "USB headset"].forEach((name) => probe.plug(name, false)));
    await shows(bob, "Has no working microphone");
    await alice.evaluate(() => probe.plug("Built-in microphone", true));
    await sends(alice, "Built-in microphone");
    await hears(bob);
  });

  test("a user hears during the prompt, a dismissed prompt is not repeated, and loss gets a warning", async (t) => {
    const [carol, dave] = await Promise.all([open(t, "carol"), open(t, "dave")]);
    await carol.evaluate(() => void (probe.prompt = new Promise((resolve) => (probe.allow = resolve))));
    await dial(carol, "dave");
    await click(dave, "Accept");
    await hears(carol);
    await plays(carol);
    await inspect(dave, "connected", "Has not allowed the microphone yet", "peer-waiting");

    await carol.evaluate(() => {
      probe.errors = { audio: "NotAllowedError", video: "NotAllowedError" };
      probe.allow!();
    });
    await shows(dave, "Has a blocked microphone");
    await inspect(carol, "connected", "dave cannot hear you", "microphone-blocked");
    assert.equal(await carol.evaluate(() => probe.requests.length), 1);
    await carol.evaluate(() => (probe.errors = {}));
    await click(carol, "Try again");
    await hears(dave);
    await dave.locator(".badge").waitFor({ state: "hidden" });

    // Loopback loses nothing, so the statistics are changed: 3 packets are lost for each 7 that arrive.
    await dave.evaluate(() => {
      const connection = probe.connections[0]!;
      const getStats = connection.getStats.bind(connection);
      connection.getStats = async () => {
        const stats = new Map<string, object>();
        (await getStats()).forEach((s: RTCInboundRtpStreamStats) => {
          stats.set(
            s.id,
            s.type === "inbound-rtp" ? { ...s, packetsLost: Math.round((s.packetsReceived! * 3) / 7) } : s,
          );
        });
        return stats;
      };
    });
    await inspect(dave, "connected", "The sound may break up", "poor");

    await click(dave, "Minimize");
    await inspect(dave, "connected", "carol", "small-warning");
    await hears(dave);
    // The real statistics would keep the warning on a busy machine, which plays late.
    await dave.evaluate(() => void (probe.connections[0]!.getStats = () => Promise.resolve(new Map())));
    await dave.locator(".quality").waitFor({ state: "hidden" });
  });

  test("a reload keeps the back camera, and a second tab continues the call as it was left", async (t) => {
    await useNode(t, "--device-policy", "single");
    const { page: first, call } = await answered(t, "erin", true);
    await first.evaluate(() => void Object.defineProperty(navigator, "maxTouchPoints", { value: 5 }));
    await click(first, "Switch camera");
    await sends(first, "Back camera, Built-in microphone");
    await first.reload();
    await sends(first, "Back camera, Built-in microphone");
    await first.evaluate(() => element.call!.setCameraOff(true));
    await uses(first, "audio");
    await click(first, "Turn camera on");
    await click(first, "Mute");
    await click(first, "Hold");
    await until(() => call.members.every(({ held, muted, cameraOff }) => held && muted && !cameraOff));
    await first.evaluate(() => (element.endedMs = Infinity));

    const second = await open(t, "erin");
    await click(second, "Continue here");
    await click(second, "Resume");
    await sends(second, "Built-in microphone (muted)");
    await until(() => call.members.every(({ held, muted, cameraOff }) => !held && muted && cameraOff));
    await inspect(first, "ended", "You logged in on another tab", "displaced");
    await click(first, "Close");
    await inspect(first, "idle", "Your calls now ring on another tab", "use-here");
    await click(first, "Use here");
    await inspect(first, "idle", "Your call with Dr. Okafor is waiting", "continue-here");
    await call.hangUp();
    await part(first, "prompt").waitFor({ state: "hidden" });
  });

  test("a client that cannot join does not look for a call to continue", async (t) => {
    const page = await open(t, "nina");
    const searches = (joinable: boolean) =>
      page.evaluate(async (joinable) => {
        const client = new ringfleet.Client("ws://localhost:8080", { user: "nina", joinable });
        await client.login();
        let asked = false;
        client.ongoingCalls = () => {
          asked = true;
          return Promise.resolve([]);
        };
        element.client = client;
        return asked;
      }, joinable);
    assert.deepEqual([await searches(true), await searches(false)], [true, false]);
  });

  test("no other camera replaces a chosen camera that is in use", async (t) => {
    const { page } = await answered(t, "olga", true);
    await uses(page, "audio video");
    await page.evaluate(() => (probe.busy = "Back camera"));
    await click(page, "Devices");
    await list(page, "Camera").selectOption("Back camera");
    await page.locator(".problem").waitFor();
    assert.equal(await page.evaluate(() => element.call!.cameraOff), true);
    await uses(page, "audio");
  });

  test("the first page rings and rejoins after a 502, and a lost call is not shown as a hang-up", async (t) => {
    const [page, grace] = await Promise.all([newPage(t, /502|establish a connection/), caller(t, "grace")]);
    await page.addInitScript(() => isSecureContext && sessionStorage.setItem("badGateway", "once"));
    await page.goto(`${site}#frank`);
    const call = grace.call("frank", patient);
    await click(page, "Accept");
    await holds(page, () => element.call!.joinable);
    await Promise.all([new Promise<void>((resolve) => call.on("peerJoined", resolve)), page.reload()]);
    await uses(page, "audio");
    await page.evaluate(() => (element.endedMs = Infinity));
    await grace.logout(); // a page that does not come back ends its call with the same reason
    await shows(page, "The connection was lost");
  });

  test("a call can be accepted above a dialog or a backdrop, while a text field keeps the focus", async (t) => {
    const [page, ivan] = await Promise.all([open(t, "heidi"), caller(t, "ivan", "Dr. Okafor")]);
    for (const tag of ["dialog", "aside"]) {
      await page.evaluate((name) => {
        const cover = Object.assign(document.createElement(name), { id: "cover", ariaLabel: "Form" });
        const field = cover.appendChild(Object.assign(document.createElement("input"), { ariaLabel: "Notes" }));
        document.body.append(cover);
        if (cover instanceof HTMLDialogElement) cover.showModal();
        else cover.style.cssText = "position: fixed; inset: 0; z-index: 2147483647";
        field.focus();
      }, tag);
      const call = ivan.call("heidi", patient);
      await reaches(page, "incoming");
      await page.keyboard.type("a b\n");
      assert.equal(await page.getByLabel("Notes").inputValue(), "a b");
      await page.locator("ringfleet-overlay [aria-live=assertive]", { hasText: "Incoming call" }).waitFor();
      if (tag === "dialog") await inspect(page, "incoming", "Incoming call", "above-dialog");
      await click(page, "Accept");
      await press(page, "Mute");
      await until(() => call.members[0]!.muted!);
      await page
        .locator("#cover")
        .evaluate((cover) => (cover instanceof HTMLDialogElement ? cover.close() : cover.remove()));
      await page.locator("ringfleet-overlay").waitFor({ state: "detached" });
      await click(page, "Hang up");
      await call.ended;
      await page.evaluate(() => document.querySelector("dialog")?.remove());
    }
  });

  test("a transfer shows names instead of ids, also if it returns to a page that has not seen the name", async (t) => {
    const [desk, patient, doctor] = await Promise.all([
      open(t, "desk", { user: "u_1", name: "Desk" }),
      open(t, "patient", { user: "u_2", name: "Maria" }),
      open(t, "doctor", { user: "u_3", name: "Dr. Lee" }),
    ]);
    await dial(patient, "u_1", false);
    await reaches(desk, "incoming");
    await click(desk, "Accept");
    await reaches(desk, "connected");
    await desk.evaluate(() => void (element.pickUser = () => "u_3"));
    await click(desk, "Transfer");
    await click(desk, "Transfer now");
    await inspect(patient, "connecting", "You are being transferred", "being-transferred");
    await desk
      .getByText(/Transferred to (u_3|Dr. Lee)/)
      .first()
      .waitFor();
    await desk.evaluate(async () => {
      const { client } = element;
      element.client = undefined; // the element forgets the names
      await Promise.resolve();
      element.client = client;
    });
    await shows(patient, "Dr. Lee");
    await click(doctor, "Decline");
    await inspect(desk, "incoming", "Still waiting: Dr. Lee declined", "returned-name");
  });

  test("a call in a hidden tab is in the title, and in a notification if that is allowed", async (t) => {
    const [page, ken] = await Promise.all([open(t, "judy"), caller(t, "ken")]);
    // A headless browser hides no tab, and has nowhere to show a notification.
    await page.evaluate(() => {
      Object.defineProperty(document, "hidden", { value: true, writable: true });
      class Recorded {
        static permission = "default";
        constructor(title: string, { body }: NotificationOptions) {
          notifications.push(`${title}, ${body!}`);
        }
        close() {
          notifications.push("closed");
        }
      }
      Object.assign(window, { notifications: [], Notification: Recorded });
    });
    const missed = ken.call("judy", patient);
    await holds(page, () => document.title === "ken: Incoming call");
    await missed.hangUp();
    await holds(page, () => document.title === "Calls");

    await page.evaluate('Notification.permission = "granted"');
    ken.call("judy", { ...patient, video: true });
    await holds(page, () => document.title === "ken: Incoming video call");
    await page.evaluate('document.title = "Inbox"');
    await holds(page, () => document.title === "ken: Incoming video call");
    await page.evaluate('document.hidden = false; document.dispatchEvent(new Event("visibilitychange"))');
    await holds(page, () => document.title === "Inbox");
    assert.deepEqual(await page.evaluate(() => notifications), ["ken, Incoming video call", "closed"]);

    // The service worker's notification has buttons, so it is the one that stays.
    await page.evaluate("document.hidden = true");
    await holds(page, () => notifications.length === 3);
    await page.evaluate(() => {
      const data = { ringfleet: "shown", invitation: element.call!.id };
      navigator.serviceWorker.dispatchEvent(new MessageEvent("message", { data }));
    });
    assert.deepEqual(await page.evaluate(() => notifications.slice(3)), ["closed"]);
    assert.equal(await page.title(), "ken: Incoming video call");
  });

  test("an audio call on a phone can be made small, and counts down to its time limit", async (t) => {
    const [mike, lena] = [await open(t, "mike"), await open(t, "lena")];
    await dial(lena, "mike", false);
    await click(mike, "Accept");
    await press(lena, "Minimize");
    await inspect(lena, "connected", "mike", "small");
    await lena.getByLabel("User").click(); // it fails while something covers the field
    await press(lena, "Show the call");

    const endIn = async (ms: number) => {
      const [id, talkMs] = await lena.evaluate(() => [element.call!.id, element.call!.talkMs] as const);
      const response = await fetch(`http://${api}/ringfleet.api.v1.CallLimitService/SetCallLimit`, {
        method: "POST",
        headers: { "Content-Type": "application/json" },
        body: JSON.stringify({ user: "lena", invitation_id: id, max_talk_ms: talkMs + ms }),
      });
      assert.ok(response.ok, await response.text());
    };
    await endIn(59_000);
    await inspect(lena, "connected", "The call ends in 0:", "countdown");
    const countdown = lena.locator(".countdown");
    await countdown.filter({ hasNotText: await countdown.innerText() }).waitFor();
    await endIn(600_000);
    await countdown.waitFor({ state: "hidden" });
  });
});
