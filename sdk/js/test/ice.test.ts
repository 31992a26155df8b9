/** How `connect` takes the node's STUN and TURN servers. media.test.ts tests them with real relays. */

import assert from "node:assert/strict";
import { afterEach, beforeEach, mock, test } from "node:test";
import { connect } from "../src/webrtc.js";
import { lasting, moveWallClock, stopClock, takeOver, world } from "./fake.js";
import { Connection } from "./react-native/device.js";

let pass: (ms: number) => Promise<void>;
beforeEach(() => void (pass = stopClock()));
afterEach(() => mock.reset());

const servers = [{ urls: ["turn:turn.test"], username: "1:a", credential: "c" }];

/** Connects a call whose other side has made an offer. */
async function offered(ice: boolean, configuration: RTCConfiguration = {}, { relayOnly = false, native = false } = {}) {
  const w = world({ joinable: true });
  const socket = await w.login({ ...lasting, ice });
  const call = await takeOver(w, { relayOnly });
  const connection = Object.assign(new Connection(), {
    getConfiguration: native ? undefined : () => configuration,
    setConfiguration: (next: RTCConfiguration) => void (configuration = next),
  });
  /** The configuration at each local description, with which the gathering of candidates begins. */
  const gathered: RTCConfiguration[] = [];
  const describe = connection.setLocalDescription;
  connection.setLocalDescription = () => {
    gathered.push(configuration);
    return describe();
  };
  connect(call, connection);
  await socket.say({ callMessage: { invitationId: call.id, peerLegId: 7, seq: 1, text: '{"webrtc":"offer"}' } });
  await pass(100);
  /** Answers the queries, and returns whether there was one. */
  const answer = async (fields: object = { servers, ttlMs: 60_000, relayOnly: true }) => {
    const queries = socket.take().flatMap(({ queryIce }) => queryIce ?? []);
    for (const query of queries) await socket.say({ ice: { ...query, ...fields } });
    await pass(100);
    return queries.length > 0;
  };
  return { call, connection, answer, gathered };
}

test("no description is made before the node has said whether direct paths are allowed", async () => {
  const { connection, answer, gathered } = await offered(true, { bundlePolicy: "max-bundle" });
  await answer({ error: "INVITATION_API_CALL_ERROR_INVALID_ARGUMENT" });
  await pass(1_000);
  assert.equal(connection.localDescription, undefined);
  await answer();
  const wanted = { bundlePolicy: "max-bundle", iceServers: servers, iceTransportPolicy: "relay" };
  assert.deepEqual(gathered, [wanted]);
});

const own = { iceServers: [{ urls: ["turn:app.test"] }] };
const relay = { iceTransportPolicy: "relay" };
for (const [name, ice, configuration, native, wanted] of [
  ["the node's servers", true, {}, false, { iceServers: servers, ...relay }],
  ["no servers", false, {}, false, { iceServers: [], ...relay }],
  ["the app's own servers", true, own, false, { ...own, ...relay }],
  ["react-native-webrtc, which cannot keep the app's servers", true, own, true, { iceServers: servers, ...relay }],
] as const)
  test(`a call that must use the relay gathers only relayed candidates with ${name}`, async () => {
    const { answer, gathered } = await offered(ice, configuration, { relayOnly: true, native });
    await answer({ servers, ttlMs: 60_000 });
    assert.deepEqual(gathered, [wanted]);
  });

test("a credential is kept for half of its lifetime, including sleep", async () => {
  const { call, answer } = await offered(true);
  await answer();
  for (const asks of [false, true]) {
    moveWallClock(20_000);
    void call.iceConfiguration();
    assert.equal(await answer(), asks);
  }
});

/** Connects a call whose node has answered without the servers of its TURN hook. */
async function withoutRelay() {
  const { connection, answer } = await offered(true);
  const restarts = mock.method(connection, "restartIce").mock;
  await answer({ ttlMs: 1_000 });
  connection.localDescription = { sdp: "a=ice-ufrag:first" };
  return { connection, answer, restarts };
}

test("a side without a path asks again, and restarts ICE as soon as it has a relay", async () => {
  const { answer, restarts } = await withoutRelay();
  await pass(500);
  assert.deepEqual([await answer({ ttlMs: 1_000 }), restarts.callCount()], [true, 0]);
  await pass(750);
  assert.deepEqual([await answer(), restarts.callCount()], [true, 1]);
});

test("a side with a path, or with all servers, does not ask again", async () => {
  const [direct, complete] = [await withoutRelay(), await offered(true)];
  Object.assign(direct.connection, { iceConnectionState: "connected" });
  await complete.answer();
  await pass(5_000);
  assert.deepEqual([await direct.answer(), await complete.answer()], [false, false]);
});

test("nothing is asked if the node has no servers, or if the app has its own", async () => {
  for (const { connection, answer } of [await offered(false), await offered(true, { iceServers: servers })])
    assert.deepEqual([await answer(), !!connection.localDescription], [false, true]);
});
