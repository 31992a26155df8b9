/**
 * Plays each story with ringfleet/testing and with a real node, and compares what the client receives.
 *
 * A node may merge views, so the sequences can differ. The test therefore compares the newest frame of each kind after
 * each step, and checks that each view of an invitation that the script has played has also come from the node.
 */

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { isDeepStrictEqual } from "node:util";
import type { Call, Client, IncomingCall, ServerFrame, Step } from "../src/index.js";
import { scriptedClient } from "../src/testing.js";
import type { Peer } from "../src/testing.js";
import { welcome } from "../src/testing/welcome.js";
import { TestNode } from "./node.js";
import { until } from "./phone.js";
import { talker } from "./talker.js";

let node: TestNode;
/** Its call grace is short. */
let hasty: TestNode;
before(async () => {
  node = await TestNode.start("--store", "calls.db");
  hasty = await TestNode.start("--call-grace", "2s");
});
after(() => Promise.all([node.kill(), hasty.kill()]));

interface World {
  readonly client: Client;
  readonly bob: Peer;
  readonly carol: Peer;
  /** Returns the id of a user in this story. */
  id(user: string): string;
  setConnected(connected: boolean): Promise<void>;
  /** Compares the frames at this point of the story. */
  check(): Promise<void>;
}

const profile = { name: "Bob", picture: "https://example.com/bob.png" };

/** These fields are random or measure time. Only their presence is compared. */
const variable = ["invitationId", "legId", "peerLegId", "device", "confirmDevice", "remainingMs"];
/** The script leaves these fields out, because they change nothing that an app sees. */
const omitted = ["serverTimeMs", "ticket", "samePaths", "talkMs"];

/** Also removes the fields with a zero value, as protobuf's JSON does. */
const normalized = (value: unknown): unknown =>
  JSON.parse(
    JSON.stringify(value, (key, field: unknown) => {
      if (!field || omitted.includes(key)) return undefined;
      return variable.includes(key) ? "…" : field;
    }),
  );

/** Records what a client receives, and what its app sees. */
function recorder() {
  const views: unknown[] = [];
  const newest: Record<string, unknown> = {};
  const calls = new Set<Call>();
  const heard: string[] = [];
  const note = ({ answer, leg, ...frame }: ServerFrame) => {
    const { local, remote } = answer ?? frame;
    const view = local ?? remote;
    if (view) views.push((newest[`view ${view.callee ?? view.caller!}`] = normalized(view)));
    if (frame.welcome) newest.tookLegs = frame.welcome.tookLegs;
    if (answer) newest.error = answer.error;
    // Both sides end the legs of a call that was not accepted, and either of them may be first.
    const notAccepted = leg?.end?.reason === "CALL_END_REASON_NOT_ACCEPTED";
    if (leg) newest.leg = notAccepted ? { settled: !!leg.settled } : normalized(leg);
    if (frame.callMessage?.seq) newest.text = normalized({ ...frame.callMessage, ack: 0 });
  };
  return {
    views,
    observe(step: Step) {
      if (step.type === "received") note(step.frame);
    },
    follow(client: Client) {
      client.on("call", () => undefined);
      client.on("turnedAway", ({ peer, peerName }) => heard.push(`turned away ${peer} ${peerName}`));
      client.on("change", () => {
        for (const call of client.calls.filter((each) => !calls.has(each))) {
          calls.add(call);
          call.on("message", (text) => heard.push(text));
        }
      });
    },
    snapshot({ client, bob }: World) {
      const seen = Array.from(calls, ({ state, peerState, peerName, outcome, end, members, joinable, canAdd }) => {
        return { state, peerState, peerName, outcome, end, members, joinable, canAdd };
      });
      return normalized({ newest, seen, heard, connection: client.connection, received: bob.messages });
    },
  };
}

/** Does with a real client what the methods of a peer say. */
async function realPeer(at: TestNode, user: string, callee: string) {
  const self = await talker(at, user, profile);
  const messages: string[] = [];
  let newest: Call | undefined;
  const follow = (call: Call) => {
    newest = call;
    call.on("message", (text) => messages.push(text));
  };
  self.client.on("call", follow);
  const withCall = async (act: (call: IncomingCall) => unknown) => {
    await until(() => !!newest && !newest.end);
    act(newest as IncomingCall);
  };
  let isInCall = false;
  const peer: Peer = {
    messages,
    call(options) {
      follow(self.client.call(callee, options));
      return Promise.resolve();
    },
    accept: (response) => withCall((call) => call.accept(response)),
    decline: (response) => withCall((call) => call.hangUp(response)),
    hangUp: (text) => withCall((call) => call.hangUp(text)),
    send: (text) => withCall((call) => call.send(text)),
    mute: (muted) => withCall((call) => call.mute(muted)),
    hold: (held) => withCall((call) => call.hold(held)),
    setBusy: (busy) => self.client.setDoNotDisturb(busy ? 600_000 : 0),
    async disconnect() {
      isInCall = self.client.calls.length > 0;
      if (isInCall) self.block(true);
      else await self.client.logout();
    },
    async reconnect() {
      if (isInCall) self.block(false);
      else await self.client.login();
    },
    timeOut: () => Promise.resolve(), // the next check waits for the node's timer
  };
  return { peer, client: self.client };
}

