/** Calls against a fake node, on a clock that only the test advances. */

import assert from "node:assert/strict";
import { afterEach, beforeEach, mock, test } from "node:test";
import type { LegFrame, LegView } from "../src/wire/frames.js";
import type { Call, ClientOptions, IncomingCall, ServerFrame } from "../src/index.js";
import { connect } from "../src/webrtc.js";
import { moveWallClock, offer, settled, stopClock, world } from "./fake.js";
import { Connection } from "./react-native/device.js";
import { heard, numbers } from "./talker.js";

let pass: (ms: number) => Promise<void>;
beforeEach(() => {
  pass = stopClock();
});
afterEach(() => {
  mock.timers.reset();
  mock.reset();
});

const knowsCalls = { callGraceMs: 60_000, maxMessageBytes: 32_768 };
const peerLeg = { legId: 7, device: "tablet", connected: true };
const local = (state: string, more = {}, invitationId = "i"): ServerFrame => ({
  local: { invitationId, state: `LOCAL_INVITATION_STATE_${state}`, ...more },
});
const remote = (state: string, more = {}, invitationId = "i"): ServerFrame => ({
  remote: { invitationId, state: `REMOTE_INVITATION_STATE_${state}`, ...more },
});
const confirm = local("RECEIVED_BY_REMOTE", { confirmDevice: "tablet" });
const verdict = local("ACCEPTED_BY_REMOTE", { verdict: true, settled: true });
const hungUp = (by?: string, talkMs?: number) => ({ reason: "CALL_END_REASON_HUNG_UP", by, talkMs });
const text = (seq: number, content = `${seq}`): ServerFrame => ({
  callMessage: { invitationId: "i", peerLegId: 7, seq, text: content },
});
const ack = (upTo: number, peerLegId = 7): ServerFrame => ({
  callMessage: { invitationId: "i", peerLegId, ack: upTo },
});

const fixed = new Set(["invitationId", "legId", "side", "peer"]);

/** Logs alice in. */
async function device(options: ClientOptions = {}, welcome: ServerFrame["welcome"] = knowsCalls) {
  let legId = 0;
  const w = world({
    ...options,
    observe(step) {
      if (step.type === "sent" && step.frame.leg?.invitationId === "i") legId = step.frame.leg.legId;
    },
  });
  await w.login(welcome);
  const say = (...frames: ServerFrame[]) => w.socket().say(...frames);
  return {
    ...w,
    say,
    view: (view: LegView) => say({ leg: { invitationId: "i", legId, ...view } }),
    /** The legs that were sent since this function was last called, without the fields that never change. */
    legs: () =>
      w
        .socket()
        .take()
        .flatMap(({ leg }) => leg ?? [])
        .map((leg): Partial<LegFrame> => Object.fromEntries(Object.entries(leg).filter(([key]) => !fixed.has(key)))),
    /** The numbers of the texts that were sent since this function was last called. */
    seqs: (peerLegId = 7) =>
      w
        .socket()
        .take()
        .flatMap(({ callMessage: m }) => (m?.seq && m.peerLegId === peerLegId ? m.seq : [])),
    /** Answers the last Send. */
    async answerSend(invitationId = "i") {
      await settled();
      const { requestId } = w
        .socket()
        .frames.filter(({ send }) => send)
        .at(-1)!.send!;
      await say({ answer: { requestId, invitationId } });
    },
  };
}

/** Alice's call to bob rings on his tablet. */
async function ringing(options?: ClientOptions, welcome?: ServerFrame["welcome"]) {
  const d = await device(options, welcome);
  const call = d.client.call("bob");
  await d.answerSend();
  await d.say(local("RECEIVED_BY_REMOTE"));
  return { ...d, call };
}

/** Alice talks with bob. */
async function talking(options?: ClientOptions) {
  const d = await ringing(options);
  await d.view({ peers: [peerLeg] });
  await d.say(confirm, verdict);
  d.socket().take();
  return d;
}

