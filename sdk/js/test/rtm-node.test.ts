/**
 * Applications on the interface of agora-rtm-sdk 1.x, through a real node: every event, its arguments and the order.
 */

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import type { TestContext } from "node:test";
import { WebSocket } from "ws";
import AgoraRTM, { createInstance } from "../src/rtm.js";
import type { LocalInvitation, RemoteInvitation, RtmClient, RtmMessage } from "../src/rtm.js";
import { Front } from "./front.js";
import { freePort, TestNode } from "./node.js";
import { until } from "./phone.js";
import { signToken, tokenFlags } from "./tokens.js";

let front: Front;
before(async () => {
  front = await Front.start();
});
after(() => {
  front.close();
});

const localEvents = ["ReceivedByPeer", "Accepted", "Refused", "Canceled", "Failure"].map(
  (name) => `LocalInvitation${name}`,
);
const remoteEvents = ["Accepted", "Refused", "Canceled", "Failure"].map((name) => `RemoteInvitation${name}`);
const endings = /Invitation(Accepted|Refused|Canceled|Failure)/;

/** An application that logs every event. */
interface App {
  readonly client: RtmClient;
  /** The events of invitations, one line each: the name and the arguments. */
  readonly log: string[];
  /** The events of the connection, in the same form. */
  readonly connection: string[];
  /** The invitations that it has received. */
  readonly received: RemoteInvitation[];
  /** Its name at the proxy. */
  readonly line: string;
  call(calleeId: string, content?: string): LocalInvitation;
  /** Waits until a number of invitations have ended. */
  ended(count?: number): Promise<void>;
}

const startNode = async (t: TestContext, ...flags: string[]) => {
  const node = await TestNode.start("--login-rate-per-user", "0", ...flags);
  const clients: RtmClient[] = [];
  t.after(async () => {
    await Promise.allSettled(clients.map((client) => client.logout())); // otherwise they try to reconnect forever
    await node.kill();
  });

  const app = (name: string, { deaf = false } = {}): App => {
    const line = `${node.port}.${name}`;
    const client = createInstance(`${front.url}/v1/connect?${line}`, { WebSocket });
    clients.push(client);
    const [log, connection, received]: [string[], string[], RemoteInvitation[]] = [[], [], []];
    const listen = (
      invitation: { on(event: never, listener: (...args: string[]) => void): unknown },
      events: string[],
    ) => {
      for (const event of events)
        invitation.on(event as never, (...args) => {
          log.push([event, ...args].join(" "));
        });
    };
    client.on("ConnectionStateChanged", (...args) => connection.push(args.join(" ")));
    client.on("TokenPrivilegeWillExpire", () => connection.push("TokenPrivilegeWillExpire"));
    client.on("TokenExpired", () => connection.push("TokenExpired"));
    if (!deaf)
      client.on("RemoteInvitationReceived", (invitation) => {
        log.push(`RemoteInvitationReceived ${invitation.callerId} ${invitation.content}`);
        received.push(invitation);
        listen(invitation, remoteEvents);
      });
    return {
      client,
      log,
      connection,
      received,
      line,
      call(calleeId, content = "room") {
        const invitation = client.createLocalInvitation(calleeId);
        invitation.content = content;
        invitation.send();
        listen(invitation, localEvents); // after send, as some applications do
        return invitation;
      },
      ended: (count = 1) =>
        until(
          () => log.filter((entry) => endings.test(entry)).length >= count,
          `${name} hears of ${count} endings: ${log.join()}`,
        ),
    };
  };

  /** A caller and a callee who are logged in. */
  const pair = async (name: string) => {
    const [caller, callee] = [app(`${name}-caller`), app(`${name}-callee`)];
    await Promise.all([caller.client.login({ uid: `${name}-caller` }), callee.client.login({ uid: `${name}-callee` })]);
    return { caller, callee };
  };

  /** Like `pair`, but also waits until the callee's application shows an invitation. */
  const ring = async (name: string) => {
    const { caller, callee } = await pair(name);
    const invitation = caller.call(`${name}-callee`);
    await until(() => callee.received.length > 0 && caller.log.length > 0, `${name} rings`);
    return { caller, callee, invitation, incoming: callee.received[0]! };
  };
  return { node, app, pair, ring };
};

type Ringing = Awaited<ReturnType<Awaited<ReturnType<typeof startNode>>["ring"]>>;

