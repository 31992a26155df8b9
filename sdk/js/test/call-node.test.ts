/** Calls and messages through a real node. */

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import type { ClientOptions, TurnedAway } from "../src/index.js";
import { TestNode } from "./node.js";
import { logout, phone, until } from "./phone.js";
import { assertFree, connect, heard, numbers, talker } from "./talker.js";

let node: TestNode;
before(async () => {
  node = await TestNode.start("--login-rate-per-user", "0");
});
after(() => (node as TestNode | undefined)?.kill());

let users = 0;
/** Logs a new user in. Users sort in the order in which they are made. */
const user = (options?: ClientOptions) => talker(node, `user ${1000 + ++users}`, options);

test("a call is answered, carries messages both ways, and ends with the same time on both sides", async () => {
  const [alice, bob] = await Promise.all([user(), user()]);
  const call = alice.client.call(bob.client.user, { content: "lunch?" });
  const early = call.send("while it rings");
  const incoming = await bob.next();
  assert.deepEqual([incoming.content, await early], ["lunch?", true]);
  const accepted = { outcome: "accepted", response: "yes" };
  assert.deepEqual(await Promise.all([incoming.accept("yes"), call.answered]), [accepted, accepted]);
  const [atAlice, atBob] = [heard(call), heard(incoming)];
  const large = "é".repeat(16_384);
  assert.deepEqual(await Promise.all([call.send(large), call.send(""), incoming.send("hi")]), [true, true, true]);
  assert.deepEqual([atAlice, atBob], [["hi"], ["while it rings", large, ""]]);
  assert.deepEqual([call.state, call.peerState, incoming.peerState], ["active", "connected", "connected"]);
  assert.deepEqual(alice.client.calls, [call]);

  const [own, other] = await Promise.all([incoming.hangUp("bye"), call.ended]);
  assert.deepEqual(own, { reason: "HUNG_UP", by: "self", text: "bye", talkMs: own.talkMs });
  assert.deepEqual(other, { ...own, by: "peer", talkMs: other.talkMs });
  assert.deepEqual([alice.client.calls, await call.send("too late")], [[], false]);
  await until(() => [alice, bob].every(({ received }) => received.some(({ leg }) => leg?.settled)));
  assert.equal(bob.received.find(({ leg }) => leg?.end)?.leg?.end?.talkMs, other.talkMs);
  await logout(alice, bob);
});

test("hangUp cancels and refuses, and wins against an accept on both sides or on none", async () => {
  const [alice, bob] = await Promise.all([user(), user()]);
  const notAccepted = (by: string, text = "") => ({ reason: "NOT_ACCEPTED", by, text, talkMs: 0 });
  let call = alice.client.call(bob.client.user);
  let incoming = await bob.next();
  assert.deepEqual(await Promise.all([call.hangUp(), incoming.ended]), [notAccepted("self"), notAccepted("peer")]);

  call = alice.client.call(bob.client.user);
  incoming = await bob.next();
  const ends = await Promise.all([incoming.hangUp("later"), call.ended]);
  assert.deepEqual(ends, [notAccepted("self", "later"), notAccepted("peer", "later")]);

  call = alice.client.call(bob.client.user);
  incoming = await bob.next();
  void incoming.accept();
  const [own, other] = await Promise.all([incoming.hangUp(), call.ended]);
  assert.deepEqual([own.reason, other.reason, other.by], ["HUNG_UP", "HUNG_UP", "peer"]);
  assert.deepEqual([call.outcome?.outcome, incoming.outcome?.outcome], ["accepted", "accepted"]);
  await logout(alice, bob);
});

