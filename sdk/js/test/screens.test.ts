/** Plays sdk/conformance/screens.txt with examples/react-native, on the models of both systems and a real node. */

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, test } from "node:test";
import type { TestContext } from "node:test";
import type { Call, Client, IncomingCall, Push } from "../src/index.js";
import { connect } from "../src/webrtc.js";
import { root } from "./media/platform.js";
import { freePort, TestNode } from "./node.js";
import { phone, until } from "./phone.js";
import { startPushService } from "./random/push-service.js";
import { Connection } from "./react-native/device.js";
import { installExample } from "./react-native/example.js";

interface Scenario {
  name: string;
  systems: string[];
  steps: string[];
}

function readScenarios(): Scenario[] {
  const scenarios: Scenario[] = [];
  for (const line of readFileSync(`${root}sdk/conformance/screens.txt`, "utf8").split("\n")) {
    const [, system, name] = /^scenario(?: on (android|ios))?: (.+)/.exec(line) ?? [];
    if (name) scenarios.push({ name, systems: system ? [system] : ["android", "ios"], steps: [] });
    else if (line && !line.startsWith("#")) scenarios.at(-1)!.steps.push(line);
  }
  return scenarios;
}

/** Starts a node whose pushes end in `inbox`. They travel as Web Push, which has the same data as FCM and APNs. */
async function startNode(t: TestContext, inbox: Push[]) {
  const folder = mkdtempSync(join(tmpdir(), "ringfleet-screens-"));
  const service = await startPushService(folder);
  const port = await freePort();
  const linksKey = join(folder, "links.key");
  writeFileSync(linksKey, randomBytes(32).toString("base64"));
  const node = await TestNode.startAt(
    port,
    ...["--push-apps-file", service.appsFile, "--links-url", `http://127.0.0.1:${port}`, "--links-key-file", linksKey],
    ...["--store", join(folder, "ringfleet.db"), "--accept-window", "5m", "--log-level", "error"],
  );
  t.after(async () => {
    await node.kill();
    service.close();
    rmSync(folder, { recursive: true });
  });
  return { node, registration: service.subscribe(inbox) };
}

const patient = { expireMs: 300_000, noResponseMs: 300_000 };

type Steps = Record<string, (word: string) => unknown>;