/** What users do, and the events of both applications. */
const decisions: Record<string, { do(call: Ringing): void; caller: string; callee: string }> = {
  accept: {
    do: ({ incoming }) => {
      incoming.response = "yes";
      incoming.accept();
    },
    caller: "LocalInvitationAccepted yes",
    callee: "RemoteInvitationAccepted",
  },
  refuse: {
    do: ({ incoming }) => {
      incoming.response = "no";
      incoming.refuse();
    },
    caller: "LocalInvitationRefused no",
    callee: "RemoteInvitationRefused",
  },
  cancel: {
    do: ({ invitation }) => {
      invitation.cancel();
    },
    caller: "LocalInvitationCanceled CALLER_CANCELED",
    callee: "RemoteInvitationCanceled room CALLER_CANCELED",
  },
};

/**
 * Logs both users out, and then compares all events of one invitation, so that a duplicate or late event is detected.
 */
const heard = async (
  { caller, callee }: { caller: App; callee: App },
  name: string,
  expected: { caller: string; callee: string },
) => {
  await Promise.all([caller.ended(), callee.ended()]);
  await Promise.all([caller.client.logout(), callee.client.logout()]);
  assert.deepEqual(
    [caller.log, callee.log],
    [
      ["LocalInvitationReceivedByPeer", expected.caller],
      [`RemoteInvitationReceived ${name}-caller room`, expected.callee],
    ],
    name,
  );
};

test("login and logout: the event comes before the promise", async (t) => {
  const { app } = await startNode(t);
  const { client, connection } = app("alice");
  await client.login({ uid: "alice", token: undefined }).then(() => connection.push("logged in"));
  await client.logout().then(() => connection.push("logged out"));
  assert.deepEqual(connection, [
    "CONNECTING LOGIN",
    "CONNECTED LOGIN_SUCCESS",
    "logged in",
    "DISCONNECTED LOGOUT",
    "logged out",
  ]);
});

test("every outcome", async (t) => {
  const [long, short] = await Promise.all([
    startNode(t),
    startNode(t, "--expire", "2s", "--no-response", "2s", "--accept-window", "2s", "--ping-interval", "1s"),
  ]);
  const decided = Object.entries(decisions).map(async ([name, decision]) => {
    const call = await long.ring(name);
    decision.do(call);
    await heard(call, name, decision);
    const state = { accept: "ACCEPTED", refuse: "REFUSED", cancel: "CANCELED" }[name]!;
    assert.deepEqual(
      [call.invitation.state, call.incoming.state],
      [state + (name === "cancel" ? "" : "_BY_REMOTE"), state],
    );
  });
  const loggedOut = async () => {
    const call = await long.ring("logout");
    await call.caller.client.logout();
    await call.callee.ended();
    assert.deepEqual(call.caller.log, ["LocalInvitationReceivedByPeer", "LocalInvitationCanceled CALLER_LOGGED_OUT"]);
    assert.equal(call.callee.log[1], "RemoteInvitationCanceled room CALLER_LOGGED_OUT");
  };
  const expired = async () =>
    heard(await short.ring("expire"), "expire", {
      caller: "LocalInvitationFailure INVITATION_EXPIRE EXPIRED",
      callee: "RemoteInvitationFailure INVITATION_EXPIRE EXPIRED",
    });
  /** The caller's connection is lost when the callee accepts: it is closed, or dead but open. */
  const unconfirmed = async (name: "block" | "silence", remote: string, detail: string) => {
    const call = await short.ring(name);
    front[name](call.caller.line);
    call.incoming.accept();
    await call.callee.ended();
    front.unblock(call.caller.line);
    await heard(call, name, {
      caller: `LocalInvitationFailure INVITATION_EXPIRE ${detail}`,
      callee: `RemoteInvitationFailure ${remote} ${detail}`,
    });
  };
  const notShown = async (callee: string, failure: string) => {
    const caller = short.app(`calls-${callee}`);
    await caller.client.login({ uid: `calls-${callee}` });
    caller.call(callee);
    await caller.ended();
    await caller.client.logout();
    assert.deepEqual(caller.log, [`LocalInvitationFailure ${failure}`]);
  };
  const early = short.app("early");
  early.call("bob");
  await short.app("deaf", { deaf: true }).client.login({ uid: "deaf" });
  await Promise.all([
    ...decided,
    loggedOut(),
    expired(),
    unconfirmed("block", "PEER_OFFLINE", "CALLER_OFFLINE"),
    unconfirmed("silence", "ACCEPT_FAILURE", "ACCEPT_NOT_CONFIRMED"),
    notShown("nobody", "PEER_OFFLINE CALLEE_OFFLINE"),
    notShown("deaf", "PEER_NO_RESPONSE NO_RESPONSE"),
    early.ended(),
  ]);
  assert.deepEqual(early.log, ["LocalInvitationFailure NOT_LOGGEDIN NOT_LOGGED_IN"]);
});

