/* eslint-disable @typescript-eslint/no-deprecated -- they must go on working */

/** The entries and options that programs for earlier versions use, through a real node. */

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { WebSocket } from "ws";
import { newBusy } from "../src/busy.js";
import type { TurnedAway } from "../src/busy.js";
import { joinCrossing } from "../src/crossing.js";
import { inviteGroup } from "../src/group.js";
import { newMissed } from "../src/missed.js";
import { createInstance } from "../src/rtm.js";
import type { SocketConstructor } from "../src/platform/socket.js";
import { loginOnce } from "./fake.js";
import { TestNode } from "./node.js";
import { logout, nextConnection, phone, until } from "./phone.js";

let node: TestNode;
before(async () => {
  node = await TestNode.start("--login-rate-per-user", "0");
});
after(() => (node as TestNode | undefined)?.kill());

const BaseSocket = WebSocket as unknown as SocketConstructor;

test("newBusy: calls are refused at once, also after a reconnect, until the user takes them again or logs out", async () => {
  const turned: TurnedAway[] = [];
  const sockets: WebSocket[] = [];
  class Recorded extends WebSocket {
    constructor(url: string, protocol: string) {
      super(url, protocol);
      sockets.push(this);
    }
  }
  const busy = newBusy({
    WebSocket: Recorded as unknown as SocketConstructor,
    turnedAway: (call) => turned.push(call),
  });
  const [alice, bob] = [phone(node, "alice"), phone(node, "bob", { WebSocket: busy.WebSocket })];
  let rung = 0;
  bob.client.on("invitation", () => rung++);
  const refused = async (response: string) => {
    const call = alice.client.invite("bob", { content: "lunch?", channelId: "room" });
    assert.deepEqual(await call.ended, { outcome: "refused", response, reason: "CALLEE_BUSY" });
    await until(() => turned.length > 0);
    assert.deepEqual(turned.splice(0), [{ id: call.id, peer: "alice", content: "lunch?", channelId: "room" }]);
    assert.equal(rung, 0);
  };
  const rings = async () => {
    const call = alice.client.invite("bob");
    await until(() => call.state === "ringing");
    await call.cancel();
    assert.deepEqual([rung, turned], [1, []]);
    rung = 0;
  };

  busy.set(60_000, "at lunch"); // sent with the login
  await Promise.all([alice.client.login(), bob.client.login()]);
  await refused("at lunch");
  busy.set(60_000, "in a meeting");
  await bob.client.online("alice"); // waits until the node has handled the earlier frames
  await refused("in a meeting");
  sockets.at(-1)!.terminate();
  assert.equal(await nextConnection(bob.client), "reconnecting");
  await until(() => bob.client.connection === "connected");
  await refused("in a meeting");
  busy.set(0);
  await bob.client.online("alice");
  await rings();
  busy.set(60_000);
  await bob.client.logout();
  await bob.client.login();
  await rings();
  await logout(alice, bob);
});

test("newMissed: a device that logs in learns who has called meanwhile, and asks again after a reconnect", async () => {
  const alice = phone(node, "alice");
  await alice.client.login();
  const call = alice.client.invite("carol", { channelId: "room" });
  await until(() => call.calleeOffline); // the node has accepted it
  await call.cancel();

  const missed = newMissed({ WebSocket: BaseSocket });
  const asked = missed.calls(); // before the login
  const carol = phone(node, "carol", { WebSocket: missed.WebSocket });
  await carol.client.login();
  const [only, ...others] = await asked;
  assert.ok(only);
  const { endedAt, ...rest } = only;
  assert.deepEqual([rest, others], [{ id: call.id, peer: "alice", channelId: "room", reason: "CALLER_CANCELED" }, []]);
  assert.ok(Math.abs(Date.now() - endedAt.getTime()) < 60_000);

  const many = await Promise.all(Array.from({ length: 25 }, () => missed.calls())); // more than the node answers at once
  assert.ok(many.every((list) => list.length === 1));
  await logout(alice, carol);
});

test("both have the client's checks and endings, and work together and with ringfleet/rtm", async () => {
  const busy = newBusy({ WebSocket: BaseSocket });
  const missed = newMissed({ WebSocket: busy.WebSocket });
  assert.throws(
    () => {
      busy.set("60000" as unknown as number);
    },
    { code: "INVALID_ARGUMENT" },
  );
  busy.set(60_000);
  const [alice, dave] = [phone(node, "alice"), createInstance(node.url, { WebSocket: missed.WebSocket })];
  await Promise.all([alice.client.login(), dave.login({ uid: "dave" })]);
  assert.equal((await alice.client.invite("dave").ended).outcome, "refused");
  await until(async () => (await missed.calls()).length > 0);
  await Promise.all([logout(alice), dave.logout()]);

  const other = newMissed({ WebSocket: BaseSocket });
  const nowhere = phone({ url: `${node.url}/nowhere` }, "erin", { WebSocket: other.WebSocket });
  await Promise.all([
    assert.rejects(loginOnce(nowhere.client), { code: "UNREACHABLE" }),
    assert.rejects(other.calls(), { code: "LOGGED_OUT" }),
  ]);
});

test("inviteGroup and joinCrossing", async () => {
  const [anna, bert] = [phone(node, "anna"), phone(node, "bert")];
  const told: string[] = [];
  for (const { client } of [anna, bert])
    joinCrossing(client, { invitation: () => told.push("rings"), joined: ({ peer }) => told.push(`joined ${peer}`) });
  await Promise.all([anna.client.login(), bert.client.login()]);
  assert.throws(() => inviteGroup(anna.client, []), TypeError);
  const [hers, his] = [inviteGroup(anna.client, ["bert"]), inviteGroup(bert.client, ["anna", "nobody"])];
  assert.deepEqual([(await hers.ended)?.peer, await his.ended], ["bert", undefined]);
  await until(() => told.includes("joined anna"));
  await logout(anna, bert);
});

test("a team that a program builds from group, confirm and late", async () => {
  const phones = ["fay", "gus", "hal"].map((user) => phone(node, user));
  const [fay, gus, hal] = phones.map(({ client }) => client);
  gus!.on("invitation", (call) => void call.accept());
  await Promise.all(phones.map(({ client }) => client.login()));
  const other = fay!.invite(hal!.user, { group: "g" });
  fay!.invite(gus!.user, { group: "g", confirm: () => void other.cancel({ late: true }) });
  assert.deepEqual(await other.ended, { outcome: "canceled", reason: "ANSWERED_ELSEWHERE" });
  await logout(...phones);
});
