/** <ringfleet-call> when its screen changes by itself, when its page reloads, and when nobody looks. */

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import type { TestContext } from "node:test";
import type { Page } from "playwright-core";
import type { Call, Client, IncomingCall } from "../src/index.js";
import type { RingfleetCallElement } from "../src/ui.js";
import type { Line } from "../src/ui/line.js";
import { Names } from "../src/ui/names.js";
import { failedAddText, statusOf } from "../src/ui/status.js";
import { clickOnChange, inspect, part, press, reaches, shows } from "./element-page.js";
import type { Probe } from "./element-page.js";
import { caller, dial, holds, open, patient, uses } from "./element-rig.js";
import { until } from "./phone.js";

// The globals of a page.
declare const element: RingfleetCallElement;
declare const probe: Probe;
declare const ringfleet: { Client: typeof Client };

const button = (page: Page, name: string) => page.getByRole("button", { name, exact: true });
const click = (page: Page, name: string) => button(page, name).click();
const nextCall = (client: Client) => new Promise<IncomingCall>((resolve) => client.on("call", resolve));
const callsOf = (page: Page) => page.evaluate(() => element.client!.calls.map((call) => `${call.peer} ${call.state}`));

/** Returns a desk that talks to a patient, and a doctor. The users' ids end with `id`. */
async function clinic(t: TestContext, id: string) {
  const [desk, visitor, doctor] = await Promise.all([
    open(t, `desk${id}`),
    caller(t, `patient${id}`, "Maria", { groups: true }),
    caller(t, `doctor${id}`, "Dr. Lee", { groups: true }),
  ]);
  const waiting = visitor.call(`desk${id}`, patient);
  await click(desk, "Accept");
  const ring = nextCall(doctor);
  await click(desk, "Transfer");
  await desk.keyboard.type(doctor.user);
  return { desk, waiting, doctor, ring };
}

async function askFirst(desk: Page, ring: Promise<IncomingCall>): Promise<Call> {
  await click(desk, "Ask first");
  await (await ring).accept();
  await button(desk, "Connect with Dr. Lee").waitFor();
  return ring;
}

test("only a call that is not allowed reads as forbidden", () => {
  const cases = [
    [undefined, "forbidden", "forbidden"],
    ["PLACES_TAKEN", "tooManyCalls", "tooManyCalls"],
    ["ADDRESS_RATE", "tooManyCalls", "tooManyCalls"],
    ["NOBODY_TO_RING", "unreachable", "addUnreachable"],
    ["ENDED_BY_BACK_END", "ended", "addFailed"],
    ["NO_RELAY", "failed", "addFailed"],
  ] as const;
  for (const [cause, ofCall, ofAdd] of cases) {
    const outcome = { outcome: "failed", code: "FORBIDDEN", cause } as const;
    const textOf = (invitations: object[]) => {
      const call = { state: "ended", direction: "outgoing", outcome, invitations, end: { by: "self" } };
      return statusOf({ call, over: true, names: new Names() } as unknown as Line)[1];
    };
    const seen = [textOf([{ outcome }]), textOf([{ outcome }, { outcome }]), failedAddText({ user: "dave", outcome })];
    assert.deepEqual(seen, [ofCall, ofCall, ofAdd], cause ?? "no cause");
  }
});