/** Bob's call rings at alice. */
async function called(options?: ClientOptions) {
  const d = await device(options);
  const rung: IncomingCall[] = [];
  d.client.on("call", (call) => rung.push(call));
  await d.say(offer("i"));
  return { ...d, rung, call: rung[0]! };
}

test("a caller opens its leg when the Send is answered, and names the confirmed device at the answer", async () => {
  const { call, legs, view, say } = await ringing();
  assert.deepEqual(legs(), [{}]);
  await view({ peers: [{ legId: 8, device: "phone", connected: true }, peerLeg] });
  await say(confirm);
  assert.deepEqual([legs(), call.state, call.peerState], [[], "accepting", undefined]);
  await say(verdict);
  assert.deepEqual(legs(), [{ peerDevice: "tablet", peerSeen: true, answered: true, busy: true, keepsTicket: true }]);
  const { outcome, reason } = await call.answered;
  assert.deepEqual([outcome, reason, call.state, call.peerState], ["accepted", undefined, "active", "connected"]);
});

test("connect offers again if the callee's app restarts after its early answer was applied", async () => {
  const { call, view, say } = await ringing();
  const log: string[] = [];
  const connection = Object.assign(new EventTarget(), {
    signalingState: "stable",
    connectionState: "new",
    localDescription: undefined as object | undefined,
    getSenders: () => [],
    createOffer: () => Promise.resolve({ sdp: "v=0\nm=audio" }),
    restartIce: () => void log.push("restart"),
    close: () => undefined,
    setLocalDescription() {
      log.push("offer");
      Object.assign(connection, { signalingState: "have-local-offer", localDescription: { sdp: "" } });
      return Promise.resolve();
    },
    setRemoteDescription({ sdp }: { sdp: string }) {
      log.push(sdp);
      connection.signalingState = "stable";
      return Promise.resolve();
    },
  });
  const signal = (peerLegId: number, seq: number, fields: object) =>
    say({ callMessage: { invitationId: "i", peerLegId, seq, text: JSON.stringify(fields) } });
  connect(call, connection, { answerWithAccept: true });
  await view({ peers: [peerLeg] });
  await signal(7, 1, { webrtc: "answer", sdp: "first" });
  await say(confirm);
  assert.deepEqual(log, ["offer", "first"]);
  await view({ peers: [{ ...peerLeg, legId: 8 }] });
  await say(verdict);
  await signal(8, 1, { webrtc: "turn" });
  await signal(8, 2, { webrtc: "answer", sdp: "second" });
  assert.deepEqual(log, ["offer", "first", "restart", "offer", "second"]);
});

test("a callee is busy from its accept on, unless the app wants call waiting", async () => {
  for (const callWaiting of [false, true]) {
    const { call, legs, view, say } = await called({ callWaiting });
    assert.deepEqual(legs(), [{ takesEarlyOffer: true }]);
    await view({ peers: [peerLeg] });
    void call.accept();
    const known = { peerDevice: "tablet", peerSeen: true, ...(!callWaiting && { busy: true }) };
    assert.deepEqual(legs(), callWaiting ? [] : [{ ...known, takesEarlyOffer: true }]);
    await say(remote("ACCEPTED"));
    assert.deepEqual(legs(), [{ ...known, answered: true, keepsTicket: true }]);
  }
});

test("a call that came before the first listener waits for it, and opens no leg until then", async () => {
  const { client, say, legs } = await device();
  client.on("invitation", () => undefined);
  await say(offer("i"));
  assert.deepEqual([legs(), client.calls], [[], []]);
  const call = await new Promise<IncomingCall>((resolve) => client.on("call", resolve));
  assert.deepEqual([legs(), client.calls, call.state], [[{ takesEarlyOffer: true }], [call], "ringing"]);
});

