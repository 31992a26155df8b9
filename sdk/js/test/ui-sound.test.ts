/** What the users of <ringfleet-call> hear, and what it tells them about that. It runs in Chromium and in Firefox. */

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import type { TestContext } from "node:test";
import type { Page } from "playwright-core";
import type { RingfleetCallElement } from "../src/ui.js";
import { inFirefox } from "./browsers.js";
import { inspect, press, reaches, shows } from "./element-page.js";
import type { Probe } from "./element-page.js";
import { caller, dial, holds, open, patient } from "./element-rig.js";
import { until } from "./phone.js";

// The globals of a page.
declare const element: RingfleetCallElement;
declare const probe: Probe;
declare const studio: { tracks: MediaStreamTrack[]; surface: string; speak(): void };

const button = (page: Page, name: string) => page.getByRole("button", { name, exact: true });
const click = (page: Page, name: string) => button(page, name).click();
const announces = (page: Page, text: string) => page.locator("[aria-live=polite]").getByText(text).waitFor();
const skip = inFirefox && !process.env.PULSE_SERVER && "Firefox runs no AudioContext without a sound server";
const pitches = { microphone: 300, screen: 2_000 };

/** Runs in a page. It gives the microphone and the screen a tone each, and records their tracks and all copies. */
function installStudio(hz: typeof pitches) {
  const context = new AudioContext();
  const tracks: MediaStreamTrack[] = [];
  const recorded = (track: MediaStreamTrack) => {
    const clone = track.clone.bind(track);
    track.clone = () => recorded(clone());
    tracks.push(track);
    return track;
  };
  const tone = (frequency: number, volume = new GainNode(context, { gain: 0.2 })) => {
    const [source, output] = [new OscillatorNode(context, { frequency }), context.createMediaStreamDestination()];
    source.connect(volume).connect(output);
    source.start();
    return recorded(output.stream.getTracks()[0]!);
  };
  const voice = new GainNode(context, { gain: 0.2 });
  const speak = () => {
    const syllables = new OscillatorNode(context, { frequency: 2.3, type: "square" });
    syllables.connect(new GainNode(context, { gain: 0.2 })).connect(voice.gain);
    syllables.start();
  };
  Object.assign(window, { studio: { tracks, surface: "browser", speak } });
  element.mediaDevices = {
    enumerateDevices: () => navigator.mediaDevices.enumerateDevices(),
    getUserMedia: () => Promise.resolve(new MediaStream([tone(hz.microphone, voice)])),
    async getDisplayMedia(options) {
      const stream = await navigator.mediaDevices.getDisplayMedia({ video: true });
      stream.getTracks()[0]!.getSettings = () => ({ displaySurface: studio.surface });
      if (options?.audio) stream.addTrack(tone(hz.screen));
      return stream;
    },
  };
}

/** Waits until the page plays exactly these tones. */
async function hears(page: Page, wanted: string) {
  const listener = await page.evaluateHandle((hz) => {
    const context = new AudioContext();
    const analyser = new AnalyserNode(context, { smoothingTimeConstant: 0 });
    const levels = new Float32Array(analyser.frequencyBinCount);
    const sources = new Map<unknown, AudioNode>();
    const tones = () => {
      for (const { srcObject } of Array.from(element.shadowRoot!.querySelectorAll("audio"))) {
        if (!srcObject || sources.has(srcObject)) continue;
        sources.set(srcObject, context.createMediaStreamSource(srcObject as MediaStream));
        sources.get(srcObject)!.connect(analyser);
      }
      analyser.getFloatFrequencyData(levels);
      const isLoud = (pitch: number) => levels[Math.round((pitch * analyser.fftSize) / context.sampleRate)]! > -40;
      return Object.entries(hz).flatMap(([name, pitch]) => (isLoud(pitch) ? name : []));
    };
    return { context, tones };
  }, pitches);
  let matches = 0;
  await until(async () => {
    matches = (await listener.evaluate(({ tones }) => tones().join(" "))) === wanted ? matches + 1 : 0;
    return matches === 3;
  }, `the page plays "${wanted}"`);
  await listener.evaluate(({ context }) => void context.close());
}

