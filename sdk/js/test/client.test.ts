/** The interface of a client, with a fake node. */

import assert from "node:assert/strict";
import { afterEach, beforeEach, mock, test } from "node:test";
import { Client, RingfleetError } from "../src/index.js";
import type { InviteOptions } from "../src/index.js";
import { FakeSocket, loginOnce, offer, settled, stopClock, world } from "./fake.js";

let advance: (ms: number) => Promise<void>;
beforeEach(() => {
  advance = stopClock();
});
afterEach(() => {
  mock.timers.reset();
  mock.reset();
});

const code = (expected: string, text: RegExp) => (error: unknown) => {
  assert.ok(error instanceof RingfleetError);
  assert.equal(error.code, expected);
  assert.match(error.message, text);
  return true;
};

test("creating a client opens nothing", async () => {
  const { sockets } = world();
  await settled();
  assert.deepEqual(sockets, []);
});

test("addresses", async () => {
  for (const [given, used] of [
    ["wss://ring.example.com", "wss://ring.example.com/v1/connect"],
    ["https://ring.example.com/", "wss://ring.example.com/v1/connect"],
    ["http://localhost:8080", "ws://localhost:8080/v1/connect"],
    ["wss://example.com/ring/connect", "wss://example.com/ring/connect"],
    ["wss://ring.example.com?tenant=7", "wss://ring.example.com/v1/connect?tenant=7"],
    ["https://ring.example.com/?tenant=7#bob", "wss://ring.example.com/v1/connect?tenant=7"],
  ] as const) {
    const urls: string[] = [];
    class Socket extends FakeSocket {
      constructor(url: string, protocol: string) {
        super(url, protocol);
        urls.push(url);
      }
    }
    const client = new Client(given, { user: "alice", WebSocket: Socket });
    const login = client.login();
    await settled();
    await Promise.all([client.logout(), assert.rejects(login, code("LOGGED_OUT", /logout/))]);
    assert.deepEqual(urls, [used]);
  }
  for (const bad of ["ring.example.com", "", "f0e1d2c3b4a5968778695a4b3c2d1e0f"])
    assert.throws(() => new Client(bad), code("INVALID_ARGUMENT", /wss:\/\/ring\.example\.com/));
  assert.throws(() => new Client([]), code("INVALID_ARGUMENT", /address/));
});

test("without a WebSocket the login says how to get one", async (t) => {
  const page = globalThis as { WebSocket?: unknown };
  const before = page.WebSocket;
  t.after(() => (page.WebSocket = before));
  page.WebSocket = undefined;
  const client = new Client("ws://node.test", { user: "alice" });
  await assert.rejects(client.login(), code("INVALID_ARGUMENT", /WebSocket.*ws/));
  assert.equal(client.connection, "disconnected");
});

test("logins while a logout is under way are one", async () => {
  const { client, sockets, welcome, login } = world();
  const socket = await login();
  const all = [client.logout(), client.login(), client.login()];
  await socket.say({ ending: { code: 4501, message: "LOGGED_OUT: the client logged out" } });
  await welcome();
  await Promise.all(all);
  assert.equal(sockets.length, 2);
});

test("a node that sends the client elsewhere shows only if that fails", async () => {
  const { client, sockets, login, welcome } = world();
  let socket = await login();
  const states: unknown[] = [];
  client.on("connection", (state, error) => states.push(state, error?.code));
  const ending = { code: 4000, message: "SHUTDOWN: connect again", retryAfterMs: 100 };
  await socket.say({ ending });
  await advance(100);
  socket = await welcome();
  await advance(2000);
  assert.deepEqual(states, []);
  await socket.say({ ending });
  await advance(100);
  await socket.lose();
  assert.deepEqual(states, []);
  await sockets.at(-1)!.lose();
  assert.deepEqual(states, ["reconnecting", "UNREACHABLE"]);
});

test("who is online", async () => {
  const { client, login } = world();
  await assert.rejects(client.online("bob"), code("NOT_LOGGED_IN", /login/));
  const socket = await login({ maxPresenceUsers: 256 });
  await assert.rejects(client.online("b\nb"), code("INVALID_ARGUMENT", /b\\nb/));
  const ask = async (presence: object) => {
    const answer = client.online("bob", "carol", "dave");
    await settled();
    const [frame] = socket.take();
    void socket.say({ presence: { requestId: frame!.queryPresence!.requestId, ...presence } });
    return answer;
  };
  const known = await ask({ online: ["bob"], offline: ["carol"], unknown: ["dave"] });
  assert.deepEqual([...known.values()], [true, false, undefined]);
  const error = "INVITATION_API_CALL_ERROR_LIMIT_EXCEEDED";
  await assert.rejects(ask({ error, retryAfterMs: 5 }), { code: "LIMIT_EXCEEDED", retryAfterMs: 5 });
  await socket.lose(4500, "REMOTE_LOGIN");
  await login();
  await assert.rejects(client.online("bob"), code("UNAVAILABLE", /node/));
});