test("a hang-up after the confirm is sent together with the answer", async () => {
  const { call, legs, say } = await ringing();
  await say(confirm);
  legs();
  void call.hangUp("sorry");
  await pass(1_500);
  assert.deepEqual([legs(), call.state], [[], "ending"]);
  await say(verdict);
  const end = { reason: "CALL_END_REASON_HUNG_UP", by: "SIDE_CALLER", text: "sorry" };
  assert.deepEqual(legs(), [{ peerDevice: "tablet", answered: true, busy: true, keepsTicket: true, end }]);
  assert.deepEqual([call.outcome?.outcome, call.state], ["accepted", "ending"]);
});

test("the end of a view waits for the end of the invitation", async () => {
  const { call, view, say } = await called();
  void call.accept();
  await view({ end: hungUp("SIDE_CALLER") });
  assert.equal(call.state, "accepting");
  await say(remote("ACCEPTED"));
  assert.deepEqual(call.end, { reason: "HUNG_UP", by: "peer", text: "", talkMs: 0 });
  assert.equal(call.outcome?.outcome, "accepted");
});

test("the own hang-up and a new call wait for the node's view, which has the time of the call", async () => {
  const { client, call, view, socket } = await talking();
  await pass(5_000);
  void call.hangUp();
  client.call("bob");
  await pass(900);
  const sends = () => socket().frames.filter(({ send }) => send).length;
  assert.deepEqual([call.state, sends()], ["ending", 0]);
  await view({ end: hungUp("SIDE_CALLEE", 4_990) });
  assert.deepEqual([call.end, sends()], [{ reason: "HUNG_UP", by: "self", text: "", talkMs: 4_990 }, 1]);
});

test("without a view they wait for a second, and the end is reported until it is settled", async () => {
  const { client, call, view, socket, legs, welcome } = await talking();
  await pass(5_000);
  void call.hangUp();
  const next = client.call("bob");
  await pass(1_000);
  assert.deepEqual([call.end?.talkMs, socket().frames.filter(({ send }) => send).length], [5_000, 1]);
  void next.hangUp();
  const reconnect = async () => {
    await socket().lose();
    await pass(1_000);
    await welcome(knowsCalls);
    return legs().map(({ end }) => end);
  };
  assert.deepEqual(await reconnect(), [hungUp("SIDE_CALLER", 5_000)]);
  await view({ end: hungUp("SIDE_CALLER"), settled: true });
  assert.deepEqual(await reconnect(), []);
});

test("an end that is never settled is forgotten after five minutes", async () => {
  const { call, say, legs, view } = await talking();
  await view({ end: hungUp(undefined, 3) });
  assert.deepEqual([call.end?.by, legs().map(({ end }) => end?.talkMs)], ["server", [3]]);
  const reports = async () => {
    await say({ welcome: { ...knowsCalls, user: "alice" } });
    return legs().length;
  };
  await pass(299_000);
  assert.equal(await reports(), 1);
  await pass(1_000);
  assert.equal(await reports(), 0);
});

test("the app learns that the other side reconnects, and that it knows no calls", async () => {
  const states: string[] = [];
  const first = await talking();
  first.call.on("peer", (state) => states.push(state));
  for (const peers of [[{ ...peerLeg, connected: false }], [peerLeg], [peerLeg], []]) await first.view({ peers });
  assert.deepEqual(states, ["reconnecting", "connected", "reconnecting"]);

  const { call, say, view } = await ringing();
  const early = call.send("offer");
  await say(confirm, verdict);
  await view({ unsupported: true });
  assert.deepEqual([await early, await call.send("more")], [false, false]);
  assert.deepEqual([call.peerState, call.state], ["unsupported", "active"]);
});

test("a call ends as lost after twice the grace without a node", async () => {
  const { call, socket } = await talking();
  await pass(10_000);
  await socket().lose();
  await pass(119_900);
  assert.deepEqual([call.state, call.peerState], ["active", "connected"]);
  await pass(100);
  assert.deepEqual(call.end, { reason: "LOST", by: "self", text: "", talkMs: 10_000 });
});

