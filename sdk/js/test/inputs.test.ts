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

test("a screen is shared without sound if the app's options contradict the element's", async (t) => {
  if (!("navigator" in globalThis)) Object.assign(globalThis, { navigator: {} });
  const getDisplayMedia = t.mock.fn((options: object) =>
    "selfBrowserSurface" in options ? Promise.reject(new TypeError("Self-contradictory")) : Promise.resolve("screen"),
  );
  assert.equal(await captureScreen({ getDisplayMedia } as never), "screen");
});
