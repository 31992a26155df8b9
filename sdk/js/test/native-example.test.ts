/** The calling code of examples/react-native against a real node, on a model of Android whose timers pause. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { runInNewContext } from "node:vm";
import { build } from "esbuild";
import { WebSocket } from "ws";
import type { Phone } from "../src/react-native.js";
import { connect } from "../src/webrtc.js";
import { root } from "./media/platform.js";
import { TestNode } from "./node.js";
import { phone, until } from "./phone.js";
import { Connection, newDevice } from "./react-native/device.js";

test("a call in the background survives a restart of the node", async (t) => {
  const node = await TestNode.start();
  t.after(() => node.kill());
  const device = newDevice("android");
  const { modules, system } = device;
  const alerts: string[] = [];
  const packages: Record<string, unknown> = {
    "@livekit/react-native-webrtc": modules.WebRTC,
    "expo-callkit-telecom": modules.Calls,
    "expo-notifications": modules.Notifications,
    "expo-task-manager": modules.TaskManager,
    "react-native": { ...modules, Alert: { alert: (_: string, text: string) => alerts.push(text) } },
    "react-native-background-actions": modules.BackgroundActions,
  };
  const { outputFiles } = await build({
    entryPoints: [`${root}examples/react-native/phone.ts`],
    alias: { ringfleet: `${root}sdk/js/src` },
    external: Object.keys(packages),
    tsconfigRaw: {},
    globalName: "example",
    bundle: true,
    write: false,
  });

  const timers = new Set<{ at: number; fire(): void }>();
  const frames = setInterval(() => {
    device.run();
    for (const timer of [...timers])
      if (device.timersFire() && timer.at <= performance.now() && timers.delete(timer)) timer.fire();
  }, 10);
  t.after(() => clearInterval(frames));
  let attempts = 0;
  const app = runInNewContext(`${outputFiles[0]!.text}; example.phone`, {
    require: (name: string) => packages[name],
    process: { env: { EXPO_PUBLIC_URL: node.url } },
    setTimeout: (fire: () => void, ms: number) => [...timers.add({ at: performance.now() + ms, fire })].at(-1),
    clearTimeout: timers.delete.bind(timers),
    WebSocket: class extends WebSocket {
      attempt = ++attempts;
    },
  }) as Phone;

  const bob = phone(node, "bob").client;
  await bob.login();
  const call = bob.call("alice");
  connect(call, new Connection());
  await until(() => system.sessions.length > 0);
  await system.calls.answerCall(system.sessions[0]!.id);
  await until(() => app.getState().call?.media === "connected" && call.media === "connected");

  device.enter("background");
  await node.kill();
  await until(() => attempts > 3, "the app tries again, which needs timers");
  await node.restart();
  call.hold(true);
  await until(() => !!app.getState().call?.peerHeld);
  system.end(system.sessions[0]!.id);
  const { reason, by } = await call.ended;
  await until(() => !device.timersFire());
  assert.deepEqual([reason, by, device.tracks, device.crashes, alerts], ["HUNG_UP", "peer", [], [], []]);
  await bob.logout();
});
