/** The interface of agora-rtm-sdk, with a fake node. */

import assert from "node:assert/strict";
import { afterEach, beforeEach, mock, test } from "node:test";
import type { Presence, ServerFrame, View } from "../src/wire/frames.js";
import AgoraRTM, { createInstance } from "../src/rtm.js";
import type { LocalInvitation, RemoteInvitation, RtmClient, RtmStatusCode } from "../src/rtm.js";
import { FakeSocket, settled, stopClock } from "./fake.js";

let advance: (ms: number) => Promise<void>;
let warnings: string[];
beforeEach(() => {
  advance = stopClock();
  warnings = [];
  mock.method(console, "warn", (text: string) => warnings.push(text));
});
afterEach(() => {
  mock.timers.reset();
  mock.reset();
});

const sockets: FakeSocket[] = [];
class Socket extends FakeSocket {
  constructor(url: string, protocol: string) {
    super(url, protocol);
    sockets.push(this);
  }
}

async function open(welcome: ServerFrame["welcome"] = {}): Promise<FakeSocket> {
  await settled();
  const socket = sockets.at(-1)!;
  socket.onopen?.();
  await socket.say({ welcome: { user: "1111", stamp: "1", ...welcome } });
  return socket;
}

async function login(client: RtmClient, welcome?: ServerFrame["welcome"]): Promise<FakeSocket> {
  const done = client.login({ uid: 1111 });
  const socket = await open(welcome);
  await done;
  socket.take();
  return socket;
}

const newClient = () => createInstance("ws://node.test", { WebSocket: Socket });

const local = (state: string, more: View = {}): ServerFrame => ({
  local: { invitationId: "i", state: `LOCAL_INVITATION_STATE_${state}`, callee: "2222", ...more },
});
const remote = (state: string, more: View = {}): ServerFrame => ({
  remote: { invitationId: "i", state: `REMOTE_INVITATION_STATE_${state}`, caller: "2222", ...more },
});

/** Records all events of an invitation. */
function record(invitation: LocalInvitation | RemoteInvitation, log: unknown[][] = []): unknown[][] {
  const side = "calleeId" in invitation ? "Local" : "Remote";
  for (const event of ["ReceivedByPeer", "Accepted", "Refused", "Canceled", "Failure"])
    (invitation as LocalInvitation).on(`${side}Invitation${event}` as "LocalInvitationAccepted", (...args) =>
      log.push([event, ...args]),
    );
  return log;
}

const rejects = (promise: Promise<unknown>, code: number, text: RegExp) =>
  assert.rejects(promise, (error: Error & { code: number }) => {
    assert.equal(error.code, code);
    assert.match(error.message, text);
    return true;
  });