/** Returns the steps by their patterns. A step gets the first group of its pattern. */
async function newSteps(t: TestContext, os: string): Promise<{ steps: Steps; finish(): void }> {
  const inbox: Push[] = [];
  const { node, registration } = await startNode(t, inbox);
  const app = await installExample(t, os, node.url, registration);
  const { device } = app;
  const { system } = device;
  let peer: Client;
  let peerCall: Call;
  let hasRung = false;
  let expectedAlerts = 0;

  const logIn = async (user: string) => {
    peer = phone(node, user).client;
    t.after(() => void peer.logout());
    peer.on("call", (call) => connect((peerCall = call), new Connection()));
    await peer.login();
  };
  const isOnline = () => device.isRunning() && app.client().connection === "connected";
  const call = async (user: string, video: boolean) => {
    if (device.isRunning()) await until(isOnline);
    await logIn(user);
    peerCall = peer.call("alice", { ...patient, video });
    connect(peerCall, new Connection());
  };
  const ownCall = () => app.phone().getState().call;
  const talks = (each?: Call) => each?.state === "active" && each.media === "connected" && !each.held && !each.peerHeld;

  /** Returns the id of the call on the screen, once the system has accepted it. A touch lifts Android's refusal. */
  const touch = async () => {
    await until(() => system.sessions.length > 0 && !system.work.length, "the screen shows a call");
    device.refusal = undefined;
    return system.sessions[0]!.id;
  };
  const rings = () => system.sessions.map(({ status }) => status).join() === "ringing";
  const checkMicrophone = async (on: boolean) => {
    await until(() => ownCall()?.state === "active" && device.tracks.length > 0);
    await until(() => device.microphoneIsOn() === on);
  };

  const steps: Steps = {
    "the user opens the app": device.open,
    async "the app is killed"() {
      device.open();
      await until(() => app.isRegistered);
      device.kill();
    },
    "the user swipes the app away": device.swipeAway,
    async "the push arrives"() {
      if (os === "ios" && hasRung) return;
      hasRung = true;
      await until(() => inbox.length > 0);
      device.push(inbox.shift() as Record<string, string>);
    },
    async "(\\d+) seconds pass"(seconds) {
      // The app needs no time to react, so it first finishes what it has begun.
      await until(() => system.sessions.length > 0 && !system.work.length);
      await until(() => os === "ios" || !!device.service || !!device.refusal);
      device.idle(Number(seconds));
    },
    "the system refuses services"() {
      device.refusal = "throws";
      expectedAlerts++;
    },
    "the system delays the audio": () => (system.delaysAudio = true),
    "the system activates the audio": () => (system.delaysAudio = false),
    "the system holds the call": () => system.calls.setHeld(system.sessions[0]!.id, true),
    "the system resumes the call": () => system.calls.setHeld(system.sessions[0]!.id, false),
    "the next connection fails"() {
      app.failsNext = true;
      expectedAlerts++;
    },
    "the network is down": () => (app.isOffline = true),
    "the network returns": () => (app.isOffline = false),
    async "the decline fails twice"() {
      await until(() => app.lostRequests.filter((url) => url.includes("/decline")).length >= 2);
      device.idle(10);
    },

    "(\\w+) calls": (user) => call(user, false),
    "(\\w+) calls with video": (user) => call(user, true),
    async "\\w+ answers"() {
      await until(() => peer.calls.length > 0);
      void (peerCall as IncomingCall).accept();
    },
    "\\w+ hangs up": () => void peerCall.hangUp(),

    "the user answers": async () => system.calls.answerCall(await touch()),
    "the user (?:declines|hangs up)": async () => system.end(await touch()),
    async "the user calls (\\w+)"(user) {
      await Promise.all([logIn(user), until(isOnline)]);
      app.client().call(user, patient);
    },
    "the user turns the camera off": () => app.phone().setCamera(false),
    async "the user signs out and opens the app at once"() {
      await until(() => app.isRegistered);
      const signedOut = app.phone().signOut();
      const reopen = () => ["background", "active"].forEach(device.enter);
      app.client().on("connection", reopen);
      reopen();
      await signedOut;
    },

    "the phone rings": () => until(rings),
    "the screen is empty": () => until(() => !system.sessions.length && !device.service),
    "the phone shows one missed call": () => until(() => device.missed.size === 1),
    async "both talk"() {
      await until(() => talks(ownCall()) && talks(peerCall));
      await until(() => system.sessions[0]?.status === "connected" && device.hasSound() && device.timersFire());
    },
    "\\w+ is declined": () => until(() => peerCall.outcome?.outcome === "refused"),
    "\\w+'s call has ended": () => until(() => peerCall.end?.reason === "HUNG_UP"),
    "\\w+ is on hold": () => until(() => peerCall.peerHeld),
    "\\w+ sees that the camera is off": () => until(() => peerCall.members.some(({ cameraOff }) => cameraOff)),
    "the microphone is (on|off)": (state) => checkMicrophone(state === "on"),
    "the display stays on": () => until(() => device.displayStaysOn),
    "the display may sleep": () => until(() => !device.displayStaysOn),
    "the app is online": () => until(isOnline),
    "the app is offline": () => assert.equal(app.client().connection, "disconnected"),
    "the app may sleep": () => until(() => !device.service && !device.openTasks && !device.displayStaysOn),
  };
  const finish = () => {
    assert.deepEqual(device.crashes, []);
    assert.ok(app.alerts.length <= expectedAlerts, app.alerts.join("\n"));
  };
  return { steps, finish };
}

async function play(steps: Steps, line: string) {
  for (const [pattern, step] of Object.entries(steps)) {
    const match = new RegExp(`^${pattern}$`).exec(line);
    if (match) return await step(match[1] ?? "");
  }
  throw new Error("unknown step");
}

describe("the call screen", { concurrency: 4 }, () => {
  for (const { name, systems, steps: lines } of readScenarios())
    for (const os of systems)
      test(`${os}: ${name}`, async (t) => {
        const phone = await newSteps(t, os);
        for (const line of lines)
          await play(phone.steps, line).catch((error: unknown) => assert.fail(`${line}: ${String(error)}`));
        phone.finish();
      });
});
