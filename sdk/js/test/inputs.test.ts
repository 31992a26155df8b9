/** How the SDK treats the devices that an app gives it. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { captureScreen } from "../src/ui/capture.js";
import { followInputs } from "../src/webrtc/inputs.js";

for (const arrivesEnabled of [true, false])
  test(`a mute outlasts a change to a microphone with enabled = ${arrivesEnabled}, and the unmute enables it`, () => {
    const call = { muted: true, mute: (muted: boolean) => (call.muted = muted) };
    const sender = { track: { kind: "audio", enabled: true } };
    const check = followInputs(call as never, () => [{ getSenders: () => [sender] } as never]);
    check();
    sender.track = { kind: "audio", enabled: arrivesEnabled };
    check(true);
    sender.track.enabled = arrivesEnabled;
    check();
    assert.deepEqual([call.muted, sender.track.enabled], [true, false]);
    call.muted = false;
    check();
    assert.equal(sender.track.enabled, true);
  });

test("a screen is shared without sound if the app's options contradict the element's", async (t) => {
  if (!("navigator" in globalThis)) Object.assign(globalThis, { navigator: {} });
  const getDisplayMedia = t.mock.fn((options: object) =>
    "selfBrowserSurface" in options ? Promise.reject(new TypeError("Self-contradictory")) : Promise.resolve("screen"),
  );
  assert.equal(await captureScreen({ getDisplayMedia } as never), "screen");
});