test("an app id is told from an address", () => {
  assert.throws(() => createInstance("f0e1d2c3b4a5968778695a4b3c2d1e0f"), /app id.*wss:\/\//);
  assert.throws(() => createInstance("ring"), /wss:\/\//);
});

test("a script tag has the address, and the app keeps its app id", async () => {
  const page = globalThis as { document?: unknown; ArRTM?: typeof AgoraRTM };
  page.document = { currentScript: { dataset: { address: "ws://script.test" } } };
  await import("../src/rtm.global.js");
  delete page.document;
  const client = page.ArRTM!.createInstance("f0e1d2c3b4a5968778695a4b3c2d1e0f", { WebSocket: Socket });
  await login(client);
  assert.equal(new URL(sockets.at(-1)!.url).host, "script.test");
});

test("enumerations are their names", () => {
  const state: RtmStatusCode.ConnectionState = AgoraRTM.ConnectionState.ABORTED;
  assert.equal(state, "ABORTED");
  assert.equal(AgoraRTM.RemoteInvitationState.INVITATION_RECEIVED, "INVITATION_RECEIVED");
  assert.ok(!("IDLE" in AgoraRTM.RemoteInvitationState));
});

test("login, a lost connection, another login", async () => {
  const client = newClient();
  const states: string[][] = [];
  client.on("ConnectionStateChanged", (...args) => states.push(args));
  const socket = await login(client);
  await rejects(client.login({ uid: "1111" }), 8, /logout/);
  await socket.lose();
  await advance(1000);
  const second = await open();
  await second.lose(4500, "REMOTE_LOGIN");
  await advance(100);
  assert.deepEqual(states, [
    ["CONNECTING", "LOGIN"],
    ["CONNECTED", "LOGIN_SUCCESS"],
    ["RECONNECTING", "INTERRUPTED"],
    ["CONNECTED", "LOGIN_SUCCESS"],
    ["ABORTED", "REMOTE_LOGIN"],
  ]);
  await client.logout();
  await rejects(client.logout(), 102, /not logged in/);
});

test("logins that fail", async () => {
  const client = newClient();
  await rejects(client.login({ uid: "" }), 3, /uid/);
  for (const [code, ending] of [
    [5, { code: 4502, message: "UNAUTHORIZED: the token is wrong" }],
    [6, { code: 4502, message: "UNAUTHORIZED: the token has expired", cause: "TOKEN_EXPIRED" }],
  ] as const) {
    const done = rejects(client.login({ uid: "1111", token: "t" }), code, /UNAUTHORIZED/);
    await settled();
    sockets.at(-1)!.onopen?.();
    await sockets.at(-1)!.say({ ending });
    await done;
  }
  const lost = rejects(client.login({ uid: "1111" }), 9, /node\.test/);
  await settled();
  await sockets.at(-1)!.lose();
  await lost;
  const silent = rejects(client.login({ uid: "1111" }), 9, /in time/);
  await advance(11_000);
  await silent;
});

test("listeners may be added after send, in the same task or after a render", async () => {
  for (const delay of [0, 20]) {
    const client = newClient();
    const socket = await login(client);
    const invitation = client.createLocalInvitation(2222);
    invitation.content = "hello";
    assert.equal(invitation.state, "IDLE");
    invitation.send();
    assert.equal(invitation.state, "SENT_TO_REMOTE");
    await settled();
    const { requestId, content, callee } = socket.take()[0]!.send!;
    assert.deepEqual([callee, content], ["2222", "hello"]);
    await socket.say({ answer: { requestId, invitationId: "i", ...local("RECEIVED_BY_REMOTE") } });
    await advance(delay);
    const log = record(invitation);
    await advance(100);
    assert.deepEqual(log, [["ReceivedByPeer"]]);
    await socket.say(local("RECEIVED_BY_REMOTE", { confirmDevice: "d", response: "yes" }));
    await socket.say(local("ACCEPTED_BY_REMOTE", { response: "yes", verdict: true }));
    assert.deepEqual(log, [["ReceivedByPeer"], ["Accepted", "yes"]]);
    assert.deepEqual([invitation.state, invitation.response], ["ACCEPTED_BY_REMOTE", "yes"]);
    invitation.cancel();
    invitation.send();
    assert.equal(warnings.filter((text) => text.includes("ALREADY_END")).length, 2);
    warnings = [];
  }
});

test("ReceivedByPeer comes before every answer", async () => {
  const client = newClient();
  const socket = await login(client);
  const invitation = client.createLocalInvitation("2222");
  const log = record(invitation);
  invitation.send();
  await settled();
  const { requestId } = socket.take()[0]!.send!;
  await socket.say({ answer: { requestId, invitationId: "i", ...local("SENT_TO_REMOTE") } });
  await socket.say(local("REFUSED_BY_REMOTE", { response: "busy" }));
  await advance(100);
  assert.deepEqual(log, [["ReceivedByPeer"], ["Refused", "busy"]]);
});

test("failures", async () => {
  const client = newClient();
  const early = client.createLocalInvitation("2222");
  const log = record(early);
  early.send();
  await advance(100);
  assert.deepEqual(log, [["Failure", "NOT_LOGGEDIN", "NOT_LOGGED_IN"]]);

  const socket = await login(client);
  for (const [answer, expected] of [
    [{ error: "INVITATION_API_CALL_ERROR_FORBIDDEN" }, ["Failure", "UNKNOWN", "FORBIDDEN"]],
    [
      {
        invitationId: "i",
        ...local("FAILURE", {
          code: "LOCAL_INVITATION_ERROR_REMOTE_OFFLINE",
          reason: "REASON_CALLEE_OFFLINE",
          settled: true,
        }),
      },
      ["Failure", "PEER_OFFLINE", "CALLEE_OFFLINE"],
    ],
  ] as const) {
    const invitation = client.createLocalInvitation("2222");
    const events = record(invitation);
    invitation.send();
    await settled();
    await socket.say({ answer: { requestId: socket.take()[0]!.send!.requestId, ...answer } });
    await advance(100);
    assert.deepEqual(events, [expected]);
    assert.equal(invitation.state, "FAILURE");
  }
  const object = client.createLocalInvitation("2222");
  object.content = { name: "x" } as unknown as string;
  assert.throws(() => object.send(), /JSON\.stringify/);
  object.content = "x";
  object.send(); // it was not sent before
  await settled();
  assert.equal(socket.take().length, 1);
});

test("an invitation is received, accepted and refused", async () => {
  const client = newClient();
  const received: RemoteInvitation[] = [];
  const socket = await login(client);
  await socket.say(remote("INVITATION_RECEIVED"));
  assert.deepEqual(socket.take(), [], "a client that does not listen is silent: other devices ring");
  client.on("RemoteInvitationReceived", (invitation) => received.push(invitation));
  await socket.say(remote("INVITATION_RECEIVED", { content: "room", channelId: "7" }));
  const [invitation] = received as [RemoteInvitation];
  const { callerId, content, channelId, state } = invitation;
  assert.deepEqual([callerId, content, channelId, state], ["2222", "room", "7", "INVITATION_RECEIVED"]);
  const log = record(invitation);
  invitation.response = "yes";
  socket.take();
  invitation.accept();
  assert.equal(invitation.state, "ACCEPT_SENT_TO_LOCAL");
  assert.equal(socket.take()[0]!.accept!.response, "yes");
  invitation.refuse();
  assert.match(warnings.join(), /refuse.*ALREADY_ACCEPT/);
  await socket.say(remote("ACCEPTED"));
  await advance(100);
  assert.deepEqual(log, [["Accepted"]]);

  await socket.say(remote("INVITATION_RECEIVED", { invitationId: "j", content: "room" }));
  await socket.say(remote("CANCELED", { invitationId: "j", reason: "REASON_ANSWERED_ELSEWHERE" }));
  const late = record(received[1]!);
  await advance(100);
  assert.deepEqual(late, [["Canceled", "room", "ANSWERED_ELSEWHERE"]]);
});

test("who is online", async () => {
  const client = newClient();
  await rejects(client.queryPeersOnlineStatus(["2222"]), 102, /not logged in/);
  const old = await login(client);
  assert.deepEqual(await client.queryPeersOnlineStatus(["2222", 3333]), { 2222: true, 3333: true });
  assert.deepEqual(old.take(), []);
  await Promise.all([client.logout(), old.say({ ending: { code: 4501 } })]);

  const socket = await login(client, { maxPresenceUsers: 256 });
  const query = client.queryPeersOnlineStatus(["2222", "3333", "4444", "blocker"]);
  await settled();
  const { requestId } = socket.take()[0]!.queryPresence!;
  await socket.say({ presence: { requestId, online: ["2222"], offline: ["3333"], unknown: ["4444"] } });
  assert.deepEqual(await query, { 2222: true, 3333: false, 4444: true, blocker: false });
});

test("a token is renewed, in time and too late", async () => {
  const client = newClient();
  const events: string[] = [];
  client.on("TokenPrivilegeWillExpire", () => events.push("will expire"));
  client.on("TokenExpired", () => events.push("expired"));
  const done = client.login({ uid: "1111", token: "first" });
  const socket = await open({ tokenRemainingMs: 60_000 });
  await done;
  socket.take();
  await socket.say({ token: { remainingMs: 60_000 } });
  assert.deepEqual(events, ["will expire"]);
  for (const [code, answer] of [
    [6, { refused: "the token is wrong" }],
    [5, { refused: "the token has expired", cause: "TOKEN_EXPIRED" }],
    [4, { refused: "too often", retryAfterMs: 1000 }],
  ] as const) {
    const refused = rejects(client.renewToken("bad"), code, new RegExp(answer.refused));
    await rejects(client.renewToken("soon"), 4, /not answered/);
    assert.deepEqual(socket.take(), [{ renew: { token: "bad" } }]);
    await socket.say({ token: { remainingMs: 59_000, ...answer } });
    await refused;
  }

  await socket.lose();
  await advance(1000);
  const again = await open({ tokenRemainingMs: 50_000 });
  assert.equal(again.take()[0]!.login!.token, "first", "a refused token does not replace the one that counts");
  await again.lose(4007, "TOKEN_EXPIRED");
  assert.deepEqual(events, ["will expire", "expired"]);
  const count = sockets.length;
  await advance(5000);
  assert.equal(sockets.length, count, "no login without a token");
  await client.renewToken("good");
  const next = await open();
  assert.equal(next.take()[0]!.login!.token, "good");
});

for (const cause of ["TOKEN_EXPIRED", "TOKEN_SIGNATURE"])
  test(`after ${cause} at a reconnect the app is asked for a token, and the session goes on`, async () => {
    const client = newClient();
    client.on("TokenExpired", () => void client.renewToken("new"));
    await (await login(client)).lose();
    await advance(1000);
    sockets.at(-1)!.onopen?.();
    await sockets.at(-1)!.say({ ending: { code: 4502, cause } });
    await advance(1000);
    const { token, resume } = (await open()).take()[0]!.login!;
    assert.deepEqual([token, resume], ["new", true]);
  });

test("a login during a session is refused, and replaces a dead connection", async () => {
  const client = newClient();
  const socket = await login(client);
  socket.pongAfter = Infinity;
  await rejects(client.login({ uid: 1111 }), 8, /already/);
  await advance(600);
  assert.notEqual(sockets.at(-1), socket);
});

test("a refusal is sent whatever its text is", async () => {
  const client = newClient();
  client.on("RemoteInvitationReceived", (invitation) => {
    invitation.response = "later 😀".slice(0, -1);
    invitation.refuse();
  });
  const socket = await login(client);
  await socket.say(remote("INVITATION_RECEIVED"));
  assert.equal(socket.take().at(-1)!.refuse?.response, "later \ufffd");
});

test("what ringfleet does not do says so", async () => {
  const client = newClient();
  const channel = client.createChannel("lobby");
  for (const call of [channel.join, channel.sendMessage, channel.getMembers, client.getChannelAttributes])
    await rejects(call(), 1, /\w+\(\) is not supported: ringfleet has no channels/);
  await rejects(client.setLocalUserAttributes({}), 1, /setLocalUserAttributes.*back end/);
});

const withCalls = { callGraceMs: 60_000, maxMessageBytes: 32_768 };

test("an app's own sendMessageToPeer replaces peer messages in both directions", async () => {
  const log: unknown[] = [];
  const client = createInstance("ws://node.test", {
    WebSocket: Socket,
    sendMessageToPeer: (message, peerId) => {
      log.push([message, peerId]);
      return Promise.resolve({ hasPeerReceived: true });
    },
  });
  client.on("MessageFromPeer", (message) => log.push(message));
  assert.deepEqual(await client.sendMessageToPeer({ text: "hang up" }, "2222"), { hasPeerReceived: true });
  const socket = await login(client, withCalls);
  await socket.say({ peerMessage: { peer: "2222", stream: 1, seq: 1, text: "hello" } });
  assert.deepEqual(log, [[{ text: "hang up" }, "2222"]]);
  assert.deepEqual(socket.take(), []);
});

test("the errors of sendMessageToPeer have the codes of agora-rtm-sdk", async () => {
  const client = newClient();
  await login(client, withCalls);
  const send = () => client.sendMessageToPeer({ text: "hello" }, "2222", { enableOfflineMessaging: true });
  const unanswered = Promise.all(Array.from({ length: 512 }, () => rejects(send(), 2, /in time/)));
  await rejects(send(), 5, /512 messages/);
  await advance(10_100);
  await unanswered;
  assert.equal(warnings.filter((text) => text.includes("enableOfflineMessaging")).length, 1);
});

test("a text of another SDK that only looks like an encoded message arrives as it is", async () => {
  const client = newClient();
  const received: unknown[] = [];
  client.on("MessageFromPeer", ({ text }) => received.push(text));
  const socket = await login(client, withCalls);
  const texts = ["\x01", "\x01null", '\x01{"raw":"?","description":""}'];
  await socket.say(...texts.map((text, i) => ({ peerMessage: { peer: "2222", stream: 1, seq: i + 1, text } })));
  assert.deepEqual(received, texts);
});

/** A client that records its presence events, and a function that answers its queries and returns their sizes. */
async function subscriber() {
  const client = newClient();
  const events: unknown[] = [];
  client.on("PeersOnlineStatusChanged", (status) => events.push(status));
  const socket = await login(client, { maxPresenceUsers: 256 });
  const answerAfter = async (ms: number, answer: Omit<Presence, "requestId"> = {}) => {
    await advance(ms);
    const sizes: number[] = [];
    for (let query; (query = socket.take().find((frame) => frame.queryPresence)?.queryPresence);) {
      sizes.push(query.users.length);
      await socket.say({ presence: { requestId: query.requestId, ...answer } });
    }
    return sizes;
  };
  return { client, socket, events, answerAfter };
}

test("a subscription reports the first state and then only changes", async () => {
  const { client, socket, events, answerAfter } = await subscriber();
  await client.subscribePeersOnlineStatus(["a", "b", "c"]);
  await answerAfter(50, { online: ["a"], unknown: ["c"] });
  await answerAfter(5_000, { unknown: ["a", "c"] });
  await answerAfter(5_000, { error: "INVITATION_API_CALL_ERROR_LIMIT_EXCEEDED" });
  await answerAfter(5_000, { online: ["a", "b"] });
  await client.unsubscribePeersOnlineStatus(["a"]);
  assert.deepEqual(await answerAfter(5_000, { online: ["b"] }), [2]);
  assert.deepEqual(events, [
    { a: "ONLINE", b: "OFFLINE" },
    { b: "ONLINE", c: "OFFLINE" },
  ]);
  assert.deepEqual(await client.queryPeersBySubscriptionOption("ONLINE_STATUS"), ["b", "c"]);

  await socket.say({ ending: { code: 4500, message: "logged in elsewhere" } });
  await rejects(client.subscribePeersOnlineStatus(["a"]), 102, /not logged in/);
  const next = await login(client, { maxPresenceUsers: 256 });
  assert.deepEqual(await client.queryPeersBySubscriptionOption("ONLINE_STATUS"), []);
  await advance(10_000);
  assert.ok(!next.take().some((frame) => frame.queryPresence));
});

test("subscriptions are asked for together, and are limited to 512", async () => {
  const { client, answerAfter } = await subscriber();
  await client.subscribePeersOnlineStatus(["0"]);
  assert.deepEqual(await answerAfter(50), [1]);
  for (let i = 1; i < 512; i++) await client.subscribePeersOnlineStatus([`${i}`]);
  assert.deepEqual(await answerAfter(900), []);
  assert.deepEqual(await answerAfter(200), [256, 256]);
  await rejects(client.subscribePeersOnlineStatus(["0", "one more"]), 6, /512/);
  for (const wrong of [[], [""], "bob"]) await rejects(client.subscribePeersOnlineStatus(wrong as []), 2, /peerIds/);
});

test("the emitter is Node's", () => {
  const client = newClient();
  const calls: string[] = [];
  const twice = () => calls.push("twice");
  assert.equal(client.on("TokenExpired", twice).on("TokenExpired", twice), client);
  client.once("TokenExpired", () => calls.push("once"));
  assert.equal(client.listenerCount("TokenExpired"), 3);
  assert.equal(client.emit("TokenExpired"), true);
  client.off("TokenExpired", twice);
  client.emit("TokenExpired");
  assert.deepEqual(calls, ["twice", "twice", "once", "twice"]);
  assert.deepEqual(client.listeners("TokenExpired"), [twice]);
  client.removeAllListeners();
  assert.equal(client.emit("TokenExpired"), false);
});

test("an app may set and read the private field _content", async () => {
  const client = newClient();
  const contents: unknown[] = [];
  client.on("RemoteInvitationReceived", (invitation) => contents.push(Reflect.get(invitation, "_content")));
  const socket = await login(client);
  await socket.say(remote("INVITATION_RECEIVED", { content: "in", remainingMs: 60_000 }));
  Object.assign(client.createLocalInvitation("3333"), { _content: "out" }).send();
  await advance(100);
  assert.deepEqual([...contents, ...socket.take().flatMap(({ send }) => send?.content ?? [])], ["in", "out"]);
});