describe("the changing element", { concurrency: 2, timeout: 600_000 }, () => {
  test("a Hang up that comes 0.3 s after the colleague's does not cut off the patient", async (t) => {
    const { desk, waiting, ring } = await clinic(t, "1");
    const asked = await askFirst(desk, ring);
    const late = await button(desk, "Hang up").evaluateHandle(clickOnChange, 300);
    await asked.hangUp();
    assert.equal(await late.evaluate(({ hit }) => hit), "Hang up");
    assert.deepEqual(await callsOf(desk), ["patient1 active"]);
    await click(desk, "Hang up");
    await waiting.ended;
  });

  test("a click or a key does not act on a button that has just changed", async (t) => {
    const [page, ann, ben] = await Promise.all([open(t, "cem"), caller(t, "ann"), caller(t, "ben")]);
    const first = ann.call("cem", patient);
    await reaches(page, "incoming");
    ben.call("cem", patient);
    await part(page, "banner").waitFor();
    const late = await part(page, "controls").locator(".accept").evaluateHandle(clickOnChange, 0);
    await first.hangUp();
    assert.equal(await late.evaluate(({ hit }) => hit), "Accept");
    assert.deepEqual(await callsOf(page), ["ben ringing"]);

    await click(page, "Accept");
    const isMuted = await button(page, "Mute").evaluate(async (mute: HTMLElement) => {
      mute.focus();
      element.call!.mute(true);
      await new Promise((resolve) => setTimeout(resolve));
      mute.click();
      return element.call!.muted;
    });
    assert.ok(isMuted, "a key that was meant to mute has unmuted");
  });

  test("Connect is there again after a transfer has returned, and after a reload", async (t) => {
    const { desk, doctor, ring } = await clinic(t, "2");
    await askFirst(desk, ring);
    const transfer = nextCall(doctor);
    await click(desk, "Connect with Dr. Lee");
    await (await transfer).hangUp();
    await click(desk, "Accept");
    await button(desk, "Connect with Maria").waitFor();
    await desk.reload();
    await button(desk, "Connect with Maria").waitFor();
  });

  test("a transfer is shown after a reload, and the same device can take it back", async (t) => {
    const { desk, ring } = await clinic(t, "3");
    await click(desk, "Transfer now");
    await shows(desk, "Transferred to");
    const login = await desk.evaluate(() => ({ user: element.client!.user, device: element.client!.device }));
    await desk.reload();
    await inspect(desk, "idle", "Transferred to", "earlier-transfer");
    assert.equal(await button(desk, "Take back").count(), 0, "the node would not answer another device");
    await desk.evaluate((own) => (element.client = new ringfleet.Client("ws://localhost:8080", own)).login(), login);
    await click(desk, "Take back");
    await shows(desk, "you took the call back");
    await (
      await ring
    ).ended;
  });

  test("a silenced ring stays silent on the next page, and a small call stays small", async (t) => {
    const [page, dee] = await Promise.all([open(t, "eve"), caller(t, "dee")]);
    dee.call("eve", patient);
    await click(page, "Silence the ring");
    await page.reload();
    await reaches(page, "incoming");
    assert.equal(await page.evaluate(() => probe.tones.length), 0);
    await click(page, "Accept");
    await holds(page, () => element.call!.joinable);
    await click(page, "Minimize");
    await page.reload();
    await button(page, "Show the call").waitFor();
  });

  test("a missed call, and a call that was refused as busy, stay until they are dismissed", async (t) => {
    const [page, fay, gus, hal] = await Promise.all([
      open(t, "ida"),
      caller(t, "fay"),
      caller(t, "gus"),
      caller(t, "hal"),
    ]);
    await page.evaluate(() => (element.endedMs = 0));
    const missed = fay.call("ida", patient);
    await reaches(page, "incoming");
    await missed.hangUp();
    await inspect(page, "idle", "Missed call from fay", "missed-card");

    const talk = gus.call("ida", patient);
    await click(page, "Accept");
    await until(() => talk.state === "active");
    assert.equal((await hal.call("ida").answered).reason, "CALLEE_BUSY");
    await shows(page, "Missed call from hal and 1 more");
    await talk.hangUp();
    await reaches(page, "idle");
    await page.reload();
    await shows(page, "Missed call from hal");
    const guarded = await page.getByRole("button", { name: "Dismiss" }).evaluateHandle((button) => {
      const seen = { guard: false };
      new MutationObserver(() => (seen.guard ||= button.hasAttribute("data-unseen"))).observe(button, {
        attributes: true,
      });
      return seen;
    });
    await page.getByRole("button", { name: "Dismiss" }).hover();
    await guarded.evaluate((seen) => (seen.guard = false));
    await click(page, "Dismiss");
    await shows(page, "Missed call from fay");
    assert.ok(await guarded.evaluate((seen) => seen.guard), "a double click would dismiss the next caller, too");
    await page.evaluate(() => element.toggleAttribute("no-missed"));
    await part(page, "prompt").waitFor({ state: "hidden" });
    await page.evaluate(() => element.toggleAttribute("no-missed"));
    await dial(page, "fay", false);
    await shows(page, "fay");
    assert.equal(await page.getByText("Missed call").count(), 0, "a call back has left the notice");
  });

  test("no text covers a button on a small display", async (t) => {
    const [page, kim, leo] = await Promise.all([
      open(t, "jo", { callWaiting: true }),
      caller(t, "kim", "Dr. Kim Okafor-Lindqvist", { groups: true }),
      caller(t, "leo", "Leo Marchetti"),
    ]);
    await page.evaluate(() => void Object.defineProperty(navigator, "maxTouchPoints", { value: 5 }));
    await page.evaluate(() => (probe.errors.audio = "NotReadableError"));
    kim.call("jo", { ...patient, video: true });
    await click(page, "Accept");
    await uses(page, "video");
    leo.call("jo", { ...patient, video: true });
    await part(page, "banner").waitFor();
    for (const [width, height] of [
      [320, 568],
      [640, 320],
    ] as const) {
      await page.setViewportSize({ width, height });
      await inspect(page, "no-media", "cannot hear you", `crowded-${width}`);
    }
  });

  test("the Tab key stays in a panel that covers the page, and leaves a small one", async (t) => {
    const [page, max] = await Promise.all([open(t, "lou"), caller(t, "max")]);
    await page.getByLabel("User").focus();
    max.call("lou", patient);
    await reaches(page, "incoming");
    const isInside = () => page.evaluate(() => document.activeElement === element);
    for (const key of ["Tab", "Shift+Tab"])
      for (let presses = 0; presses < 5; presses++) {
        await page.keyboard.press(key);
        assert.ok(await isInside(), `${key} has left the panel`);
      }
    await press(page, "Accept");
    await press(page, "Minimize");
    await page.keyboard.press("Shift+Tab");
    assert.ok(!(await isInside()));
  });

  test("the speaker for the ring can be chosen before the first call", async (t) => {
    const [page, ned] = await Promise.all([open(t, "ola"), caller(t, "ned")]);
    await page.evaluate(() => element.showDevices());
    const [id] = await page.getByRole("combobox", { name: "Ring on" }).selectOption({ index: 2 });
    await inspect(page, "idle", "Ring on", "setup");
    assert.equal(await page.evaluate(() => localStorage.getItem("ringfleet:ringer")), id);
    await uses(page, "audio");
    ned.call("ola", patient);
    await reaches(page, "incoming");
    await uses(page, "");
  });
});