test("both users are busy during a call, and can be called again after it", async () => {
  const [alice, bob, carol] = await Promise.all([user(), user(), user()]);
  const [call, incoming] = await connect(alice, bob);
  await Promise.all([call.send("a round trip"), incoming.send("a round trip")]);
  for (const { client } of [alice, bob]) {
    const turnedAway = new Promise<TurnedAway>((resolve) => client.on("turnedAway", resolve));
    const { outcome, reason } = await carol.client.call(client.user).answered;
    assert.deepEqual([outcome, reason], ["refused", "CALLEE_BUSY"]);
    assert.equal((await turnedAway).peer, carol.client.user);
  }
  void call.hangUp();
  const [again] = await connect(alice, bob); // without waiting for the end
  await again.hangUp();
  await assertFree(carol, alice);
  await assertFree(carol, bob);
  await logout(alice, bob, carol);
});

test("an app that accepts two simultaneous calls is in one, or in both with call waiting", async () => {
  for (const callWaiting of [false, true]) {
    const [alice, bob, carol, dave] = await Promise.all([user(), user({ callWaiting }), user(), user()]);
    const calls = [alice, carol].map(({ client }) => client.call(bob.client.user));
    for (const incoming of [await bob.next(), await bob.next()]) void incoming.accept();
    const outcomes = await Promise.all(calls.map(async ({ answered }) => (await answered).outcome));
    assert.deepEqual(outcomes.sort(), ["accepted", callWaiting ? "accepted" : "refused"]);
    if (callWaiting) await assertFree(dave, bob);
    await logout(alice, bob, carol, dave);
  }
});

test("calls that cross become one, with the messages of both, and a double click rings once", async () => {
  const [alice, bob] = await Promise.all([user(), user()]);
  const calls = [alice.client.call(bob.client.user), bob.client.call(alice.client.user)] as const;
  assert.equal(alice.client.call(bob.client.user, { channelId: "another" }), calls[0]);
  const texts = calls.map(heard);
  const sent = [calls[0].send("from alice"), calls[1].send("from bob")];
  for (const call of calls) assert.equal((await call.answered).outcome, "accepted");
  assert.deepEqual(await Promise.all(sent), [true, true]);
  assert.deepEqual(texts, [["from bob"], ["from alice"]]);
  assert.deepEqual([calls[0].direction, calls[1].direction, calls[1].id], ["outgoing", "incoming", calls[0].id]);
  assert.deepEqual(bob.rung, []);
  alice.rung.length = 0; // on a slow machine his call was shown before he had canceled it
  assert.equal(new Set(alice.sent.flatMap(({ send }) => send?.key ?? [])).size, 1);
  await calls[1].hangUp();
  assert.equal((await calls[0].ended).by, "peer");

  const call = bob.client.call(alice.client.user);
  const ringing = await alice.next();
  assert.equal(alice.client.call(bob.client.user), ringing, "calling back accepts");
  assert.equal((await call.answered).outcome, "accepted");
  await logout(alice, bob);
});

test("each device of a team gets the early messages, and only the device that answers gets later ones", async () => {
  const [alice, bob, carol] = await Promise.all([user(), user(), user()]);
  const call = alice.client.call([bob.client.user, carol.client.user]);
  await call.send("offer");
  const tablet = await talker(node, carol.client.user); // as if a push had woken it
  const rings = await Promise.all([bob.next(), carol.next(), tablet.next()]);
  const texts = rings.map(heard);
  await until(() => texts.every(({ length }) => length === 1));
  await Promise.all(rings.map((ringing, i) => ringing.send(`from ${i}`)));
  await Promise.all([rings[2].accept(), call.answered]);
  const atAlice = heard(call);
  assert.equal(await call.send("candidate"), true);
  assert.deepEqual([texts, atAlice], [[["offer"], ["offer"], ["offer", "candidate"]], ["from 2"]]);
  assert.deepEqual([call.peer, call.id], [carol.client.user, rings[2].id]);
  for (const other of rings.slice(0, 2)) assert.equal((await other.ended).reason, "NOT_ACCEPTED");
  await logout(tablet);
  assert.deepEqual([(await call.ended).reason, call.end?.by, rings[2].end?.by], ["LOGGED_OUT", "peer", "self"]);
  await logout(alice, bob, carol);
});