test("the connection is lost in each stage, on each side", async (t) => {
  const { ring } = await startNode(t);
  const stages = {
    accept: {
      caller: ["down local confirm", "up word confirmed", "down local ACCEPTED_BY_REMOTE", "up word localDone"],
      callee: ["up accept", "down answer accept", "down remote ACCEPTED", "up word remoteDone"],
    },
    refuse: {
      caller: ["down local REFUSED_BY_REMOTE", "up word localDone"],
      callee: ["up refuse", "down answer refuse", "up word remoteDone"],
    },
    cancel: {
      caller: ["up cancel", "down answer cancel", "up word localDone"],
      callee: ["down remote CANCELED", "up word remoteDone"],
    },
  };
  const cases = Object.entries(stages).flatMap(([decision, sides]) =>
    Object.entries(sides).flatMap(([side, frames]) =>
      frames.map((frame) => ({ decision, side: side as "caller" | "callee", frame })),
    ),
  );
  await Promise.all(
    cases.map(async ({ decision, side, frame }, i) => {
      const name = `${decision}-${i}`;
      const call = await ring(name);
      const { line, connection } = call[side];
      front.lose(line, frame);
      decisions[decision]!.do(call);
      await until(() => front.lost(line) && connection.length >= 4, `${name}: ${side} loses "${frame}" and comes back`);
      assert.deepEqual(connection.slice(2), ["RECONNECTING INTERRUPTED", "CONNECTED LOGIN_SUCCESS"]);
      await heard(call, name, decisions[decision]!);
    }),
  );
});

test("the node is killed while it rings, and starts again", async (t) => {
  const { node, ring } = await startNode(t);
  const calls = await Promise.all(Object.keys(decisions).map(async (name) => ({ name, call: await ring(name) })));
  const apps = calls.flatMap(({ call }) => [call.caller, call.callee]);
  const are = (state: string) => until(() => apps.every(({ connection }) => connection.at(-1) === state), state);
  await node.kill();
  await are("RECONNECTING INTERRUPTED");
  await node.restart();
  await are("CONNECTED LOGIN_SUCCESS");
  for (const { name, call } of calls) decisions[name]!.do(call);
  await Promise.all(calls.map(({ name, call }) => heard(call, name, decisions[name]!)));
});

test("several devices", async (t) => {
  const [multi, single] = await Promise.all([startNode(t), startNode(t, "--device-policy", "single")]);
  for (const [name, reason] of [
    ["accept", "ANSWERED_ELSEWHERE"],
    ["refuse", "REJECTED_ELSEWHERE"],
  ] as const) {
    const second = multi.app(`${name}-second`);
    await second.client.login({ uid: `${name}-callee` });
    const call = await multi.ring(name);
    await until(() => second.received.length === 1);
    decisions[name]!.do(call);
    await second.ended();
    await heard(call, name, decisions[name]!);
    assert.deepEqual(second.log, [
      `RemoteInvitationReceived ${name}-caller room`,
      `RemoteInvitationCanceled room ${reason}`,
    ]);
    await second.client.logout();
  }

  const [older, newer] = [single.app("older"), single.app("newer")];
  await older.client.login({ uid: 1111 });
  await newer.client.login({ uid: "1111" });
  await until(() => older.connection.length === 3);
  assert.deepEqual(older.connection.slice(1), ["CONNECTED LOGIN_SUCCESS", "ABORTED REMOTE_LOGIN"]);
  await older.client.login({ uid: "1111" }); // "use it here": no logout is needed
  await until(() => newer.connection.at(-1) === "ABORTED REMOTE_LOGIN");
  await older.client.logout();
});

const rejects = (promise: Promise<unknown>, code: number) => assert.rejects(promise, { name: "RtmError", code });

test("who is online", async (t) => {
  const { pair } = await startNode(t, "--presence-rate", "1"); // ten at once
  const { client } = (await pair("asks")).caller;
  assert.deepEqual(await client.queryPeersOnlineStatus(["asks-callee", "nobody", 42]), {
    "asks-callee": true,
    nobody: false,
    42: false,
  });
  await rejects(client.queryPeersOnlineStatus([""]), 2);
  await rejects(client.queryPeersOnlineStatus(Array.from({ length: 257 }, String)), 2);
  const many = await Promise.allSettled(Array.from({ length: 100 }, () => client.queryPeersOnlineStatus(["nobody"])));
  const refused = many.flatMap((answer) =>
    answer.status === "rejected" ? [(answer.reason as { code: number }).code] : [],
  );
  assert.deepEqual([...new Set(refused)], [5]);
  assert.ok(refused.length < many.length);
});

