/** What the SDK concludes from a browser's statistics. The figures follow recordings of Chromium and Firefox. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as settle } from "node:timers/promises";
import type { Call } from "../src/index.js";
import { watchMicrophone } from "../src/webrtc/microphone.js";
import { statsReader } from "../src/webrtc/stats.js";

/** Returns a function that lets 2 s pass on a connection, and reads its statistics. */
function connection() {
  const inbound: Record<string, number> = {};
  let packetsSent = 0;
  let entries: object[];
  const read = statsReader({ getStats: () => Promise.resolve(entries) });
  return (growth: Record<string, number>, remote = {}, pair = {}) => {
    for (const [name, value] of Object.entries({ packetsReceived: 100, totalSamplesReceived: 96_000, ...growth }))
      inbound[name] = (inbound[name] ?? 0) + value;
    entries = [
      { id: "in", type: "inbound-rtp", kind: "audio", ...inbound },
      { id: "out", type: "outbound-rtp", kind: "audio", packetsSent: (packetsSent += 100) },
      { id: "remote", type: "remote-inbound-rtp", kind: "audio", ...remote },
      { id: "pair", type: "candidate-pair", selected: true, ...pair },
    ];
    return read();
  };
}

test("an RTCP report and a round trip count once", async () => {
  const next = connection();
  for (const [count, repeated] of [
    [1, false],
    [1, true],
    [1, true],
    [2, false],
  ] as const) {
    const remote = { fractionLost: 0.22, packetsLost: 35 * count };
    const stats = await next({}, remote, { currentRoundTripTime: 0.7, responsesReceived: count });
    assert.deepEqual([stats.outgoingLossRepeated, stats.roundTripMs], [repeated, repeated ? 0 : 700]);
  }
});

test("late sound counts without any loss, but a pause of the sender does not", async () => {
  const next = connection();
  assert.equal((await next({ concealedSamples: 24_000, silentConcealedSamples: 22_000 })).concealed, 25);
  assert.equal((await next({})).concealed, 0);
  const gap = { concealedSamples: 72_000, silentConcealedSamples: 70_000 };
  assert.equal((await next({ ...gap, packetsReceived: 20 })).concealed, 75);
  assert.equal((await next({ ...gap, packetsReceived: 0 })).concealed, 0);
  assert.equal((await next({ jitterBufferEmittedCount: 96_000, jitterBufferDelay: 0.75 * 96_000 })).roundTripMs, 0);
  assert.equal((await next({ jitterBufferEmittedCount: 96_000, jitterBufferDelay: 1.5 * 96_000 })).roundTripMs, 1_500);
});

test("an audio track that has ended is no loss, and hides no loss of the track that goes on", async () => {
  let polls = 0;
  const entries = (n: number) => [
    // The browser makes up all sound of a track without packets.
    {
      id: "old in",
      type: "inbound-rtp",
      packetsReceived: 100,
      totalSamplesReceived: n * 96_000,
      concealedSamples: n * 96_000,
    },
    { id: "in", type: "inbound-rtp", packetsReceived: n * 100, totalSamplesReceived: n * 96_000 },
    { id: "old out", type: "outbound-rtp", packetsSent: 100 },
    { id: "out", type: "outbound-rtp", packetsSent: n * 100 },
    { id: "old remote", type: "remote-inbound-rtp", localId: "old out", fractionLost: 0 },
    { id: "remote", type: "remote-inbound-rtp", localId: "out", fractionLost: 0.2, packetsLost: n * 20 },
  ];
  const read = statsReader({ getStats: () => Promise.resolve(entries(++polls)) });
  await read();
  const { received, concealed, outgoingLoss } = await read();
  assert.deepEqual({ received, concealed, outgoingLoss }, { received: 100, concealed: 0, outgoingLoss: 20 });
});

// Each character is a reading: S speech, n the room's noise, 0 zeros, L zeros while another user speaks, K the system's
// mute, M the user's mute, H a hold by the peer, D a disabled track. In the results ! is no-signal and K system-muted.
for (const [name, readings, results, kind] of [
  ["a quiet room", "nnnnnnnnnn", ".........."],
  ["a dead microphone", "LL0LL00S", "....!!!."],
  ["a microphone that dies", "SnnnSLLLLLLn", ".........!!."],
  ["a noise gate", "0SSSSnLLLLLLSn000000", "...................."],
  ["a noise gate that was open at first", "nnn0SLLLLLL", "..........."],
  ["a listener in a group", "LLLLL00LLLLL", "............", "group"],
  ["a dead microphone in a group", "LL00000LS", "......!!.", "group"],
  ["a dead microphone after a transfer", "LLLLLLS", "....!!.", "transferred"],
  ["the first listener in an open call", "LLLLLLL", ".......", "open"],
  ["a listener after a reload", "LLLLLLL", ".......", "reloaded"],
  ["the system's mute", "SKKS", ".KK."],
  ["silence on purpose", "nnnMMMMMMHHHHHHDDDDDD0n", "......................."],
] as const)
  test(name, async () => {
    let [now, seconds, ownEnergy, othersEnergy, shown, seen] = ["", 0, 0, 0, ".", ""];
    let changed!: () => void;
    let timer: (() => void) | undefined;
    const call = {
      groupId: kind === "group" || kind === "transferred" ? "g" : undefined,
      open: kind === "open",
      members: [{ state: "connected" }, { state: kind === "group" ? "connected" : "left" }],
      talkMs: kind === "reloaded" ? 60_000 : 0,
      media: "connected",
      on: (_: string, listener: () => void) => (changed = listener),
      reportMicrophoneSilence: (silence?: "no-signal" | "system-muted") =>
        (shown = silence ? { "no-signal": "!", "system-muted": "K" }[silence] : "."),
    };
    const track = {} as MediaStreamTrack;
    const stats = (type: string, totalAudioEnergy: number) => [
      { type, totalAudioEnergy, totalSamplesDuration: seconds },
    ];
    const own = () => ({ track, getStats: () => Promise.resolve(stats("media-source", ownEnergy)) });
    const others = () => Promise.resolve([stats("inbound-rtp", othersEnergy)]);
    watchMicrophone(call as unknown as Call, { own, others }, (_, run) => {
      timer = run;
      return () => (timer = undefined);
    });
    for (now of readings) {
      seconds += 2;
      ownEnergy += 2 * ({ S: 0.4, n: 0.001 }[now] ?? 0) ** 2;
      if (now === "L") othersEnergy += 0.3;
      Object.assign(track, { enabled: now !== "D", muted: now === "K" });
      Object.assign(call, { state: "active", muted: now === "M", peerHeld: now === "H" });
      timer?.();
      changed();
      await settle();
      seen += shown;
    }
    assert.equal(seen, results);
  });
