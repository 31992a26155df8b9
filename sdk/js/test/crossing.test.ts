/** Two users who call each other, through a real node. */

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import type { IncomingInvitation } from "../src/index.js";
import { TestNode } from "./node.js";
import { logout, phone, until } from "./phone.js";

let node: TestNode;
before(async () => {
  node = await TestNode.start("--login-rate-per-user", "0");
});
after(() => (node as TestNode | undefined)?.kill());

const canceled = { outcome: "canceled", reason: "ANSWERED_ELSEWHERE" };

for (const { what, joins, first } of [
  { what: "who call at the same time have one call", joins: ["alice", "bob"] },
  { what: "who call one after the other, too", joins: ["alice", "bob"], first: "alice" },
  { what: "whoever is first", joins: ["alice", "bob"], first: "bob" },
  { what: "it is enough that one side joins, if its call is given up", joins: ["bob"] },
  { what: "else both ring", joins: ["alice"] },
]) {
  test(what, async () => {
    const told: string[] = [];
    const [alice, bob] = ["alice", "bob"].map((user) => {
      const { client, ...rest } = phone(node, user);
      const invitation = ({ peer }: { peer: string }) => told.push(`${peer} rings ${user}`);
      client.on("invitation", invitation);
      if (joins.includes(user))
        client.joinCrossing((call, own) => {
          assert.deepEqual([call.outcome, own.outcome], [{ outcome: "accepted", response: "" }, canceled]);
          told.push(`${user} joined ${call.peer}'s call`);
        });
      return { client, ...rest };
    }) as [ReturnType<typeof phone>, ReturnType<typeof phone>];
    await Promise.all([alice.client.login(), bob.client.login()]);

    const ring = async (from: typeof alice, to: string) => {
      const call = from.client.invite(to);
      if (first) await until(() => call.state === "ringing");
      return call;
    };
    const order = first === "bob" ? [bob, alice] : [alice, bob];
    const calls = [await ring(order[0]!, order[1]!.client.user), order[1]!.client.invite(order[0]!.client.user)];
    const [hers, his] = first === "bob" ? calls.reverse() : calls;
    if (joins.includes("bob")) {
      assert.equal((await hers!.ended).outcome, "accepted");
      assert.deepEqual(await his!.ended, canceled);
      await until(() => told.includes("bob joined alice's call"));
    } else {
      await until(() => told.includes("alice rings bob") && told.includes("bob rings alice"));
      assert.deepEqual([hers!.state, his!.state], ["ringing", "ringing"]);
    }
    if (joins.length === 2) assert.deepEqual(told.filter((line) => line.includes("rings")).length, first ? 1 : 0);
    await logout(alice, bob);
  });
}

/** Three users who join crossing calls. The second calls the two others, and then the first calls the second. */
const crossTeam = async (prefix: string, open: boolean) => {
  const [alice, bob, carol] = ["alice", "bob", "carol"].map((name) => {
    const { client, ...rest } = phone(node, prefix + name);
    const [rings, joined]: [IncomingInvitation[], IncomingInvitation[]] = [[], []];
    client.on("invitation", (call) => rings.push(call));
    client.joinCrossing((call) => joined.push(call));
    return { client, rings, joined, ...rest };
  });
  assert.ok(alice && bob && carol);
  await Promise.all([alice, bob, carol].map(({ client }) => client.login()));
  const team = bob.client.inviteGroup([alice.client.user, carol.client.user], { open });
  await until(() => team.invitations.every(({ state }) => state === "ringing") && carol.rings.length > 0);
  return { alice, bob, carol, team, hers: alice.client.invite(bob.client.user) };
};

test("a user who joins a call gives up the whole team, and nobody has missed a call", async () => {
  const { alice, bob, carol, team, hers } = await crossTeam("late-", false);
  assert.equal((await hers.ended).outcome, "accepted");
  assert.deepEqual(await carol.rings[0]!.accept(), canceled);
  assert.equal(await team.ended, undefined);
  await until(() => bob.joined.length === 1);
  assert.deepEqual(bob.rings, []);
  for (const { client } of [alice, bob, carol]) assert.deepEqual(await client.missedCalls(), []);
  await logout(alice, bob, carol);
});

test("a member of the team accepts while the calls cross: the caller is in one call", async () => {
  for (let round = 0; round < 10; round++) {
    const { alice, bob, carol, team, hers } = await crossTeam(`race${round}-`, false);
    if (round % 2) await until(() => hers.id !== "");
    await carol.rings[0]!.accept();
    if (await team.ended) {
      await until(() => bob.rings.length === 1); // her call is an ordinary one now
      await hers.cancel();
    }
    const accepted = [await hers.ended, ...team.invitations.map((i) => i.outcome!)].filter(
      (o) => o.outcome === "accepted",
    );
    assert.equal(accepted.length, 1);
    await logout(alice, bob, carol);
  }
});

test("a conference is not given up for a call that crosses it", async () => {
  const { alice, bob, carol, team, hers } = await crossTeam("open-", true);
  await until(() => bob.rings.length === 1 && hers.state === "ringing");
  assert.deepEqual(
    team.invitations.map(({ state }) => state),
    ["ringing", "ringing"],
  );
  await logout(alice, bob, carol);
});