test("sleep counts as time without a connection, but a change of the clock does not", async () => {
  const { call, socket } = await talking();
  moveWallClock(3_600_000);
  await pass(40_000); // the connection still works
  await socket().lose();
  await pass(1_000);
  assert.equal(call.state, "active");
  moveWallClock(3_600_000);
  await pass(11_000);
  assert.deepEqual([call.end?.reason, call.end?.talkMs], ["LOST", 40_000]);
});

test("the end of the session ends a call and its messages", async () => {
  const { client, call, say } = await talking();
  const sent = call.send("hello");
  await say({ ending: { code: 4500 } });
  assert.deepEqual([call.end?.reason, call.end?.by, await sent, client.calls], ["LOGGED_OUT", "self", false, []]);
});

test("a client pings a silent node early only while a message waits", async () => {
  const { call, socket, say } = await talking();
  const pings = async () => {
    socket().take();
    await pass(5_000);
    return socket().frames.filter(({ ping }) => ping).length;
  };
  assert.equal(await pings(), 0);
  void call.send("hello");
  assert.equal(await pings(), 2);
  await say(ack(1));
  assert.equal(await pings(), 0);
});

test("unacknowledged messages are repeated after 1, 2, 4 and 8 s, and at once after a view", async () => {
  const { call, seqs, say, view } = await talking();
  const sent = numbers(3).map(call.send);
  assert.deepEqual(seqs(), [1, 2, 3]);
  await say(ack(1), ack(4));
  assert.deepEqual(await Promise.race([sent[0], sent[1]]), true);
  for (const wait of [1_000, 2_000, 4_000, 8_000, 8_000]) {
    await pass(wait - 50);
    assert.deepEqual(seqs(), []);
    await pass(50);
    assert.deepEqual(seqs(), [2, 3]);
  }
  await view({ peers: [{ ...peerLeg, connected: false }] });
  await pass(20_000);
  assert.deepEqual(seqs(), []);
  await view({ peers: [peerLeg] });
  assert.deepEqual(seqs(), [2, 3]);
});

test("at most 32 messages, and 64 KB beyond the first, are unacknowledged", async () => {
  const { call, seqs, say } = await talking();
  numbers(34).forEach((n) => void call.send(n));
  assert.equal(seqs().length, 32);
  await say(ack(1));
  assert.deepEqual(seqs(), [33]);
  await say(ack(33), ack(34));
  seqs();
  for (let i = 0; i < 4; i++) void call.send("x".repeat(32_768));
  assert.deepEqual(seqs(), [35, 36, 37]);
});

test("a callee's app that was started again gets the early messages from the first one", async () => {
  const { call, seqs, say, view } = await ringing();
  void call.send("offer");
  await view({ peers: [peerLeg] });
  await say(ack(1), confirm, verdict);
  void call.send("candidate");
  assert.deepEqual(seqs(), [1, 2]);
  await view({ peers: [{ ...peerLeg, legId: 9 }] });
  assert.deepEqual(seqs(9), [1, 2]);
});

test("only the next message reaches the app, and each one is answered", async () => {
  const { call, say, socket } = await talking();
  const texts = heard(call);
  await say(text(2), text(1), text(1), text(3), text(2));
  await say({ callMessage: { invitationId: "i", peerLegId: 8, seq: 3, text: "of another leg" } });
  assert.deepEqual(texts, ["1", "2"]);
  assert.deepEqual(
    socket().frames.map(({ callMessage }) => callMessage!.ack ?? 0),
    [0, 1, 1, 1, 2],
  );
});

test("messages wait for a listener, up to a limit, and are not lost when a listener removes itself", async () => {
  const { call, say, socket, view } = await talking();
  await say(...numbers(513).map((n) => text(+n)));
  assert.equal(socket().frames.at(-1)?.callMessage?.ack, 512);
  const first = await new Promise((resolve) => {
    const remove = call.on("message", (got) => {
      remove();
      resolve(got);
    });
  });
  const texts = heard(call);
  void say(text(513));
  void view({ end: hungUp("SIDE_CALLEE") });
  await call.ended;
  assert.deepEqual([first, ...texts], numbers(513));
});

