/** The retries and permissions of ringfleet/livekit on a stopped clock. livekit-room.test.ts has a real server. */

import assert from "node:assert/strict";
import { EventEmitter } from "node:events";
import { afterEach, beforeEach, mock, test } from "node:test";
import { DisconnectReason } from "livekit-client";
import { connectRoom } from "../src/livekit.js";
import type { LegView } from "../src/wire/frames.js";
import { lasting, settled, stopClock, takeOver, world } from "./fake.js";

let pass: (ms: number) => Promise<void>;
beforeEach(() => {
  pass = stopClock();
});
afterEach(() => {
  mock.timers.reset();
  mock.reset();
});

class Track {
  constructor(public isDesired: boolean) {}
  setSubscribed(subscribed: boolean) {
    this.isDesired = subscribed;
  }
}

class FakeRoom extends EventEmitter {
  state = "disconnected";
  down = false;
  /** The room on another device of the same user. */
  rival?: FakeRoom;
  readonly log: string[] = [];
  readonly remoteParticipants = new Map<string, { connectionQuality: string; trackPublications: Map<string, Track> }>();
  autoSubscribe = true;
  readonly microphone = { source: "microphone", isMuted: false, pauseUpstream: settled, resumeUpstream: settled };
  readonly localParticipant = {
    trackPublications: new Map<string, FakeRoom["microphone"]>(),
    setMicrophoneEnabled: (enabled: boolean) => {
      if (enabled) this.localParticipant.trackPublications.set("track", this.microphone);
      this.microphone.isMuted = !enabled;
      return this.record(enabled ? "microphone" : "mute");
    },
    setCameraEnabled: () => this.record("camera"),
    setTrackSubscriptionPermissions: (all: boolean, allowed: { participantIdentity: string }[]) =>
      void this.record(`allow ${all ? "all" : allowed.map((each) => each.participantIdentity).join()}`),
  };

  connect(_: string, token: string, { autoSubscribe = true } = {}) {
    if (this.down) return Promise.reject(new Error("down"));
    if (this.rival?.state === "connected") this.rival.lose(DisconnectReason.DUPLICATE_IDENTITY);
    this.autoSubscribe = autoSubscribe;
    this.state = "connected";
    return this.record(`connect ${token}`);
  }

  /** Lets another user enter the room with a track. */
  enter(user: string) {
    const track = new Track(this.autoSubscribe);
    this.remoteParticipants.set(user, { connectionQuality: "good", trackPublications: new Map([["t", track]]) });
    this.emit("trackPublished");
    return track;
  }

  disconnect() {
    this.lose(DisconnectReason.CLIENT_INITIATED);
    return this.record("disconnect");
  }

  lose(reason: DisconnectReason) {
    this.localParticipant.trackPublications.clear();
    this.emit("connectionStateChanged", (this.state = "disconnected"));
    this.emit("disconnected", reason);
  }

  private record(what: string) {
    return Promise.resolve(this.log.push(what));
  }
}

async function talking() {
  let legId = 0;
  const w = world({
    groups: true,
    observe: (step) => (legId ||= (step.type === "sent" && step.frame.leg?.legId) || 0),
  });
  await w.login({ ...lasting, maxMembers: 16 });
  const call = await takeOver(w);
  const errors: unknown[] = [];
  const room = connectRoom(call, new FakeRoom(), { onError: (error) => errors.push(error) });
  const show = (view: LegView) => w.socket().say({ leg: { invitationId: call.id, legId, ...view } });
  const peers = [{ legId: 7, device: "tablet", connected: true }];
  const grant = (token: string) => show({ peers, room: { url: "wss://media.test", token } });
  return { call, room, errors, show, grant, done: () => room.log.splice(0).join("; ") };
}

test("it retries with the newest token, reports once, and limits the subscribers before it publishes", async () => {
  const { call, room, errors, grant, done } = await talking();
  room.down = true;
  await grant("old");
  await pass(10_000);
  await grant("new");
  room.down = false;
  await pass(4_000);
  assert.deepEqual([done(), errors.length], ["connect new; allow bob; microphone", 1]);
  void call.hangUp();
  await pass(5_000);
  assert.equal(done(), "disconnect");
});

test("members who ring, hold or have left cannot subscribe", async () => {
  const { room, show, grant } = await talking();
  await grant("t");
  const states = { bob: "LEFT", carol: "RINGING", dave: "CONNECTED", erin: "RECONNECTING", frank: "CONNECTED" };
  const members = Object.entries(states).map(([user, state]) => ({
    user,
    state: `MEMBER_STATE_${state}`,
    legId: 7,
    hold: user === "frank",
  }));
  await show({ roster: { callId: "i", members } });
  assert.equal(room.log.at(-1), "allow dave,erin");
});

