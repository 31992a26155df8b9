/** ringfleet/react-native on models of both systems. */

import assert from "node:assert/strict";
import { afterEach, beforeEach, mock, test } from "node:test";
import type { TestContext } from "node:test";
import type { IncomingCall, RingfleetError } from "../src/index.js";
import { startPhone } from "../src/react-native.js";
import type { IncomingEvent } from "../src/react-native/modules.js";
import { lasting, offer, stopClock, takeOver, world } from "./fake.js";
import { Connection, newDevice } from "./react-native/device.js";

let pass: (ms: number) => Promise<void>;
beforeEach(() => void (pass = stopClock()));
afterEach(() => mock.reset());

const [first, second] = ["1".repeat(25) + "0", "2".repeat(25) + "0"];
const ring = { kind: "ring", invitation: first, caller: "bob", caller_name: "Bob", video: "true" };

function start(t: TestContext, device: ReturnType<typeof newDevice>) {
  const w = world();
  const errors: unknown[] = [];
  const push = { ios: "app", android: "app" };
  const phone = startPhone(w.client, device.modules, { push, onError: (error) => errors.push(error) });
  t.after(() => assert.deepEqual([...errors, ...device.crashes], []));
  /** Lets the app and the system react to something. */
  const after = async (cause?: unknown) => {
    await cause;
    for (let i = 0; i < 3; i++) await pass(100).then(device.run);
    await pass(100);
  };
  return {
    ...w,
    phone,
    errors,
    after,
    online: () => after(w.welcome({ ...lasting, pushApps: [{ name: "app", provider: "fcm" }] })),
    offer: (id = first, caller = "bob") => after(w.socket().say(offer(id, caller))),
    settle: (state: string, reason?: string) =>
      after(
        w
          .socket()
          .say({ remote: { invitationId: first, state: `REMOTE_INVITATION_STATE_${state}`, reason, settled: true } }),
      ),
    sent: (kind: string) => w.socket().frames.some((frame) => kind in frame),
    screen: () => device.system.sessions.map(({ name, status }) => `${name!} ${status}`).join(),
    id: () => device.system.sessions[0]!.id,
  };
}

for (const os of ["ios", "android"]) {
  const ringing = async (t: TestContext, refuses = false) => {
    const device = newDevice(os);
    const w = start(t, device);
    device.system.refuses = refuses;
    await w.online();
    await w.offer();
    return { device, system: device.system, w, call: w.client.calls[0] as IncomingCall };
  };

  test(`${os}: from a push in the background to the hang-up`, async (t) => {
    const device = newDevice(os, "background");
    const { system } = device;
    const w = start(t, device);
    await w.after();
    assert.equal(w.sockets.length, 0);
    device.push(ring);
    await w.after();
    assert.deepEqual([w.screen(), system.sessions[0]!.video, device.tracks.length], ["Bob ringing", true, 0]);
    await w.after(system.calls.answerCall(w.id()));
    await w.online();
    await w.offer();
    assert.deepEqual([w.screen(), w.sent("accept")], ["Bob connecting", true]);
    await w.settle("ACCEPTED");
    assert.deepEqual([w.screen(), device.service], ["Bob connected", os === "ios" ? "" : "phoneCall"]);
    for (const state of ["active", "background"]) {
      device.enter(state);
      await w.after();
      assert.equal(device.service, os === "ios" ? "" : "phoneCall,microphone");
    }

    for (const late of [ring, { kind: "test" }, { ...ring, invitation: second, caller: "carol" }]) device.push(late);
    await w.after();
    assert.equal(w.screen(), "Bob connected");
    const { call } = w.phone.getState();
    system.end(w.id());
    await w.after();
    assert.deepEqual([call!.state, device.tracks], ["ending", []]);
  });

  test(`${os}: answer, mute, hold and the speaker work from the app and from the screen`, async (t) => {
    const { device, system, w, call } = await ringing(t);
    await w.after(void call.accept());
    await w.settle("ACCEPTED");
    w.phone.setMuted(true);
    w.phone.setSpeaker(true);
    call.hold(true);
    await w.after();
    const { status, muted, held } = system.sessions[0]!;
    assert.deepEqual([status, muted, held, device.tracks[0]!.enabled], ["connected", true, true, false]);
    await w.after([system.calls.setMuted(w.id(), false), system.calls.setHeld(w.id(), false)]);
    assert.deepEqual([call.held, device.tracks[0]!.enabled, w.phone.getState().speaker], [false, true, true]);
    system.remove(w.id());
    await w.after();
    assert.equal(call.state, "ending");
  });

  test(`${os}: a call that the system refuses is not declined, and gets audio if the app accepts it`, async (t) => {
    const { system, w, call } = await ringing(t, true);
    assert.deepEqual([w.screen(), call.state], ["", "ringing"]);
    system.refuses = false;
    await w.after(void call.accept());
    await w.settle("ACCEPTED");
    assert.equal(w.screen(), "bob connected");
  });

  test(`${os}: declining one of two calls shows the other`, async (t) => {
    const { device, system, w } = await ringing(t);
    await w.offer(second, "carol");
    system.end(w.id());
    await w.after();
    await w.settle("REFUSED");
    assert.deepEqual(
      w.socket().frames.flatMap(({ refuse }) => refuse?.invitationId ?? []),
      [first],
    );
    assert.deepEqual([w.screen(), device.missed.size], ["carol ringing", 0]);
  });

  for (const [reason, shown, missed] of [
    ["CALLER_CANCELED", "unanswered", ["bob"]],
    ["ANSWERED_ELSEWHERE", "answeredElsewhere", []],
    ["REJECTED_ELSEWHERE", "declinedElsewhere", []],
  ] as const)
    test(`${os}: a call ends with ${reason}`, async (t) => {
      const { device, system, w } = await ringing(t);
      await w.settle("CANCELED", `REASON_${reason}`);
      assert.deepEqual([system.reasons, [...device.missed.values()], device.service], [[shown], missed, ""]);
    });

  test(`${os}: a joined call is connected only after the system has started it`, async (t) => {
    const w = start(t, newDevice(os));
    await w.online();
    await w.after(takeOver(w));
    assert.equal(w.screen(), "bob connected");
  });

  for (const denied of ["audio", "video"])
    test(`${os}: a video call without the permission for ${denied}`, async (t) => {
      const device = Object.assign(newDevice(os), { denied });
      const w = start(t, device);
      await w.online();
      const call = w.client.call("bob", { video: true });
      await w.after();
      assert.equal(call.microphone, denied === "audio" ? "blocked" : "ok");
      const result = [w.screen(), device.tracks.length, w.errors.splice(0).length];
      assert.deepEqual(result, denied === "audio" ? ["", 0, 1] : ["bob connecting", 1, 0]);
    });
}