test("a call survives a cut connection after each frame, on each side", async (t) => {
  /**
   * Makes a call, and cuts one side's connection at its frame number `at`. Returns whether that side had so many
   * frames.
   */
  const play = async (side: number, at: number) => {
    let frames = -Infinity;
    const cutting = (own: number): ClientOptions => ({
      observe({ type }) {
        if (own === side && (type === "sent" || type === "received") && ++frames === at) both[side]!.cut();
      },
    });
    const both = await Promise.all([user(cutting(0)), user(cutting(1))]);
    frames = 0;
    const call = both[0].client.call(both[1].client.user);
    const sent = [call.send("1")];
    const incoming = await both[1].next();
    const texts = [heard(call), heard(incoming)];
    await incoming.accept();
    sent.push(incoming.send("1"), call.send("2"), incoming.send("2"));
    assert.ok((await Promise.all(sent)).every(Boolean));
    const [own, other] = await Promise.all([call.hangUp(), incoming.ended]);
    const got = [texts, own.reason, other.reason, other.by];
    assert.deepEqual(got, [[numbers(2), numbers(2)], "HUNG_UP", "HUNG_UP", "peer"], `side ${side}, frame ${at}`);
    const cut = frames >= at;
    await logout(...both);
    return cut;
  };
  const cuts = await Promise.all([0, 1].flatMap((side) => numbers(32).map((at) => play(side, +at))));
  t.diagnostic(`${cuts.filter(Boolean).length} cuts`);
  assert.ok(cuts.filter(Boolean).length >= 30);
});

test("a device that stays away is shown as reconnecting, the call ends as lost, and nobody stays busy", async (t) => {
  const impatient = await TestNode.start("--call-grace", "1s");
  t.after(() => impatient.kill());
  const at = (name: string) => talker(impatient, name);
  const [alice, bob, carol] = await Promise.all([at("alice"), at("bob"), at("carol")]);
  const [call, incoming] = await connect(alice, bob);
  await incoming.send("a round trip");
  const states: string[] = [];
  call.on("peer", (state) => states.push(state));
  bob.block(true);
  const unheard = call.send("are you there?");
  const [other, own] = await Promise.all([call.ended, incoming.ended]);
  assert.deepEqual([other.reason, other.by, own.reason, own.by], ["LOST", "peer", "LOST", "self"]);
  assert.deepEqual([states, await unheard], [["reconnecting"], false]);
  bob.block(false);
  await assertFree(carol, alice);
  await assertFree(carol, bob);
  await logout(alice, bob, carol);
});

test("an app that uses only invitations opens no leg and does not become busy", async () => {
  const [alice, carol] = await Promise.all([user(), user()]);
  const bob = phone(node, "invitations only");
  bob.client.on("invitation", (invitation) => void invitation.accept());
  await bob.client.login();
  for (const { client } of [alice, carol])
    assert.equal((await client.call(bob.client.user).answered).outcome, "accepted");
  assert.deepEqual([bob.sent.filter(({ leg }) => leg), bob.client.calls], [[], []]);
  assert.equal((await alice.client.calls[0]!.hangUp()).reason, "HUNG_UP");
  await logout(alice, bob, carol);
});

test("messages without a call arrive in order and once, also across cut connections", async () => {
  const [alice, bob] = await Promise.all([user(), user()]);
  const texts: string[] = [];
  bob.client.on("message", (text, from) => {
    texts.push(from === alice.client.user ? text : from);
    if (text === "10") alice.cut();
  });
  const sent = await Promise.all(numbers(20).map((text) => alice.client.sendMessage(bob.client.user, text)));
  assert.deepEqual([texts, sent.every(Boolean)], [numbers(20), true]);
  assert.equal(await alice.client.sendMessage("nobody", "hello"), false);
  await logout(alice, bob);
});
