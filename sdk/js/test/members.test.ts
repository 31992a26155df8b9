/** Group calls against a real node. The conformance suite checks their frames and timers. */

import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import type { TestContext } from "node:test";
import type { Call, ClientOptions } from "../src/index.js";
import { connect as connectMedia } from "../src/webrtc.js";
import { TestNode } from "./node.js";
import { until } from "./phone.js";
import { connect, heard, talker } from "./talker.js";

let node: TestNode;
// Only under the policy single does an app without groups refuse an add at once.
before(async () => (node = await TestNode.start("--device-policy", "single")));
after(() => node.kill());

let lastWorld = 0;

/** Logs in three users with the names Alice, Bob and Carol. */
function people(t: TestContext, ofCarol?: ClientOptions) {
  const world = ++lastWorld;
  const login = async (name: string, options?: ClientOptions) => {
    const person = await talker(node, `${name}-${world}`, { name, groups: true, ...options });
    t.after(() => person.client.logout());
    return { ...person, user: person.client.user };
  };
  return Promise.all([login("Alice"), login("Bob"), login("Carol", ofCarol)]);
}

const rosterOf = ({ members }: Call) =>
  members
    .map(({ user, state }) => `${user.split("-")[0]} ${state}`)
    .sort()
    .join(", ");

const lists = (call: Call, roster: string) => until(() => rosterOf(call) === roster, roster);

/** A connection with one track. The other side never calls `connect`, so nothing is negotiated. */
class IdleConnection extends EventTarget {
  signalingState = "stable";
  connectionState = "new";
  stopped = false;
  setLocalDescription = () => Promise.resolve();
  restartIce = () => undefined;
  getSenders = () => [{ track: { stop: () => (this.stopped = true) } }];
  close = () => (this.signalingState = "closed");
}

describe("connect in a group", { concurrency: true }, () => {
  test("a single connection gets one clear error", async (t) => {
    const [alice, bob, carol] = await people(t);
    const [a, b] = await connect(alice, bob);
    const errors: unknown[] = [];
    connectMedia(b, new IdleConnection(), { onError: (error) => errors.push(error) });
    void a.add(carol.user);
    await (await carol.next()).accept();
    await lists(b, "Alice connected, Carol connected");
    assert.equal(errors.length, 1);
    assert.match(String(errors[0]), /a connection for each member: pass connect a function/);
  });

  for (const open of [false, true])
    test(`in ${open ? "an open" : "a team's"} call the app hears of a member before its connection is made`, async (t) => {
      const [alice, bob, carol] = await people(t);
      const a = alice.client.call([bob.user, carol.user], { open });
      const made: [user: string, shown: string, connection: IdleConnection][] = [];
      let shown = "";
      connectMedia(a, (user) => made[made.push([user, shown, new IdleConnection()]) - 1]![2]);
      a.on("members", () => (shown = rosterOf(a)));
      const c = await carol.next();
      const signals = heard(c);
      await c.accept();
      await until(() => signals.length > 0);
      assert.deepEqual(
        made.map(([user, , { signalingState }]) => `${user} ${signalingState}`),
        [`${bob.user} closed`, `${carol.user} stable`],
      );
      assert.match(made[1]![1], /Carol connected/);
    });

  test("an open call that nobody answers frees the camera", async (t) => {
    const [alice, bob] = await people(t);
    const [call, connection] = [alice.client.call(bob.user, { open: true }), new IdleConnection()];
    connectMedia(call, () => connection);
    await (await bob.next()).hangUp();
    await call.ended;
    assert.ok(connection.stopped);
  });
});

describe("group calls", { concurrency: true }, () => {
  test("a third user gets no earlier message, and the call outlasts its caller", async (t) => {
    const [alice, bob, carol] = await people(t);
    const [a, b] = await connect(alice, bob);
    const joined: string[] = [];
    b.on("memberJoined", (user) => joined.push(user));
    const added = a.add(carol.user);
    const c = await carol.next();
    const [atBob, atCarol] = [heard(b), heard(c)];
    assert.equal(rosterOf(c), "Alice connected, Bob connected");
    await lists(b, "Alice connected, Carol ringing");
    assert.deepEqual([await a.send("before"), await a.send("early", { to: carol.user })], [true, false]);

    await c.accept();
    assert.equal((await added).outcome, "accepted");
    for (const to of [carol.user, [carol.user]]) assert.throws(() => a.send("secret", to as never), /\{ to: user \}/);
    assert.deepEqual([await a.send("private", { to: carol.user }), await a.send("all")], [true, true]);
    assert.deepEqual([atBob.join(), atCarol.join()], ["before,all", "private,all"]);
    assert.deepEqual([b.groupId, c.groupId], [a.id, a.id]);

    await a.hangUp();
    await lists(b, "Alice left, Carol connected");
    assert.equal(await b.send("still here"), true);
    assert.deepEqual(joined, [carol.user]);
    await c.hangUp();
    assert.equal((await b.ended).by, "peer");
  });

  test("add says why it fails, and a hang-up cancels it", async (t) => {
    const [alice, bob, carol] = await people(t, { groups: false });
    const [a] = await connect(alice, bob);
    await assert.rejects(a.add(bob.user), { cause: "ALREADY_MEMBER" });
    await assert.rejects(a.add(""), { code: "INVALID_ARGUMENT" });
    assert.deepEqual(await a.add(carol.user), { outcome: "refused", response: "GROUPS_UNSUPPORTED" });
    const ringing = a.add("nobody");
    await lists(a, "Bob connected, nobody ringing");
    await a.hangUp();
    assert.equal((await ringing).outcome, "canceled");
    await assert.rejects(a.add("nobody"), { cause: "NO_SUCH_CALL" });
    for (const call of await connect(alice, carol))
      await assert.rejects(call.add(bob.user), { cause: "GROUPS_UNSUPPORTED", message: /group call/ });
  });

  test("an open call keeps ringing after the first accept, and a member returns to it", async (t) => {
    const [alice, bob, carol] = await people(t);
    const a = alice.client.call([bob.user, carol.user], { open: true });
    assert.equal(rosterOf(a), "Bob ringing, Carol ringing");
    const greeted = a.answered.then(() => a.send("hello"));
    const [b, c] = [await bob.next(), await carol.next()];
    await c.accept();
    assert.equal(await greeted, true);
    await b.accept();
    await lists(a, "Bob connected, Carol connected");
    await b.hangUp();
    await until(async () => (await bob.client.ongoingCalls()).some(({ open }) => open));
    const again = await bob.client.join(a.groupId);
    await lists(again, "Alice connected, Carol connected");
    assert.equal(await again.send("back"), true);
    assert.deepEqual(await bob.client.ongoingCalls(), []);
    assert.equal(await bob.client.join(a.groupId), again);
  });
});