test("methods that are called at the wrong time or with wrong arguments, and those that ringfleet does not have", async (t) => {
  const warnings = t.mock.method(console, "warn", () => undefined);
  const { app, ring } = await startNode(t);
  assert.throws(() => createInstance("f0e1d2c3b4a5968778695a4b3c2d1e0f"), { name: "RtmError", code: 4 });
  await rejects(createInstance(`ws://127.0.0.1:${await freePort()}`, { WebSocket }).login({ uid: "alice" }), 9);
  const { client } = app("alice");
  await rejects(client.login({ uid: "" }), 3);
  await rejects(client.logout(), 102);
  await rejects(client.renewToken("token"), 102);
  await rejects(client.queryPeersOnlineStatus(["bob"]), 102);
  await client.login({ uid: "alice" });
  await rejects(client.login({ uid: "alice" }), 8);
  await rejects(client.renewToken(""), 2);
  await client.renewToken("a node in development mode needs none");

  const invitation = client.createLocalInvitation("bob");
  for (const [field, limit] of Object.entries({ content: 8192, channelId: 64 } as const)) {
    invitation[field as "content"] = "é".repeat(limit / 2) + "x";
    assert.throws(() => invitation.send(), { name: "RtmError", code: 1 }, field);
    invitation[field as "content"] = "é".repeat(limit / 2);
  }
  invitation.cancel();
  assert.match(String(warnings.mock.calls.at(-1)!.arguments), /cancel.*NOT_STARTED/);

  const call = await ring("late");
  call.invitation.send();
  assert.match(String(warnings.mock.calls.at(-1)!.arguments), /send.*ALREADY_SENT/);
  call.incoming.response = "x".repeat(8193);
  assert.throws(() => call.incoming.accept(), { name: "RtmError", code: 1 });
  decisions.accept!.do(call);
  await heard(call, "late", decisions.accept!);
  call.incoming.refuse();
  assert.match(String(warnings.mock.calls.at(-1)!.arguments), /refuse.*ALREADY_END/);

  const channel = client.createChannel("lobby");
  await rejects(channel.join(), 1);
  await channel.leave();
  await client.unsubscribePeersOnlineStatus(["bob"]);
  const count = warnings.mock.callCount();
  for (let i = 0; i < 2; i++) {
    client.updateConfig({ enableLogUpload: true });
    client.setParameters({});
    AgoraRTM.setArea({ areaCodes: [AgoraRTM.AreaCode.GLOBAL] });
  }
  assert.equal(warnings.mock.callCount(), count + 3, "one notice of each");
});

test("peer messages arrive in order, as text or as bytes", async (t) => {
  const { app } = await startNode(t);
  const [{ client: alice }, { client: bob }] = [app("alice"), app("bob")];
  await rejects(alice.sendMessageToPeer({ text: "early" }, "bob"), 102);
  await alice.login({ uid: "alice" });
  assert.deepEqual(await alice.sendMessageToPeer({ text: "lost" }, "bob"), { hasPeerReceived: false });

  const received: unknown[] = [];
  bob.on("MessageFromPeer", (message, from, { serverReceivedTs }) =>
    received.push([message, from, serverReceivedTs > 0]),
  );
  await bob.login({ uid: "bob" });
  const texts = ["", "é😀", "x".repeat(32_768), "nul \0", "half \ud83d", '\x01{"text":"not this"}'];
  const rawMessage = Uint8Array.from({ length: 24_000 }, (_, i) => i);
  const messages: RtmMessage[] = [
    ...texts.map((text) => ({ messageType: "TEXT" as const, text })),
    alice.createMessage({ messageType: "RAW", rawMessage, description: "all bytes" }),
    { messageType: "RAW", rawMessage: rawMessage.subarray(5, 9), description: "" },
  ];
  const results = await Promise.all(messages.map((message) => alice.sendMessageToPeer(message, "bob")));
  assert.ok(results.every(({ hasPeerReceived }) => hasPeerReceived));
  assert.deepEqual(
    received,
    messages.map((message) => [message, "alice", true]),
  );

  for (const wrong of [{}, "text", null, { text: 1 }, { messageType: "RAW", text: "" }, { text: "x".repeat(32_769) }])
    await rejects(alice.sendMessageToPeer(wrong as RtmMessage, "bob"), 7);
  for (const peer of ["", "alice"]) await rejects(alice.sendMessageToPeer({ text: "hello" }, peer), 6);
});