test("queries wait for a node that is busy, and end with the session", async () => {
  const { client, login } = world();
  const socket = await login({ maxMissedCalls: 100 });
  const missed = client.missedCalls();
  const { requestId } = socket.take()[0]!.queryMissed!;
  await socket.say({ missed: { requestId, error: "INVITATION_API_CALL_ERROR_UNAVAILABLE", retryAfterMs: 500 } });
  await advance(500);
  assert.deepEqual(socket.take(), [{ queryMissed: { requestId, byUser: true } }]);
  const calls = [{ invitationId: "i", caller: "bob", reason: "REASON_EXPIRED" }];
  await socket.say({ missed: { requestId, calls } });
  assert.deepEqual(
    (await missed).map(({ reason }) => reason),
    ["EXPIRED"],
  );
  const ended = assert.rejects(client.missedCalls(), code("REMOTE_LOGIN", /elsewhere/));
  await socket.lose(4500, "logged in elsewhere");
  await ended;
});

test("what can be seen here is refused here", async () => {
  const { client, login } = world();
  assert.throws(() => new Client("ws://node.test", { user: "a\nb" }), code("INVALID_ARGUMENT", /user.*"a\\nb"/));
  const socket = await login();
  const cases: [string, InviteOptions, RegExp][] = [
    ["", {}, /callee.*""/],
    ["b\u00f6b", {}, /callee.*"b\u00f6b"/],
    ["b".repeat(256), {}, /callee/],
    ["alice", {}, /itself/],
    ["bob", { content: "é".repeat(4097) }, /content.*8192/],
    ["bob", { content: "\ud800" }, /^content has half of a character/],
    ["bob", { content: "a\0" }, /^content must not have the character U\+0000$/],
    [42 as unknown as string, {}, /^callee must be a string, not the number 42$/],
    ["bob", { content: { text: "lunch" } as unknown as string }, /JSON\.stringify/],
    ["bob", { channelId: "r".repeat(65) }, /channelId.*64/],
    ["bob", { expireMs: 999 }, /expireMs.*999/],
    ["bob", { noResponseMs: 1000.5 }, /noResponseMs/],
    ["bob", { expireMs: NaN }, /NaN/],
  ];
  for (const [callee, options, text] of cases)
    assert.throws(() => client.invite(callee, options), code("INVALID_ARGUMENT", text));
  await settled();
  assert.deepEqual(socket.take(), []);
});

test("a WebSocket that the platform refuses is no fault of the token", async () => {
  const refusing = (error: Error) =>
    function () {
      throw error;
    } as unknown as typeof FakeSocket;
  const insecure = world({ WebSocket: refusing(new DOMException("insecure", "SecurityError")) });
  await assert.rejects(insecure.client.login(), code("INVALID_ARGUMENT", /https page cannot open ws:.*needs wss:/));
  const malformed = world({ WebSocket: refusing(new SyntaxError("bad port")) });
  await assert.rejects(malformed.client.login(), code("INVALID_ARGUMENT", /cannot open ws:.*bad port/));
});

test("a connect that fails with an error and no close event is reported at once", async () => {
  const { client, socket } = world();
  const cause = /^no node answers at ws:\/\/node.test\/v1\/connect: connect ECONNREFUSED$/;
  const failed = assert.rejects(loginOnce(client), code("UNREACHABLE", cause));
  await settled();
  socket().onerror?.({ message: "connect ECONNREFUSED" });
  await failed;
});

test("a decline is sent whatever its text is", async () => {
  const { client, login } = world();
  const socket = await login();
  const cases: [unknown, string | undefined][] = [
    ["later 😀".slice(0, -1), "later \ufffd"],
    ["a\0b", "a\ufffdb"],
    ["a" + "😀".repeat(3000), "a" + "😀".repeat(2047)],
    [{ type: "click" }, undefined],
  ];
  client.on("invitation", (call) => void call.refuse(cases[Number(call.id)]![0] as string));
  await socket.say(...cases.map((_, i) => offer(`${i}`)));
  assert.deepEqual(
    socket.take().flatMap(({ refuse }) => (refuse ? [refuse.response] : [])),
    cases.map(([, sent]) => sent),
  );
});