test("send throws for a text that is too large, for the backlog and for the rate, and leaves no gap", async () => {
  const { call, say, seqs } = await talking();
  for (const wrong of ["x".repeat(32_769), "\x01".repeat(5_462), "\0", "\ud83d", {} as string])
    assert.throws(() => call.send(wrong), { code: "INVALID_ARGUMENT", cause: "MESSAGE_TEXT" });
  const backlog = { code: "LIMIT_EXCEEDED", cause: "MESSAGE_BACKLOG" };
  for (let i = 0; i < 8; i++) void call.send("\n".repeat(32_768)); // 17 frames each
  assert.throws(() => call.send("x"), backlog);
  await say(ack(8));
  numbers(512).forEach((n) => void call.send(n));
  assert.throws(() => call.send("x"), backlog);
  await say(ack(520));
  numbers(1_000 - 512 - 8 * 17).forEach((n) => void call.send(n));
  assert.throws(() => call.send("x"), { code: "LIMIT_EXCEEDED", cause: "MESSAGE_RATE", retryAfterMs: 20 });
  await say(ack(872));
  await pass(20);
  seqs();
  void call.send("x");
  assert.deepEqual(seqs(), [873]);
});

test("messages to many devices stay below the node's frame rate", async () => {
  const { call, view, socket } = await ringing();
  for (let i = 0; i < 3; i++) void call.send("x".repeat(32_768));
  await view({ peers: numbers(60).map((n) => ({ legId: +n, device: n, connected: true })) });
  await pass(10_000);
  const frames = 17 * socket().frames.filter(({ callMessage }) => callMessage).length;
  assert.ok(frames > 2_700 && frames <= 2_800, `${frames} frames`);
});

test("a leg is sent again if the node rejects a message because it lacks the leg", async () => {
  const { say, legs } = await talking();
  await say({ messageError: { invitationId: "i", seq: 1, error: "INVITATION_API_CALL_ERROR_LIMIT_EXCEEDED" } });
  assert.equal(legs().length, 0);
  await say({ messageError: { invitationId: "i", seq: 1, error: "INVITATION_API_CALL_ERROR_NOT_FOUND" } });
  assert.equal(legs().length, 1);
});

test("an accept declines the other calls that ring, and later ones unless the call ends at once", async () => {
  const { client, call, rung, say, socket, view } = await called();
  const turnedAway: string[] = [];
  client.on("turnedAway", ({ peer }) => turnedAway.push(peer));
  const refused = () => Array.from(new Set(socket().frames.flatMap(({ refuse }) => refuse?.invitationId ?? [])));
  await say(offer("j", "carol"));
  void call.accept();
  await say(remote("ACCEPTED"), offer("k", "dave"));
  assert.deepEqual(refused(), ["j"]);
  await pass(2_000);
  assert.deepEqual([refused(), turnedAway], [["j", "k"], ["dave"]]);

  await say(offer("l", "bob")); // he hangs up and calls again; the new offer overtakes the end
  await view({ end: hungUp("SIDE_CALLER") });
  await pass(2_000);
  assert.deepEqual(refused(), ["j", "k"]);
  assert.deepEqual(
    rung.map(({ id }) => id),
    ["i", "j", "l"],
  );
});

test("a call that crosses one of a user who sorts later is shown only if it goes on ringing", async () => {
  const { client, say } = await ringing();
  const rung: IncomingCall[] = [];
  client.on("call", (call) => rung.push(call));
  await say(offer("j", "bob"));
  await pass(1_950);
  assert.equal(rung.length, 0);
  await pass(50);
  assert.equal(rung.length, 1);
});