const hasOpen = (page: Page, count: number) =>
  until(
    async () => (await page.evaluate(() => studio.tracks.filter((t) => t.readyState === "live").length)) === count,
    `${count} audio tracks are open`,
  );

/** Returns the pages of an audio call. The first page has the studio. */
async function talking(t: TestContext, from: string, to: string) {
  const [first, second] = await Promise.all([open(t, from), open(t, to)]);
  await first.evaluate(installStudio, pitches);
  await dial(first, to, false);
  await click(second, "Accept");
  await reaches(first, "connected");
  return [first, second] as const;
}

/** Runs in a page. As in Safari, a player can change to a speaker other than the default only during a gesture. */
function requireGesture() {
  const setSinkId = Reflect.get(HTMLMediaElement.prototype, "setSinkId");
  let gesture: Event | undefined;
  for (const type of ["click", "change"]) element.shadowRoot!.addEventListener(type, (e) => (gesture = e), true);
  HTMLMediaElement.prototype.setSinkId = function (id) {
    if (id && !gesture?.eventPhase) return Promise.reject(new DOMException("", "NotAllowedError"));
    return setSinkId.call(this, id);
  };
}

function playsOn(page: Page, ...speakers: string[]) {
  const used = (all: HTMLAudioElement[]) => all.flatMap((audio) => (audio.srcObject ? audio.sinkId : [])).join();
  return until(
    async () => (await page.locator("audio").evaluateAll(used)) === speakers.join(),
    "the speakers are used",
  );
}

