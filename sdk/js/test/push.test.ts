/** Pushed calls and registrations against a fake node, on a clock that only the test advances. */

import assert from "node:assert/strict";
import { afterEach, beforeEach, mock, test } from "node:test";
import type { ClientFrame, ServerFrame } from "../src/index.js";
import { offer, settled, stopClock, world } from "./fake.js";

const id = "13qechsvghnkh340iemom7dct0";
const welcome = { callGraceMs: 60_000, pushApps: [{ name: "android", provider: "fcm" as const }] };

let pass: (ms: number) => Promise<void>;
/** The requests for links, and what they are answered with; undefined means that the network is down. */
let requests: string[];
let status: object | undefined;

beforeEach(() => {
  pass = stopClock();
  requests = [];
  status = { valid: true, remaining_ms: 60_000 };
  mock.method(globalThis, "fetch", (url: string, { method, body = "" }: { method: string; body?: string }) => {
    requests.push(`${method} ${url} ${body}`.trim());
    const answer = status;
    return answer ? Promise.resolve({ ok: true, json: () => answer }) : Promise.reject(new Error("no network"));
  });
});
afterEach(() => {
  mock.timers.reset();
  mock.reset();
});

const ring = (more = {}) => ({
  kind: "ring",
  invitation: id,
  caller: "bob",
  callee: "alice",
  expires_at: new Date(Date.now() + 28_000).toISOString(),
  valid_url: "valid",
  ringing_url: "ringing",
  decline_url: "decline",
  unregister_url: "unregister",
  ...more,
});
const remote = (state: string, more = {}): ServerFrame => ({
  remote: { invitationId: id, state: `REMOTE_INVITATION_STATE_${state}`, ...more },
});
const kinds = (frames: ClientFrame[]) => frames.flatMap((f) => Object.keys(f)).filter((kind) => kind !== "ping");

test("an accept before the login waits for the offer, and the call is announced once", async () => {
  const w = world();
  let announced = 0;
  w.client.on("call", () => announced++);
  const call = w.client.expect(ring());
  assert.deepEqual([call.state, call.peer, w.client.calls], ["ringing", "bob", [call]]);
  assert.deepEqual(requests, ["POST ringing"]);
  const answered = call.accept("hello");
  const socket = await w.welcome(welcome);
  await pass(40_000); // past expires_at, because the link has answered with the ringing time
  assert.deepEqual([call.state, kinds(socket.take())], ["accepting", ["login"]]);

  await socket.say(remote("INVITATION_RECEIVED", { caller: "bob", content: "video" }));
  assert.equal(socket.take().find((f) => f.accept)?.accept?.response, "hello");
  await socket.say(remote("ACCEPTED"));
  assert.equal((await answered).outcome, "accepted");
  requests = [];
  await pass(5_000);
  assert.equal(w.client.expect(ring()), call);
  assert.deepEqual([call.state, call.content, announced, requests], ["active", "video", 1, []]);
});

for (const listens of [true, false])
  test(`a push finds an offer that was kept, ${listens ? "just after the first" : "without a"} listener`, async () => {
    const w = world();
    const socket = await w.login(welcome);
    await socket.say(offer(id));
    if (listens) w.client.on("call", () => undefined);
    const answered = w.client.expect(ring()).accept();
    await settled();
    assert.ok(kinds(socket.take()).includes("accept"));
    await socket.say(remote("ACCEPTED"));
    assert.equal((await answered).outcome, "accepted");
  });

test("a push after the offer returns the call that rings", async () => {
  const w = world();
  const calls: unknown[] = [];
  w.client.on("call", (call) => calls.push(call));
  await (await w.login(welcome)).say(offer(id));
  assert.equal(w.client.expect(ring()), calls[0]);
  await settled();
  assert.deepEqual([calls.length, requests], [1, []]);
});

test("a resume does not report a call that only a push has announced", async () => {
  const w = world();
  await (await w.login(welcome)).lose();
  const call = w.client.expect(ring());
  const socket = await w.welcome(welcome);
  assert.deepEqual(socket.take()[0]?.login?.words, []);
  await socket.say(offer(id));
  assert.deepEqual([call.state, kinds(socket.take())], ["ringing", ["word", "leg"]]);
});

test("the call outlasts a login that fails, and the client tries again", async () => {
  const w = world();
  const call = w.client.expect(ring());
  await settled();
  await w.socket().lose();
  assert.deepEqual([w.client.connection, call.state], ["connecting", "ringing"]);
  await pass(2_000);
  const socket = await w.welcome(welcome);
  await socket.say(offer(id));
  void call.accept();
  await socket.say(remote("ACCEPTED"));
  assert.equal(call.state, "active");
});

test("a logout ends the call, and no login follows", async () => {
  const w = world();
  const call = w.client.expect(ring());
  await settled();
  await w.socket().lose();
  await w.client.logout();
  await pass(5_000);
  assert.deepEqual([call.state, w.sockets.length], ["ended", 1]);
});