test("a call that is hung up while it joins another one accepts nothing", async () => {
  const { client, say, answerSend, socket } = await device();
  const rung: IncomingCall[] = [];
  client.on("call", (call) => rung.push(call));
  const call = client.call("adam");
  await answerSend();
  await say(offer("j", "adam"));
  assert.equal(socket().frames.find(({ cancel }) => cancel)?.cancel?.answeredElsewhere, true);
  void call.hangUp();
  await say(local("CANCELED", { reason: "REASON_ANSWERED_ELSEWHERE" }));
  await settled();
  assert.deepEqual([call.end?.reason, rung.map(({ state }) => state)], ["NOT_ACCEPTED", ["ringing"]]);
});

test("connect ignores the offer of a team's member who has not accepted", async () => {
  const { client, say, socket } = await device();
  const call = client.call(["bob", "carol"]);
  const offers: string[] = [];
  const setRemoteDescription = ({ sdp }: { sdp: string }) => offers.push(sdp);
  connect(call, Object.assign(new Connection(), { setRemoteDescription }));
  await pass(100);
  for (const { requestId, callee } of socket().frames.flatMap(({ send }) => send ?? [])) {
    const invitationId = callee === "bob" ? "i" : "j";
    await say({ answer: { requestId, invitationId } }, local("RECEIVED_BY_REMOTE", {}, invitationId));
    const { legId } = socket().frames.find(({ leg }) => leg?.invitationId === invitationId)!.leg!;
    await say(
      { leg: { invitationId, legId, peers: [peerLeg] } },
      { callMessage: { invitationId, peerLegId: 7, seq: 1, text: JSON.stringify({ webrtc: "offer", sdp: callee }) } },
    );
  }
  await say(confirm, verdict);
  await pass(500);
  assert.deepEqual(offers, ["bob"]);
});

test("connect ignores the signals of the callee's other device, whenever they come", async () => {
  const { call, view, say } = await ringing();
  const offers: string[] = [];
  const setRemoteDescription = ({ sdp }: { sdp: string }) => offers.push(sdp);
  connect(call, Object.assign(new Connection(), { setRemoteDescription }));
  await view({ peers: [peerLeg, { legId: 8, device: "laptop", connected: true }] });
  const signal = (peerLegId: number, seq: number) =>
    say({ callMessage: { invitationId: "i", peerLegId, seq, text: `{"webrtc":"offer","sdp":"${peerLegId}"}` } });
  await signal(7, 1);
  await signal(8, 1);
  await say(confirm);
  await signal(8, 2);
  await say(verdict);
  await signal(8, 3);
  await pass(500);
  assert.deepEqual(offers, ["7"]);
});

test("connect keeps a limited number of signals while it rings, and makes room as it applies them", async () => {
  const { call, view, say } = await ringing();
  const addIceCandidate = mock.fn(() => Promise.resolve());
  connect(call, Object.assign(new Connection(), { addIceCandidate }));
  await view({ peers: [peerLeg] });
  const candidate = '{"webrtc":"candidate"}';
  for (let seq = 1; seq <= 600; seq++) await say(text(seq, candidate));
  await say(confirm, verdict);
  await new Promise(setImmediate);
  assert.equal(addIceCandidate.mock.callCount(), 512);
  await say(text(601, candidate));
  assert.equal(addIceCandidate.mock.callCount(), 513);
});

test("connect repeats a rejected hold if the sender reuses its parameters, as in React Native", async () => {
  const { call } = await talking();
  const parameters = { encodings: [{ active: true }] };
  const attempts: boolean[] = [];
  const sender = {
    getParameters: () => parameters,
    setParameters: () =>
      attempts.push(parameters.encodings[0]!.active) === 1 ? Promise.reject(new Error("stale")) : Promise.resolve(),
  };
  connect(call, Object.assign(new Connection(), { getSenders: () => [sender] }));
  for (const held of [true, false]) {
    call.hold(held);
    await pass(5_000);
  }
  assert.deepEqual(attempts, [false, false, true]);
});

