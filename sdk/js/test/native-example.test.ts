/** The calling code of examples/react-native against a real node, on a model of Android whose timers pause. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { connect } from "../src/webrtc.js";
import { TestNode } from "./node.js";
import { phone, until } from "./phone.js";
import { Connection } from "./react-native/device.js";
import { installExample } from "./react-native/example.js";

test("a call in the background survives a restart of the node", async (t) => {
  const node = await TestNode.start();
  t.after(() => node.kill());
  const app = await installExample(t, "android", node.url);
  const { device, alerts } = app;
  const { system } = device;
  device.open();

  const bob = phone(node, "bob").client;
  await bob.login();
  const call = bob.call("alice");
  connect(call, new Connection());
  await until(() => system.sessions.length > 0);
  await system.calls.answerCall(system.sessions[0]!.id);
  await until(() => app.phone().getState().call?.media === "connected" && call.media === "connected");

  device.enter("background");
  await node.kill();
  await until(() => app.attempts > 3, "the app tries again, which needs timers");
  await node.restart();
  call.hold(true);
  await until(() => !!app.phone().getState().call?.peerHeld);
  system.end(system.sessions[0]!.id);
  const { reason, by } = await call.ended;
  await until(() => !device.timersFire());
  assert.deepEqual([reason, by, device.tracks, device.crashes, alerts], ["HUNG_UP", "peer", [], [], []]);
  await bob.logout();
});