test("an invitation has the UUID of docs/clients/protocol.md", async () => {
  const { client, login } = world();
  const socket = await login();
  client.on("change", () => undefined);
  await socket.say(offer("13qbliacib1dfh7kl2vt8av5p0"), offer("v".repeat(25) + "s"));
  client.invite("bob");
  assert.deepEqual(
    client.invitations.map((call) => call.callUuid),
    ["08f4bac9-4c92-42d7-84f4-a8bfd42be5c8", "ffffffff-ffff-4fff-bfff-ffffffffffff", ""],
  );
});

test("an invitation without a login ends at once, after its listeners could be added", async () => {
  const { client } = world();
  const call = client.invite("bob");
  const states: string[] = [];
  call.on("change", (state) => states.push(state));
  const end = await call.ended;
  assert.deepEqual({ ...end }, { ...end, outcome: "failed", code: "NOT_LOGGED_IN" });
  assert.deepEqual(states, ["failed"]);
});

test("a Proxy around the client and its invitations, as Vue 3 makes them, changes nothing", async () => {
  const wrap = <T extends object>(target: T): T =>
    new Proxy(target, {
      get: (object, key, receiver) => {
        const value: unknown = Reflect.get(object, key, receiver);
        return value && typeof value === "object" && !(value instanceof Promise) ? wrap(value) : value;
      },
    });
  const { client, login } = world();
  const socket = await login();
  const wrapped = wrap(client);
  const call = wrap(wrapped.invite("bob"));
  await settled();
  const [frame] = socket.take();
  await socket.say({ answer: { requestId: frame!.send!.requestId, invitationId: "1" } });
  void call.cancel();
  assert.equal(call.state, "ending");
  assert.equal(wrapped.invitations[0]!.state, "ending");
  assert.deepEqual(Object.keys(socket.take()[0]!), ["cancel"]);
  assert.equal((JSON.parse(JSON.stringify(call)) as { peer: string }).peer, "bob");
});

test("the caller sees at once that the callee has no device, and when one comes", async () => {
  const { client, login } = world();
  const socket = await login();
  const call = client.invite("bob");
  const seen: string[] = [];
  call.on("change", (state) => seen.push(`${state}, offline ${call.calleeOffline}`));
  await settled();
  const { requestId } = socket.take()[0]!.send!;
  const view = (state: string, calleeOffline: boolean) => ({
    invitationId: "i",
    state: `LOCAL_INVITATION_STATE_${state}`,
    calleeOffline,
  });
  await socket.say({ answer: { requestId, invitationId: "i", local: view("SENT_TO_REMOTE", true) } });
  assert.deepEqual(seen.splice(0), ["sending, offline true"]);
  await socket.say({ local: view("SENT_TO_REMOTE", true) });
  assert.deepEqual(seen.splice(0), []);
  await socket.say({ local: view("SENT_TO_REMOTE", false) });
  assert.deepEqual(seen.splice(0), ["sending, offline false"]);
  await socket.say({ local: view("SENT_TO_REMOTE", true) });
  assert.deepEqual(seen.splice(0), ["sending, offline true"]);
  await socket.say({ local: view("RECEIVED_BY_REMOTE", false) }, { local: view("SENT_TO_REMOTE", true) }); // a late view
  assert.deepEqual(seen.splice(0), ["ringing, offline false"]);
});

test("requests are repeated until they are answered, with the same id", async () => {
  const { client, login } = world();
  const socket = await login();
  await advance(7000); // requests right after a Welcome are repeated every second
  const call = client.invite("bob", { expireMs: 5000 });
  await advance(0);
  await settled();
  const [first] = socket.take();
  await advance(20_000);
  const repeats = socket.take().flatMap((frame) => frame.send ?? []);
  assert.deepEqual(
    repeats.map(({ requestId, key, resumed }) => ({ requestId, key, resumed })),
    Array(4).fill({ requestId: first!.send!.requestId, key: first!.send!.key, resumed: {} }), // after 1, 3, 7 and 15 s
  );
  await socket.say({ answer: { requestId: first!.send!.requestId, error: "INVITATION_API_CALL_ERROR_FORBIDDEN" } });
  const end = await call.ended;
  assert.deepEqual({ ...end }, { ...end, outcome: "failed", code: "FORBIDDEN" });
  await advance(20_000);
  assert.deepEqual(
    socket.take().filter((frame) => !frame.ping),
    [],
  );
});