test("an app hangs up by a peer message, and is not busy while it talks", async (t) => {
  const { app, ring } = await startNode(t);
  const call = await ring("talk");
  decisions.accept!.do(call);
  await Promise.all([call.caller.ended(), call.callee.ended()]);

  const other = app("other");
  await other.client.login({ uid: "other" });
  other.call(call.invitation.calleeId);
  await until(() => call.callee.received.length === 2);

  const texts: unknown[] = [];
  call.callee.client.on("MessageFromPeer", ({ text }) => texts.push(text));
  await call.caller.client.sendMessageToPeer({ text: "EndCall" }, call.invitation.calleeId);
  assert.deepEqual(texts, ["EndCall"]);
});

test("a node without peer messages or presence says which setting it needs", async (t) => {
  const { app } = await startNode(t, "--peer-messages=false", "--presence-rate", "0");
  const { client } = app("alice");
  await client.login({ uid: "alice" });
  await assert.rejects(client.sendMessageToPeer({ text: "hello" }, "bob"), { code: 1, message: /--peer-messages/ });
  await assert.rejects(client.subscribePeersOnlineStatus(["bob"]), { code: 1, message: /--presence-rate/ });
});

test("a subscriber learns that a user comes and goes", async (t) => {
  const { app } = await startNode(t);
  const [{ client: alice }, { client: bob }] = [app("alice"), app("bob")];
  const changes: (string | undefined)[] = [];
  alice.on("PeersOnlineStatusChanged", (status) => changes.push(status.bob));
  await Promise.all([alice.login({ uid: "alice" }), bob.login({ uid: "bob" })]);
  await alice.subscribePeersOnlineStatus(["bob"]);
  await until(() => changes.length === 1);
  await bob.logout();
  await until(() => changes.length === 2);
  assert.deepEqual(changes, ["ONLINE", "OFFLINE"]);
});

test("tokens", async (t) => {
  const { app } = await startNode(t, ...tokenFlags());
  const [alice, bob] = [app("alice"), app("bob")];
  const wrong = signToken("alice", 60, "another key, which the node does not know");
  await rejects(alice.client.login({ uid: "alice", token: wrong }), 5);
  await rejects(alice.client.login({ uid: "alice", token: signToken("bob", 60) }), 5);
  await rejects(alice.client.login({ uid: "alice", token: signToken("alice", -60) }), 6);
  await rejects(alice.client.renewToken(signToken("alice", 60)), 102);
  alice.connection.length = 0;

  await Promise.all([
    alice.client.login({ uid: "alice", token: signToken("alice", 10) }),
    bob.client.login({ uid: "bob", token: signToken("bob", 600) }),
  ]);
  alice.call("bob");
  await Promise.all([
    rejects(bob.client.renewToken(wrong), 6),
    rejects(bob.client.renewToken(signToken("bob", 600)), 4),
  ]);
  await new Promise((resolve) => setTimeout(resolve, 1100)); // the node allows one per second
  await rejects(bob.client.renewToken(signToken("bob", -60)), 5);
  await until(() => alice.connection.includes("TokenPrivilegeWillExpire"));
  await alice.client.renewToken(signToken("alice", 12));
  // The second token is not renewed: the node closes the connection, and the client waits for a new one.
  await until(() => alice.connection.at(-1) === "TokenExpired");
  await alice.client.renewToken(signToken("alice", 600));
  await until(() => alice.connection.at(-1) === "CONNECTED LOGIN_SUCCESS");
  assert.deepEqual(alice.connection, [
    "CONNECTING LOGIN",
    "CONNECTED LOGIN_SUCCESS",
    "TokenPrivilegeWillExpire",
    "TokenPrivilegeWillExpire",
    "RECONNECTING INTERRUPTED",
    "TokenExpired",
    "CONNECTED LOGIN_SUCCESS",
  ]);
  bob.received[0]!.accept();
  await Promise.all([alice.ended(), bob.ended()]);
  assert.deepEqual(
    [alice.log, bob.log],
    [
      ["LocalInvitationReceivedByPeer", "LocalInvitationAccepted "],
      ["RemoteInvitationReceived alice room", "RemoteInvitationAccepted"],
    ],
  );
  await Promise.all([alice.client.logout(), bob.client.logout()]);
});
