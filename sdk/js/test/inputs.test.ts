/** How the SDK treats the devices that an app gives it. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { captureScreen } from "../src/ui/capture.js";
import { followInputs } from "../src/webrtc/inputs.js";
import { watchReplacements } from "../src/webrtc/senders.js";

for (const arrivesEnabled of [true, false])
  test(`a mute outlasts a change to a microphone with enabled = ${arrivesEnabled}, and the unmute enables it`, async () => {
    const call = { muted: true, mute: (muted: boolean) => (call.muted = muted) };
    const sender = { track: { kind: "audio", enabled: true }, replaceTrack: (track: object) => Promise.resolve(track) };
    const senders: object[] = [sender];
    const check = followInputs(call as never, () => [{ getSenders: () => senders } as never]);
    watchReplacements(
      sender as never,
      (track) => track,
      () => check(true),
    );
    check();
    const next = { kind: "audio", enabled: arrivesEnabled };
    const replacing = sender.replaceTrack(next);
    check(); // a poll falls into the replacement
    sender.track = next;
    await replacing;
    sender.track.enabled = arrivesEnabled;
    check();
    assert.deepEqual([call.muted, sender.track.enabled], [true, false]);
    const music = { kind: "audio", enabled: false };
    senders.push({ track: music });
    check(true);
    call.muted = false;
    check();
    assert.deepEqual([next.enabled, music.enabled], [true, false]);
  });

/** Returns a call whose connection sends the tracks, with its mute and camera-off applied. */
function mutedCall(tracks: object[], off = true) {
  const call = {
    state: "active",
    muted: off,
    cameraOff: off,
    mute: (muted: boolean) => (call.muted = muted),
    setCameraOff: (cameraOff: boolean) => (call.cameraOff = cameraOff),
  };
  const connection = { signalingState: "stable", getSenders: () => tracks.map((track) => ({ track })) };
  const check = followInputs(call as never, () => [connection as never]);
  check();
  return { call, connection, check };
}

test("kept tracks are enabled when the last call that has muted them has closed its connection", () => {
  const tracks = ["audio", "video"].map((kind) => ({ kind, enabled: true, getSettings: () => ({}) }));
  const music = { kind: "audio", enabled: false };
  for (const { call, connection, check } of [mutedCall([...tracks, music]), mutedCall(tracks)]) {
    call.state = "ending";
    check();
    assert.deepEqual([call.muted, ...tracks.map(({ enabled }) => enabled)], [true, false, false]);
    connection.signalingState = "closed";
    check();
  }
  assert.deepEqual([music.enabled, ...tracks.map(({ enabled }) => enabled)], [false, true, true]);
});

test("the end of a muted call does not open its tracks in another call", () => {
  const tracks = ["audio", "video"].map((kind) => ({ kind, enabled: true, getSettings: () => ({}) }));
  const enabled = () => tracks.map((track) => track.enabled);
  const [other, ending] = [mutedCall(tracks, false), mutedCall(tracks)];
  ending.call.state = "ended";
  ending.connection.signalingState = "closed";
  ending.check();
  other.check();
  assert.deepEqual([other.call.muted, other.call.cameraOff, ...enabled()], [true, true, false, false]);
  other.call.mute(false);
  other.check();
  assert.deepEqual(enabled(), [true, false]);
});

test("a track that a muted call has replaced is left to the other call that sends it", () => {
  const microphone = () => ({ kind: "audio", enabled: true, getSettings: () => ({}) });
  const shared = microphone();
  const tracks = [shared];
  const [other, changing] = [mutedCall([shared], false), mutedCall(tracks)];
  tracks[0] = microphone();
  changing.check();
  assert.deepEqual([other.call.muted, shared.enabled], [true, false]);
  other.call.mute(false);
  other.check();
  assert.deepEqual([shared.enabled, tracks[0].enabled], [true, false]);
});

test("a screen is shared without sound if the app's options contradict the element's", async (t) => {
  if (!("navigator" in globalThis)) Object.assign(globalThis, { navigator: {} });
  const getDisplayMedia = t.mock.fn((options: object) =>
    "selfBrowserSurface" in options ? Promise.reject(new TypeError("Self-contradictory")) : Promise.resolve("screen"),
  );
  assert.equal(await captureScreen({ getDisplayMedia } as never), "screen");
});