test("an answer before the program has started accepts the call", async (t) => {
  const device = newDevice("ios", "background");
  device.push(ring);
  await device.system.calls.answerCall("1");
  const w = start(t, device);
  await w.after();
  await w.online();
  await w.offer();
  await w.settle("ACCEPTED");
  assert.equal(w.screen(), "Bob connected");
});

test("a VoIP push that arrives together with its call leaves one call on the screen", async (t) => {
  const device = newDevice("ios");
  const w = start(t, device);
  await w.online();
  const report = t.mock.method(device.system.calls, "reportIncomingCall", (event: IncomingEvent) => {
    report.mock.restore();
    device.push(ring);
    return device.system.calls.reportIncomingCall(event);
  });
  await w.offer();
  assert.equal(w.screen(), "Bob ringing");
  await w.settle("CANCELED", "REASON_CALLER_CANCELED");
  assert.equal(w.screen(), "");
});

test("the camera goes off when a video call crosses an audio call", async (t) => {
  const device = newDevice("ios");
  const w = start(t, device);
  await w.online();
  const call = w.client.call("adam", { video: true });
  await w.after();
  const { requestId } = w.socket().frames.find(({ send }) => send)!.send!;
  await w.socket().say({ answer: { requestId, invitationId: second } });
  await w.offer(first, "adam");
  await w.after(w.socket().say({ local: { invitationId: second, state: "LOCAL_INVITATION_STATE_CANCELED" } }));
  await w.settle("ACCEPTED");
  const sending = device.tracks.filter(({ enabled }) => enabled).map(({ kind }) => kind);
  assert.deepEqual([call.state, call.video], ["active", false]);
  assert.deepEqual([sending, w.phone.getState().localVideo], [["audio"], undefined]);
});

test("a close shows a missed call without a login", async (t) => {
  const device = newDevice("android", "background");
  const w = start(t, device);
  device.push({ ...ring, kind: "close", call_uuid: "a", missed: "true", callee: "alice" });
  device.push({ ...ring, kind: "close", call_uuid: "b", callee: "alice" });
  await w.after();
  assert.deepEqual([[...device.missed], w.sockets], [[["a", "Bob"]], []]);
});