test("a call needs valid arguments and a login, and a signal hangs up", async () => {
  const { client } = world();
  for (const wrong of ["alice", [], ["alice"], "", undefined as unknown as string])
    assert.throws(() => client.call(wrong), { code: "INVALID_ARGUMENT" });
  const early = client.call("bob");
  assert.equal((await early.ended).reason, "NOT_ACCEPTED");
  assert.equal(early.outcome?.outcome === "failed" && early.outcome.code, "NOT_LOGGED_IN");

  const d = await device();
  const abort = new AbortController();
  const call = d.client.call(["bob", "carol"], { signal: abort.signal });
  assert.equal(d.client.call(["carol", "bob", "alice"]), call);
  abort.abort();
  assert.deepEqual([(await call.ended).by, d.socket().take()], ["self", []]);
});

/** Returns a connection that sends one track. */
function sending(track: object) {
  const sender = { track, getParameters: () => ({ encodings: [] }), replaceTrack: () => Promise.resolve() };
  return Object.assign(new Connection(), { getSenders: () => [sender], getStats: () => Promise.resolve(new Map()) });
}

/** Returns a muted call that keeps its track, and another call. `send` connects a call to that track. */
async function mutedAndNext() {
  const track = { kind: "audio", enabled: true, readyState: "live", getSettings: () => ({}) };
  const send = (call: Call) => connect(call, sending(track), { keepTracks: true });
  const [{ call: first }, { call: next }] = [await talking(), await talking()];
  send(first);
  first.mute(true);
  await settled();
  assert.equal(track.enabled, false);
  return { track, send, first, next };
}

test("a call that gets a kept track just after the end of a muted call has sound", async () => {
  const { track, send, first, next } = await mutedAndNext();
  void first.hangUp();
  send(next);
  await pass(5000);
  assert.deepEqual([next.muted, track.enabled], [false, true]);
});

test("the app can unmute a call in the instant in which it inherits a mute", async () => {
  const { track, send, first, next } = await mutedAndNext();
  send(next);
  first.on("change", (state) => state !== "active" && next.mute(false));
  void first.hangUp();
  await pass(5000);
  assert.deepEqual([next.muted, track.enabled], [false, true]);
});

test("a shared track is enabled if both of its calls end together", async () => {
  const { track, send, first, next } = await mutedAndNext();
  send(next);
  first.on("change", (state) => state !== "active" && void next.hangUp());
  void first.hangUp();
  await pass(5000);
  assert.equal(track.enabled, true);
});

test("a shared track stays disabled until all of its calls are unmuted", async () => {
  const { track, send, first, next } = await mutedAndNext();
  send(next);
  next.mute(true);
  await settled();
  next.mute(false);
  await pass(5000);
  assert.deepEqual([first.muted, track.enabled], [true, false]);
  first.mute(false);
  await settled();
  assert.equal(track.enabled, true);
});

function microphone() {
  const track = { kind: "audio", enabled: true, readyState: "live", getSettings: () => ({}) };
  return Object.assign(track, { stop: () => (track.readyState = "ended") });
}

test("the last of two calls that share a microphone stops it", async () => {
  const track = microphone();
  const [{ call: first }, { call: next }] = [await talking(), await talking()];
  connect(first, sending(track));
  connect(next, sending(track));
  void first.hangUp();
  await pass(5000);
  assert.deepEqual([track.readyState, track.enabled], ["live", true]);
  void next.hangUp();
  await settled();
  assert.equal(track.readyState, "ended");
});

for (const [name, shares, readyState] of [
  ["keeps a microphone that the next call then sends", true, "live"],
  ["stops its microphone once the next call has another", false, "ended"],
] as const)
  test(`a call that ends ${name}`, async () => {
    const track = microphone();
    const { call: first, client } = await talking();
    connect(first, sending(track));
    const next = client.call("carol");
    void first.hangUp();
    await pass(1000);
    assert.equal(track.readyState, "live");
    connect(next, sending(shares ? track : microphone()));
    next.reportMedia(true);
    await settled();
    assert.equal(track.readyState, readyState);
    void next.hangUp();
    await settled();
    assert.equal(track.readyState, "ended");
  });