test("it subscribes only to members, and keeps the app's own choice across a hold", async () => {
  const { call, room, show, grant } = await talking();
  await grant("t");
  const tracks = ["bob", "carol", "dave", "stranger"].map((user) => room.enter(user));
  const subscribed = async (states?: Record<string, string>) => {
    const members = Object.entries(states ?? {}).map(([user, s]) => ({ user, state: `MEMBER_STATE_${s}`, legId: 7 }));
    if (states) await show({ roster: { callId: "i", members } });
    await pass(1_000);
    return tracks.map((track) => Number(track.isDesired)).join("");
  };
  assert.equal(tracks[3]!.isDesired, false);
  assert.equal(await subscribed(), "1000");
  assert.equal(await subscribed({ bob: "CONNECTED", carol: "RINGING", dave: "CONNECTED" }), "1010");
  assert.equal(await subscribed({ bob: "LEFT", carol: "CONNECTED", dave: "RECONNECTING" }), "0110");
  tracks[2]!.setSubscribed(false);
  call.hold(true);
  assert.equal(await subscribed(), "0000");
  call.hold(false);
  assert.equal(await subscribed(), "0100");
});

for (const muted of [false, true])
  test(`after an outage the microphone is still ${muted ? "muted" : "on"}`, async () => {
    const { room, grant, done } = await talking();
    await grant("t");
    room.microphone.isMuted = muted;
    await pass(1_000);
    done();
    room.lose(DisconnectReason.SERVER_SHUTDOWN);
    await pass(1_000);
    assert.equal(done(), `connect t; allow bob${muted ? "" : "; microphone"}`);
  });

test("the device with the seat returns after a stale device has pushed it out", async () => {
  const { room, grant, done } = await talking();
  await grant("t");
  done();
  room.lose(DisconnectReason.DUPLICATE_IDENTITY);
  await pass(2_000);
  assert.equal(done(), "connect t; allow bob; microphone");
});

test("a device whose call has moved does not return", async () => {
  const { room, show, grant, done } = await talking();
  await grant("t");
  done();
  room.lose(DisconnectReason.DUPLICATE_IDENTITY);
  await pass(500);
  await show({ end: { reason: "CALL_END_REASON_HUNG_UP", moved: true }, settled: true });
  await pass(10_000);
  assert.equal(done(), "disconnect");
});

test("a stale device that hears nothing from the nodes gives way, until a new token proves its seat", async () => {
  const [laptop, phone] = [await talking(), await talking()];
  await laptop.grant("old");
  laptop.room.down = true;
  laptop.room.lose(DisconnectReason.SIGNAL_CLOSE);
  await phone.grant("new");
  [laptop.room.rival, phone.room.rival] = [phone.room, laptop.room];
  laptop.room.down = false;
  await pass(15_000);
  assert.match(laptop.done(), /connect.*connect/);
  await pass(15_000);
  assert.deepEqual([laptop.done(), phone.room.state], ["", "connected"]);
  await laptop.grant("newer");
  await pass(2_000);
  assert.match(laptop.done(), /^connect newer/);
});

test("a call that is muted when it joins publishes no microphone until the user unmutes", async () => {
  const { call, grant, done } = await talking();
  call.mute(true);
  call.setCameraOff(true);
  await grant("t");
  await pass(2_000);
  assert.equal(done(), "connect t; allow bob");
  call.mute(false);
  call.setCameraOff(false); // an audio call has no camera to bring back
  await pass(2_000);
  assert.equal(done(), "microphone");
});

test("a mute outlasts an outage, and ends if the app turns the microphone on in LiveKit", async () => {
  const { call, room, grant, done } = await talking();
  await grant("t");
  done();
  call.mute(true);
  await settled();
  room.lose(DisconnectReason.SERVER_SHUTDOWN);
  await pass(2_000);
  assert.equal(done(), "mute; connect t; allow bob");
  await room.localParticipant.setMicrophoneEnabled(true);
  await pass(1_000);
  assert.deepEqual([done(), call.muted], ["microphone", false]);
});

test("the loss of a member's sound makes the quality poor", async () => {
  const { call, room, grant } = await talking();
  await grant("t");
  const entry = { id: "a", type: "inbound-rtp", kind: "audio", packetsReceived: 0, packetsLost: 0 };
  const getRTCStatsReport = () => {
    entry.packetsReceived += 70;
    entry.packetsLost += 30;
    return Promise.resolve(new Map([["a", { ...entry }]]));
  };
  Object.assign(room.enter("bob"), { source: "microphone", track: { getRTCStatsReport } });
  await pass(7_000);
  assert.equal(call.qualityReason, "incoming-loss");
});

test("a microphone that the system has muted is reported", async () => {
  const { call, room, grant } = await talking();
  await grant("t");
  room.enter("bob");
  Object.assign(room.microphone, { track: { mediaStreamTrack: { enabled: true, muted: true } } });
  await pass(3_000);
  assert.equal(call.microphoneSilence, "system-muted");
});

test("a node without LiveKit is named as the cause", async () => {
  const { errors } = await talking();
  await pass(16_000);
  assert.match(errors.join(), /--livekit-url/);
});

test("a blocked microphone is reported until it is published", async () => {
  const { call, room, grant } = await talking();
  const deny = () => Promise.reject(new DOMException("", "NotAllowedError"));
  mock.method(room.localParticipant, "setMicrophoneEnabled", deny, { times: 1 });
  await grant("t");
  await pass(1_000);
  assert.equal(call.microphone, "blocked");
  await room.localParticipant.setMicrophoneEnabled(true);
  await pass(1_000);
  assert.equal(call.microphone, "ok");
});