test("a hang-up withdraws a waiting accept, and declines by the link", async () => {
  const call = world().client.expect(ring());
  void call.accept();
  await call.hangUp("later");
  assert.deepEqual(call.outcome, { outcome: "refused", response: "later" });
  assert.deepEqual(requests, ["POST ringing", "POST ringing", "POST decline later"]);
});

test("a decline that has failed is repeated, and is reported when the offer comes", async () => {
  status = undefined;
  const w = world();
  await w.client.expect(ring()).hangUp();
  await pass(2_000);
  assert.deepEqual(requests.slice(1), ["POST decline", "POST decline"]);
  void w.client.login();
  const socket = await w.welcome(welcome);
  await socket.say(offer(id));
  assert.equal(socket.take().at(-1)?.word?.remoteDone?.state, "REMOTE_INVITATION_STATE_REFUSED");
});

for (const [reason, outcome] of [
  ["CALLER_CANCELED", "canceled"],
  ["ANSWERED_ELSEWHERE", "canceled"],
  ["EXPIRED", "failed"],
] as const)
  test(`the link ends the call with ${reason}`, async () => {
    const { client } = world();
    const call = client.expect(ring({ ringing_url: undefined }));
    status = { valid: false, reason };
    await pass(2_000);
    assert.deepEqual([call.state, call.outcome?.outcome, call.outcome?.reason], ["ended", outcome, reason]);
    assert.equal(client.expect(ring()), call);
    assert.deepEqual(requests, ["GET valid", "GET valid"]);
  });

test("the first view may be the end", async () => {
  const w = world();
  const call = w.client.expect(ring());
  void call.accept();
  const socket = await w.welcome(welcome);
  await socket.say(remote("CANCELED", { reason: "REASON_CALLER_CANCELED" }));
  assert.deepEqual(call.outcome, { outcome: "canceled", reason: "CALLER_CANCELED" });
  assert.deepEqual(kinds(socket.take()), ["login", "word"]);
});

test("without a network the call ends at expires_at, but not within 5 s", async () => {
  status = undefined;
  for (const [push, ms] of [
    [ring(), 28_000],
    [ring({ expires_at: new Date(0).toISOString() }), 5_000],
  ] as const) {
    const call = world().client.expect(push);
    await pass(ms - 100);
    assert.equal(call.state, "ringing");
    await pass(200);
    assert.equal(call.outcome?.reason, "EXPIRED");
  }
});

test("a push for another user does not ring, and removes that user's registration", () => {
  const w = world();
  assert.equal(w.client.expect(ring({ callee: "carol" })).state, "ended");
  assert.deepEqual(requests, ["POST unregister"]);
  assert.throws(() => w.client.expect(ring({ kind: "close" })), { code: "INVALID_ARGUMENT" });
});

test("a registration is repeated until it is stored, and its removal waits for that", async () => {
  const observed: string[] = [];
  const w = world({ observe: (step) => step.type === "sent" && observed.push(JSON.stringify(step.frame)) });
  const socket = await w.login(welcome);
  const done = [w.client.registerPush({ app: "android", token: "secret" }), w.client.unregisterPush()];
  await settled();
  const { requestId, token } = socket.take()[0]!.registerPush!;
  await socket.say({ pushAnswer: { requestId, error: "INVITATION_API_CALL_ERROR_UNAVAILABLE", retryAfterMs: 500 } });
  await pass(500);
  assert.deepEqual([token, kinds(socket.take())], ["secret", ["registerPush"]]);
  await socket.say({ pushAnswer: { requestId } });
  await socket.say({ pushAnswer: { requestId: socket.take()[0]!.unregisterPush!.requestId } });
  await Promise.all(done);
  assert.ok(!observed.join().includes("secret"));
});

test("a node without push apps is sent no registration", async () => {
  const w = world();
  const socket = await w.login();
  await assert.rejects(w.client.registerPush({ app: "android", token: "t" }), /sends no pushes/);
  assert.deepEqual(socket.take(), []);
});

test("no Login is sent for a call that has ended while the client was connecting", async () => {
  const w = world();
  w.client.expect(ring());
  status = { valid: false, reason: "ANSWERED_ELSEWHERE" };
  await pass(2_100);
  w.socket().onopen?.();
  assert.deepEqual([w.socket().take(), w.client.connection], [[], "disconnected"]);
});

test("an accept that still waits is refused as busy when the user takes another call", async () => {
  const { client } = world();
  const first = client.expect(ring());
  void first.accept();
  void client.expect(ring({ invitation: id.replace("1", "0"), interrupts: "true" })).accept();
  assert.equal((await first.answered).reason, "CALLEE_BUSY");
  assert.ok(requests.includes("POST decline?busy=true"));
});