let stories = 0;

function story(name: string, play: (world: World) => Promise<void>, at = () => node) {
  const suffix = ++stories;
  const id = (user: string) => `${user}-${suffix}`;
  test(name, async (t) => {
    const expected: unknown[] = [];
    const played = recorder();
    const script = scriptedClient({ user: id("alice"), observe: played.observe });
    t.after(() => script.client.logout());
    const scripted: World = {
      id,
      client: script.client,
      bob: script.peer(id("bob"), profile),
      carol: script.peer(id("carol"), profile),
      setConnected: (connected) => (connected ? script.reconnect() : script.disconnect()),
      async check() {
        await script.idle();
        expected.push(played.snapshot(scripted));
      },
    };
    played.follow(script.client);
    await script.client.login();
    await play(scripted);
    await scripted.check();

    const sent = recorder();
    const alice = await talker(at(), id("alice"), { observe: sent.observe });
    const bob = await realPeer(at(), id("bob"), id("alice"));
    const carol = await realPeer(at(), id("carol"), id("alice"));
    t.after(() => Promise.all([alice, bob, carol].map(({ client }) => client.logout())));
    const real: World = {
      id,
      client: alice.client,
      bob: bob.peer,
      carol: carol.peer,
      setConnected(connected) {
        alice.block(!connected);
        return Promise.resolve();
      },
      async check() {
        const snapshot = expected.shift();
        const isSame = () => isDeepStrictEqual(sent.snapshot(real), snapshot);
        await until(isSame).catch(() => undefined); // the assertion shows the difference
        assert.deepEqual(sent.snapshot(real), snapshot);
      },
    };
    sent.follow(alice.client);
    await play(real);
    await real.check();
    const invented = played.views.filter((view) => !sent.views.some((each) => isDeepStrictEqual(each, view)));
    assert.deepEqual(invented, []);
  });
}

async function dial(w: World) {
  const call = w.client.call(w.id("bob"));
  await w.check();
  return call;
}

async function ring(w: World) {
  await w.bob.call({ content: "lunch?", channelId: "room-7", video: true });
  await w.check();
  return w.client.calls[0] as IncomingCall;
}

async function talk(w: World) {
  const call = await dial(w);
  await w.bob.accept("yes");
  await w.check();
  return call;
}

story("an outgoing call with texts, a mute and a hold, until the peer hangs up", async (w) => {
  const call = await talk(w);
  await call.send("at eight?");
  await w.bob.send("fine");
  await w.check();
  await w.bob.mute(true);
  await w.check();
  await w.bob.hold(true);
  await w.check();
  await w.bob.hangUp("bye");
});

story("an incoming call, until the client hangs up", async (w) => {
  const call = await ring(w);
  await call.accept("yes");
  await w.check();
  await call.hangUp("bye");
});

story("the peer declines", async (w) => {
  await dial(w);
  await w.bob.decline("later");
});

story("the client declines", async (w) => {
  await (await ring(w)).hangUp("later");
});

story("the peer cancels", async (w) => {
  await ring(w);
  await w.bob.hangUp();
});

story("the client cancels", async (w) => {
  await (await dial(w)).hangUp();
});

story("the peer is busy", async (w) => {
  await w.bob.setBusy(true);
  await dial(w);
});

story("the client is busy", async (w) => {
  await talk(w);
  await w.carol.call();
});

story("an offline peer comes online, and accepts", async (w) => {
  await w.bob.disconnect();
  await dial(w);
  await w.bob.reconnect();
  await w.check();
  await w.bob.accept();
});

story("the peer reconnects in a call", async (w) => {
  const call = await talk(w);
  await w.bob.disconnect();
  await w.check();
  void call.send("are you there?");
  await w.bob.reconnect();
});

story("the client reconnects in a call", async (w) => {
  await talk(w);
  await w.setConnected(false);
  await w.check();
  await w.bob.send("are you there?");
  await w.setConnected(true);
});

story("the peer does not answer", async (w) => {
  w.client.call(w.id("bob"), { expireMs: 1_000 });
  await w.bob.timeOut();
});

story("the client does not answer", async (w) => {
  await w.bob.call({ expireMs: 1_000 });
  await w.bob.timeOut();
});

story("the peer stays offline", async (w) => {
  await w.bob.disconnect();
  w.client.call(w.id("bob"), { noResponseMs: 5_000 });
  await w.bob.timeOut();
});

async function losePeer(w: World) {
  await talk(w);
  await w.bob.disconnect();
  await w.bob.timeOut();
}

story("the peer is lost", losePeer, () => hasty);

test("the script announces the limits of a node with a store", async (t) => {
  const { client, received } = await talker(node, "dave", { groups: true });
  t.after(() => client.logout());
  const announced = received[0]!.welcome!;
  assert.deepEqual({ ...announced, ...welcome }, announced);
});
