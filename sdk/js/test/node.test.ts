/** Calls between clients through a real node. */

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { WebSocket } from "ws";
import type { InvitationState, Outcome } from "../src/index.js";
import { createInstance } from "../src/rtm.js";
import { TestNode } from "./node.js";
import { logout, phone, until } from "./phone.js";

let node: TestNode;
before(async () => {
  node = await TestNode.start("--linger", "10s", "--login-rate-per-user", "0");
});
after(() => (node as TestNode | undefined)?.kill());

test("accepted", async () => {
  const [alice, bob] = [phone(node, "alice"), phone(node, "bob")];
  bob.client.on("invitation", (call) => {
    assert.deepEqual([call.peer, call.content, call.channelId, call.state], ["alice", "lunch?", "room-7", "ringing"]);
    void call.accept("coming");
  });
  await Promise.all([alice.client.login(), bob.client.login()]);
  const call = alice.client.invite("bob", { content: "lunch?", channelId: "room-7" });
  const states: InvitationState[] = [];
  call.on("change", (state) => states.push(state));
  assert.equal(call.state, "sending");
  assert.deepEqual(await call.ended, { outcome: "accepted", response: "coming" });
  assert.deepEqual(states, ["ringing", "accepting", "accepted"]);
  await until(() => bob.endings.length === 1);
  assert.deepEqual(bob.endings, alice.endings);
  assert.deepEqual([alice.client.invitations, bob.client.invitations], [[], []]);
  await logout(alice, bob);
});

test("refused, canceled, not answered, and nobody there", async () => {
  const [alice, bob] = [phone(node, "alice"), phone(node, "bob")];
  await Promise.all([alice.client.login(), bob.client.login()]);
  const off = bob.client.on("invitation", (call) => void call.refuse("busy"));
  const refused = alice.client.invite("bob");
  assert.deepEqual(await refused.ended, { outcome: "refused", response: "busy" });
  off();
  bob.client.on("invitation", () => undefined);

  const canceled = alice.client.invite("bob");
  await until(() => canceled.state === "ringing");
  const expected: Outcome = { outcome: "canceled", reason: "CALLER_CANCELED" };
  assert.deepEqual(await canceled.cancel(), expected);
  await until(() => bob.endings.length === 2);
  assert.deepEqual(bob.endings[1], expected);

  const expired = await alice.client.invite("bob", { expireMs: 1000 }).ended;
  assert.deepEqual({ ...expired }, { ...expired, outcome: "failed", code: "EXPIRE", reason: "EXPIRED" });
  const offline = await alice.client.invite("nobody", { noResponseMs: 1000 }).ended;
  assert.deepEqual({ ...offline }, { ...offline, outcome: "failed", code: "REMOTE_OFFLINE", reason: "CALLEE_OFFLINE" });
  await logout(alice, bob);
});

test("an invitation that is canceled at once is never sent", async () => {
  const alice = phone(node, "alice");
  await alice.client.login();
  const call = alice.client.invite("bob");
  assert.deepEqual(await call.cancel(), { outcome: "canceled", reason: "CALLER_CANCELED" });
  assert.deepEqual(
    alice.sent.filter((frame) => !frame.login),
    [],
  );
  await logout(alice);
});

test("two applications on the interface of agora-rtm-sdk", async () => {
  const [alice, bob] = [createInstance(node.url, { WebSocket }), createInstance(node.url, { WebSocket })];
  const log: string[] = [];
  bob.on("RemoteInvitationReceived", (invitation) => {
    log.push(`bob: ${invitation.callerId} ${invitation.content}`);
    invitation.on("RemoteInvitationAccepted", () => log.push("bob: accepted"));
    invitation.response = "coming";
    invitation.accept();
  });
  await Promise.all([alice.login({ uid: "1111" }), bob.login({ uid: "2222" })]);
  assert.deepEqual(await alice.queryPeersOnlineStatus(["2222", "3333"]), { 2222: true, 3333: false });
  const invitation = alice.createLocalInvitation("2222");
  invitation.content = "room-7";
  invitation.send();
  invitation.on("LocalInvitationReceivedByPeer", () => log.push("alice: received"));
  invitation.on("LocalInvitationAccepted", (response) => log.push(`alice: accepted, ${response}`));
  await until(() => log.length === 4);
  assert.deepEqual(
    log.filter((line) => line.startsWith("alice")),
    ["alice: received", "alice: accepted, coming"],
  );
  assert.deepEqual(
    log.filter((line) => line.startsWith("bob")),
    ["bob: 1111 room-7", "bob: accepted"],
  );
  await Promise.all([alice.logout(), bob.logout()]);
});
