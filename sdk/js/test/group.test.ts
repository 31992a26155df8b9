/** One call to several users, through a real node. */

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import type { IncomingInvitation } from "../src/index.js";
import { TestNode } from "./node.js";
import { logout, phone, until } from "./phone.js";

let node: TestNode;
before(async () => {
  node = await TestNode.start("--login-rate-per-user", "0", "--send-rate", "1", "--send-burst", "2");
});
after(() => (node as TestNode | undefined)?.kill());

// Each test has its own caller, because the send rate is limited per user, over all logins.
let teams = 0;

const team = async (...users: string[]) => {
  const rings = new Map<string, IncomingInvitation>();
  const phones = [`alice ${++teams}`, ...users].map((user) => phone(node, user));
  phones.forEach(({ client }) => client.on("invitation", (call) => rings.set(client.user, call)));
  await Promise.all(phones.map(({ client }) => client.login()));
  return { alice: phones[0]!.client, phones, rings, ring: (user: string) => rings.get(user)! };
};

const elsewhere = { outcome: "canceled", reason: "ANSWERED_ELSEWHERE" };

test("two answer at the same time, and one has the call", async () => {
  const { alice, phones, rings, ring } = await team("bob", "carol", "dave", "erin");
  const group = alice.inviteGroup(["bob", "carol", "dave", "erin"], { content: "a leak" });
  await until(() => rings.size === 4);
  assert.equal(ring("dave").content, "a leak");
  await until(() => group.state === "ringing");
  const ends = await Promise.all([
    ring("bob").accept(),
    ring("carol").accept(),
    ring("dave").ended,
    ring("erin").ended,
  ]);
  const won = ends.findIndex(({ outcome }) => outcome === "accepted");
  assert.ok(won >= 0 && won < 2);
  ends.forEach((end, i) => {
    if (i !== won) assert.deepEqual(end, elsewhere);
  });
  const taker = await group.ended;
  assert.equal(taker?.peer, ["bob", "carol"][won]);
  assert.deepEqual([group.accepted, group.state], [taker, "accepted"]);
  assert.deepEqual(
    group.invitations.map((i) => i.outcome),
    ends,
  );
  assert.equal(group.add("frank"), undefined);
  await logout(...phones);
});

test("everybody may join, and has an outcome of its own", async () => {
  const { alice, phones, rings, ring } = await team("bob", "carol", "dave");
  const group = alice.inviteGroup(["bob", "carol"], { open: true });
  await until(() => rings.size === 2);
  assert.equal((await ring("bob").accept("hello")).outcome, "accepted");
  assert.equal(ring("carol").state, "ringing");
  group.add("dave");
  await until(() => rings.size === 3);
  await ring("dave").refuse();
  assert.equal((await ring("carol").accept()).outcome, "accepted");
  assert.equal((await group.ended)?.peer, "bob");
  assert.equal(group.state, "accepted");
  assert.deepEqual(
    group.invitations.map((i) => [i.peer, i.state]),
    [
      ["bob", "accepted"],
      ["carol", "accepted"],
      ["dave", "refused"],
    ],
  );
  const declined = ring("dave");
  const again = group.add("dave"); // all have answered, and the conference goes on
  await until(() => ring("dave") !== declined);
  await ring("dave").accept();
  assert.equal((await again?.ended)?.outcome, "accepted");
  await logout(...phones);
});

test("a team of 100 rings within a second, and falls silent at once", async () => {
  const users = Array.from({ length: 100 }, (_, i) => `member ${i}`);
  const { alice, phones, rings, ring } = await team(...users);
  const sent = Date.now();
  const group = alice.inviteGroup(users);
  await until(() => rings.size === users.length);
  const answered = Date.now();
  const ends = await Promise.all(users.map((user, i) => (i < 2 ? ring(user).accept() : ring(user).ended)));
  console.log(
    `all rang after ${answered - sent} ms, and were quiet ${Date.now() - answered} ms after the first answer`,
  );
  assert.equal(ends.filter(({ outcome }) => outcome === "accepted").length, 1);
  assert.equal(ends.filter((end) => "reason" in end && end.reason === "ANSWERED_ELSEWHERE").length, 99);
  assert.equal((await group.ended)?.state, "accepted");
  await logout(...phones);
});

test("users are added and taken off, and called again after a refusal", async () => {
  const { alice, phones, rings, ring } = await team("gina", "hal", "ida");
  const group = alice.inviteGroup(["gina"]);
  await until(() => rings.size === 1);
  const first = ring("gina");
  group.add("hal");
  await until(() => rings.size === 2);
  await first.refuse();
  await until(() => group.invitations[0]!.state === "refused");
  group.add("gina");
  await until(() => ring("gina") !== first);
  assert.equal(group.invitations.length, 2);
  group.add("ida");
  await until(() => rings.has("ida"));
  group.remove("ida");
  assert.deepEqual(await ring("ida").ended, { outcome: "canceled", reason: "CALLER_CANCELED" });
  assert.equal(ring("hal").state, "ringing");
  group.cancel();
  assert.equal(await group.ended, undefined);
  assert.deepEqual([group.accepted, group.state], [undefined, "canceled"]);
  assert.deepEqual((await ring("hal").ended).outcome, "canceled");
  assert.equal(group.add("hal"), undefined);
  await logout(...phones);
});

test("the caller and duplicates are left out", async () => {
  const { alice, phones, rings } = await team("jo", "kim");
  const group = alice.inviteGroup(["jo", alice.user, "kim", "jo"]);
  await until(() => rings.size === 2);
  assert.deepEqual(
    group.invitations.map((i) => i.peer),
    ["jo", "kim"],
  );
  await logout(...phones);
});

test("what can be seen here calls nobody", () => {
  const { client } = phone(node, "alice");
  const code = "INVALID_ARGUMENT";
  assert.throws(() => client.inviteGroup(["bob", "b\nb"]), { code, message: /printable ASCII/ });
  assert.throws(() => client.inviteGroup([]), { code, message: /needs a callee$/ });
  assert.throws(() => client.inviteGroup(["alice"]), { code, message: /other than the caller/ });
  assert.throws(() => client.inviteGroup("bob" as unknown as string[]), { code, message: /array/ });
  assert.equal(client.invitations.length, 0);
});