test("the title of a group counts the others, from the push or from the offer", async (t) => {
  const device = newDevice("android", "background");
  const w = start(t, device);
  device.push({ ...ring, kind: "close", call_uuid: "a", missed: "true", callee: "alice", others: "3" });
  device.push({ ...ring, others: "2" });
  await w.after();
  assert.equal(w.screen(), "Bob +2 ringing");
  await w.online();
  await w.settle("CANCELED", "REASON_CALLER_CANCELED");
  assert.deepEqual([...device.missed.values()], ["Bob +3", "Bob +2"]);
  const states = { bob: "CONNECTED", carol: "CONNECTED", dave: "LEFT" };
  const members = Object.entries(states).map(([user, state]) => ({ user, state: `MEMBER_STATE_${state}` }));
  await w.after(w.socket().say({ remote: { ...offer(second).remote, roster: { callId: first, members } } }));
  assert.equal(w.screen(), "bob +1 ringing");
});

test("each token is registered, and the sign-out removes it", async (t) => {
  const device = newDevice("android");
  const w = start(t, device);
  const answer = async (kind: "registerPush" | "unregisterPush") => {
    await w.after();
    const { requestId, token } = w
      .socket()
      .take()
      .find((frame) => frame[kind])![kind]!;
    await w.after(w.socket().say({ pushAnswer: { requestId } }));
    return token;
  };
  await w.after();
  await w.online();
  assert.equal(await answer("registerPush"), "first");
  device.system.newToken("second");
  assert.equal(await answer("registerPush"), "second");
  void w.phone.signOut();
  assert.equal(await answer("unregisterPush"), "second");
  device.push(ring);
  await w.after();
  assert.deepEqual([w.sent("logout"), w.screen()], [true, ""]);
});

test("a login that fails twice is reported once", async (t) => {
  mock.method(Math, "random", () => 0);
  const w = start(t, newDevice("ios"));
  await w.after();
  for (let i = 0; i < 2; i++)
    await w
      .socket()
      .lose()
      .then(() => pass(5_200));
  await w.online();
  assert.deepEqual([w.client.connection, w.errors.splice(0).length], ["connected", 1]);
});

test("a login is not retried in the background", async (t) => {
  const device = newDevice("ios");
  const w = start(t, device);
  await w.after();
  await w.socket().lose();
  device.enter("background");
  await pass(60_000);
  assert.deepEqual([w.client.connection, w.sockets.length, w.errors.splice(0).length], ["connecting", 1, 1]);
});

test("a sign-out does not wait for a login that keeps failing", async (t) => {
  const w = start(t, newDevice("ios"));
  await w.after();
  await w.after(w.socket().lose());
  await w.after(void w.phone.signOut());
  const codes = w.errors.splice(0).map((error) => (error as RingfleetError).code);
  assert.deepEqual([w.client.connection, codes], ["disconnected", ["UNREACHABLE", "NOT_LOGGED_IN"]]);
});

for (const refusal of ["throws", "silent"] as const)
  test(`a service that Android has refused (${refusal}) starts at the answer, with one error at most`, async (t) => {
    const device = Object.assign(newDevice("android", "background"), { refusal });
    const w = start(t, device);
    device.push(ring);
    await w.after();
    device.system.calls.setAudioSessionPortOverride(true);
    await w.after();
    assert.deepEqual([w.screen(), device.timersFire()], ["Bob ringing", true]);
    assert.equal(w.errors.splice(0).length, refusal === "throws" ? 1 : 0);
    Object.assign(device, { refusal: undefined });
    await w.after(device.system.calls.answerCall(w.id()));
    await w.online();
    await w.after(pass(10_000));
    assert.equal(device.service, "phoneCall");
  });

test("the display stays on in a new window after the app was swiped away", async (t) => {
  const device = newDevice("android");
  const w = start(t, device);
  await w.online();
  await w.after(w.client.call("bob", { video: true }));
  device.swipeAway();
  await w.after();
  device.open();
  await w.after();
  assert.equal(device.displayStaysOn, true);
});

test("the audio engine is free for the app outside of calls", async (t) => {
  const device = newDevice("ios");
  const w = start(t, device);
  await w.online();
  device.system.delaysAudio = true;
  await w.offer();
  await w.after(device.system.calls.answerCall(w.id()));
  assert.equal(device.engine.available, false);
  await w.settle("CANCELED", "REASON_CALLER_CANCELED");
  assert.deepEqual([device.engine.available, device.engine.activations], [true, 0]);
});

test("a call that rings and is declined leaves the audio engine to the app", async (t) => {
  const device = newDevice("ios");
  const w = start(t, device);
  await w.online();
  await w.offer();
  assert.deepEqual([w.screen(), device.engine.available], ["bob ringing", true]);
  device.system.end(w.id());
  await w.after();
  assert.deepEqual([w.sent("refuse"), device.engine.available], [true, true]);
});