describe("the element's sound", { concurrency: inFirefox ? 1 : 2, timeout: 600_000 }, () => {
  test("a tab's sound outlasts a mute, and a later member gets it and the right speaker", { skip }, async (t) => {
    const [[alice, bob], carol] = await Promise.all([talking(t, "alice", "bob"), open(t, "carol")]);
    await click(bob, "Mute");
    await click(alice, "Share screen");
    await hears(bob, "microphone screen");
    await click(alice, "Mute");
    await hears(bob, "screen");
    await inspect(alice, "connected", "Its sound is shared", "sharing-sound");
    const audioTracks = () => probe.connections[0]!.getReceivers().filter(({ track }) => track.kind === "audio").length;
    assert.equal(await bob.evaluate(audioTracks), 1, "an app that plays one track hears everything");

    // Only Chromium has fake speakers.
    const speaker = bob.getByRole("combobox", { name: "Speaker" });
    let [chosen, kept] = ["", ""];
    if (!inFirefox) {
      await bob.evaluate(requireGesture);
      await click(bob, "Devices");
      await speaker.press("End");
      await playsOn(bob, (chosen = await speaker.inputValue()));
      assert.ok(chosen);
      await click(alice, "Devices");
      kept = (await alice.getByRole("combobox", { name: "Speaker" }).selectOption({ index: 1 }))[0]!;
      await click(alice, "Close");
    }
    await alice.evaluate(() => void element.call!.add("carol"));
    await click(carol, "Accept");
    await hears(carol, "screen");
    if (!inFirefox) {
      await until(async () => (await speaker.inputValue()) === "");
      await playsOn(bob, "", "");
      await playsOn(alice, kept, kept);
      await inspect(bob, "connected", "switched to the default speaker", "speaker-reset");
      await click(bob, "Switch back");
      await playsOn(bob, chosen, chosen);
      assert.equal(await speaker.inputValue(), chosen);
    }

    await click(alice, "Unmute");
    await click(alice, "Stop sharing");
    await hears(carol, "microphone");
    await hasOpen(alice, 1);
    await click(alice, "Share screen");
    await hasOpen(alice, 2);
    await click(alice, "Hold");
    await hasOpen(alice, 1);
    await click(alice, "Resume");
    await alice.evaluate(() => (studio.surface = "monitor"));
    await click(alice, "Share screen");
    await inspect(alice, "connected", "it would echo", "sound-not-shared");
    await hasOpen(alice, 1);
    await hears(carol, "microphone");
  });

  test("a muted user who speaks is reminded, and both users see a silent microphone", { skip }, async (t) => {
    const [dave, erin] = await talking(t, "dave", "erin");
    await click(dave, "Mute");
    await dave.evaluate(() => studio.speak());
    await inspect(dave, "connected", "You are muted", "speaking-muted");
    await announces(dave, "You are muted");
    assert.equal(await dave.evaluate(() => probe.connections[0]!.getSenders()[0]!.track!.enabled), false);
    for (const [name, tracks] of [
      ["Dismiss", 1],
      ["Unmute", 1],
      ["Mute", 2],
      ["Hold", 1],
      ["Resume", 2],
      ["Unmute", 1],
    ] as const) {
      await click(dave, name);
      await hasOpen(dave, tracks);
    }
    assert.ok(await dave.locator(".reminder").isHidden());

    // The sound of a screen must not hide the state of the microphone.
    await click(dave, "Share screen");
    await shows(dave, "Its sound is shared");
    await dave.evaluate(() => void Object.defineProperty(studio.tracks[0]!, "muted", { value: true }));
    await shows(dave, "Your device has muted");
    await click(dave, "Stop sharing");
    await inspect(dave, "connected", "Your device has muted", "system-muted");
    await inspect(erin, "connected", "muted by their device", "peer-system-muted");
    await dave.evaluate(() => element.call!.reportMicrophoneSilence("no-signal")); // detecting it takes 10 s
    await inspect(dave, "connected", "Your microphone gives no sound", "no-signal");
    await inspect(erin, "connected", "Microphone gives no sound", "peer-no-signal");

    await click(dave, "Mute");
    await hasOpen(dave, 2);
    await click(erin, "Hang up");
    await hasOpen(dave, 0);
  });

  test("the mute reminder reaches a user whose tab is hidden, and can be turned off for good", { skip }, async (t) => {
    const [ivan, judy] = await talking(t, "ivan", "judy");
    // A headless browser hides no tab. So this slows the timers as for a hidden tab, and records the notifications.
    const notifications = await ivan.evaluateHandle(() => {
      const titles: string[] = [];
      class Recorded {
        static permission = "granted";
        constructor(title: string) {
          titles.push(title);
        }
        close() {
          titles.push("closed");
        }
      }
      const repeat = setInterval.bind(window);
      Object.defineProperty(document, "hidden", { value: true });
      Object.assign(window, { Notification: Recorded, setInterval: (run: () => void) => repeat(run, 1_000) });
      return titles;
    });
    await click(ivan, "Mute");
    await ivan.evaluate(() => studio.speak());
    await holds(ivan, () => document.title === "You are muted.");
    assert.equal((await notifications.jsonValue())[0], "You are muted.");

    const checkbox = ivan.getByRole("checkbox", { name: "Tell me if I speak while muted" });
    await click(ivan, "Devices");
    await checkbox.uncheck();
    await inspect(ivan, "connected", "Tell me if I speak", "reminder-off");
    assert.deepEqual([await ivan.title(), (await notifications.jsonValue()).at(-1)], ["Calls", "closed"]);
    await click(ivan, "Hang up");
    await reaches(judy, "ended");
    await dial(ivan, "judy", false);
    await click(judy, "Accept");
    await reaches(ivan, "connected");
    await click(ivan, "Mute");
    await click(ivan, "Devices");
    await hasOpen(ivan, 1); // the analysis would have a copy of the track
    await checkbox.check();
    await holds(ivan, () => document.title === "You are muted.");
  });

  test("the ring has its own speaker, and the default replaces one that is gone", { skip: inFirefox }, async (t) => {
    const [kim, leo] = await talking(t, "kim", "leo");
    await click(leo, "Devices");
    const [headset] = await leo.getByRole("combobox", { name: "Speaker" }).selectOption({ index: 1 });
    const [loudspeaker] = await leo.getByRole("combobox", { name: "Ring on" }).selectOption({ index: 2 });
    await inspect(leo, "connected", "Ring on", "ringer");
    await playsOn(leo, headset!);

    const outputs = await leo.evaluateHandle(() => {
      const players: HTMLAudioElement[] = [];
      const direct: BaseAudioContext[] = [];
      window.Audio = new Proxy(Audio, { construct: () => players[players.push(document.createElement("audio")) - 1]! });
      const connect = Reflect.get(AudioNode.prototype, "connect") as (to: AudioNode) => AudioNode;
      Reflect.set(AudioBufferSourceNode.prototype, "connect", function (this: AudioNode, to: AudioNode) {
        if (to === this.context.destination) direct.push(this.context);
        return connect.call(this, to);
      });
      const context = new AudioContext();
      const analyser = new AnalyserNode(context);
      const samples = new Float32Array(analyser.fftSize);
      const isLoud = async ({ srcObject }: HTMLAudioElement) => {
        const source = context.createMediaStreamSource(srcObject as MediaStream);
        source.connect(analyser);
        await new Promise((resolve) => setTimeout(resolve, 300));
        analyser.getFloatTimeDomainData(samples);
        source.disconnect();
        return samples.some((sample) => sample > 0.01);
      };
      return async () => {
        const used: string[] = direct.flatMap(({ state }) => (state === "running" ? "default" : []));
        for (const player of players) if (!player.paused && (await isLoud(player))) used.push(player.sinkId);
        return used.join();
      };
    });
    const toneIsOn = (speaker: string) =>
      until(async () => (await outputs.evaluate((list) => list())) === speaker, `the tone is on "${speaker}"`);
    const callAgain = async (from: Page, to: string) => {
      await click(kim, "Hang up");
      await reaches(leo, "ended");
      await dial(from, to, false);
    };
    await callAgain(kim, "leo");
    await toneIsOn(loudspeaker!);
    await click(leo, "Accept");
    await playsOn(leo, headset!);
    await toneIsOn("");

    await callAgain(leo, "kim");
    await toneIsOn(headset!);
    await click(kim, "Accept");
    await leo.evaluate(() => localStorage.setItem("ringfleet:ringer", "unplugged"));
    await callAgain(kim, "leo");
    await toneIsOn("default");
  });

  test("a silenced call can be answered, other tabs follow, and the next call rings", async (t) => {
    const [page, grace, heidi] = await Promise.all([
      open(t, "frank", { callWaiting: true }),
      caller(t, "grace"),
      caller(t, "heidi"),
    ]);
    // Without a sound server, a context of Firefox never reaches the state "closed".
    await page.evaluate(() => {
      const close = Reflect.get(AudioContext.prototype, "close");
      AudioContext.prototype.close = function () {
        probe.tones.splice(probe.tones.indexOf(this), 1);
        return close.call(this);
      };
    });
    const otherTab = await page.evaluateHandle(() => new BroadcastChannel("ringfleet:silence"));
    await otherTab.evaluate((channel) => void (channel.onmessage = ({ data }) => (window.name = data as string)));
    const first = grace.call("frank", patient);
    await inspect(page, "incoming", "Incoming call", "ring");
    await holds(page, () => probe.tones.length === 1);
    await press(page, "Silence the ring");
    await inspect(page, "incoming", "You can still answer", "silenced");
    await announces(page, "Silenced");
    await holds(page, () => !probe.tones.length && !!window.name && document.activeElement === element);
    assert.equal(first.outcome, undefined);

    await press(page, "Accept");
    await until(() => first.state === "active");
    const second = heidi.call("frank", patient);
    await button(page, "Silence the ring").waitFor();
    const tone = await page.evaluateHandle(() => probe.tones.at(-1)!);
    await otherTab.evaluate(
      (channel, [a, b]) => channel.postMessage(window.name.replace(a!, b!)),
      [first.id, second.id],
    );
    await shows(page, "You can still answer");
    assert.ok(await tone.evaluate((context) => context instanceof AudioContext && !probe.tones.includes(context)));
  });
});