test("Android stays awake for a decline only until the call expires", async (t) => {
  mock.method(globalThis, "fetch", () => Promise.reject(new TypeError("offline")));
  const device = newDevice("android", "background");
  const w = start(t, device);
  device.push({ ...ring, decline_url: "decline" });
  await w.after();
  device.system.end(w.id());
  await w.after();
  await w.after(pass(4_000));
  assert.deepEqual([w.screen(), w.client.calls, device.openTasks, device.service], ["", [], 1, "phoneCall"]);

  for (let i = 0; i < 15; i++) await w.after(pass(2_000));
  assert.deepEqual([device.openTasks, device.service], [0, ""]);
});

test("Android 17 is asked once for the local network, without waiting for a login that may need it", async (t) => {
  for (const Version of [36, 37]) {
    const device = newDevice("android", "background");
    Object.assign(device.modules.Platform, { Version });
    const w = start(t, device);
    await w.after();
    assert.deepEqual(device.requested, []);
    ["active", "background", "active"].forEach(device.enter);
    await w.after();
    assert.deepEqual(device.requested, Version === 37 ? ["android.permission.ACCESS_LOCAL_NETWORK"] : []);
  }
});

test("a phone works without the optional modules", async (t) => {
  const device = newDevice("ios");
  const { RTCPeerConnection, mediaDevices } = device.modules.WebRTC;
  const WebRTC = { RTCPeerConnection, mediaDevices };
  Object.assign(device.modules, { WebRTC, KeepAwake: undefined, PermissionsAndroid: undefined });
  const w = start(t, device);
  await w.online();
  await w.after(takeOver(w, { video: true }));
  assert.deepEqual([w.screen(), device.microphoneIsOn()], ["bob connected", true]);
});

/** Joins a muted video call, and receives the peer's camera. */
async function joinVideo(t: TestContext) {
  const device = newDevice("ios");
  const addTrack = t.mock.fn(function (this: Connection) {
    return undefined;
  });
  Object.assign(device.modules.WebRTC, {
    RTCPeerConnection: class extends Connection {
      override addTrack = addTrack;
    },
  });
  const w = start(t, device);
  await w.online();
  await w.after(takeOver(w, { video: true, muted: true }));

  const { ontrack } = addTrack.mock.calls[0]!.this as { ontrack: (event: unknown) => void };
  const receive = (id: string) => ontrack({ track: { kind: "video" }, streams: [{ id, toURL: () => id }] });
  const { invitationId, legId } = w.socket().frames.find(({ leg }) => leg)!.leg!;
  const setPeer = (switches: object) => {
    const peers = [{ legId: 7, device: "tablet", connected: true, ...switches }];
    return w.after(w.socket().say({ leg: { invitationId, legId, peers } }));
  };
  await setPeer({});
  receive("camera");
  return { device, w, call: w.client.calls[0]!, receive, setPeer, shown: () => w.phone.getState().remoteVideo };
}

test("a joined call stays muted, and starts without its camera", async (t) => {
  const { system, tracks } = (await joinVideo(t)).device;
  assert.deepEqual([system.sessions[0]!.muted, tracks.map(({ enabled }) => enabled)], [true, [false, false]]);
});

test("a camera that is off is hidden, but a shared screen is not", async (t) => {
  const { w, call, receive, setPeer, shown } = await joinVideo(t);
  assert.equal(shown(), "camera");
  await setPeer({ cameraOff: true });
  const text = JSON.stringify({ webrtc: "devices", screen: "slides" });
  await w.after(w.socket().say({ callMessage: { invitationId: call.id, peerLegId: 7, seq: 1, text } }));
  assert.equal(shown(), undefined);
  receive("slides");
  assert.equal(shown(), "slides");
});

test("a hold of either side hides the frozen picture", async (t) => {
  const { w, call, setPeer, shown } = await joinVideo(t);
  await setPeer({ hold: true });
  assert.equal(shown(), undefined);
  await setPeer({});
  assert.equal(shown(), "camera");
  call.hold(true);
  await w.after();
  assert.equal(shown(), undefined);
});

test("the camera is off while iOS has the app in the background, and returns only if it was on", async (t) => {
  const device = newDevice("ios");
  const w = start(t, device);
  await w.online();
  const call = w.client.call("bob", { video: true });
  await w.after();
  for (const on of [true, false]) {
    w.phone.setCamera(on);
    device.enter("background");
    assert.equal(call.cameraOff, true);
    device.enter("active");
    assert.equal(call.cameraOff, !on);
  }
});
