/**
 * A program for the package of commit 8a54bfb, which uses each of its entries. `make compat` compiles and runs it with
 * that package and with this one, so it must not be adapted to later changes. Its argument is the address of a node.
 */

import assert from "node:assert/strict";
import { createElement } from "react";
import { act, create } from "react-test-renderer";
import { Client, RingfleetError } from "ringfleet";
import type { ClientOptions, IncomingInvitation, InviteOptions, SocketConstructor } from "ringfleet";
import { newBusy } from "ringfleet/busy";
import type { TurnedAway } from "ringfleet/busy";
import { joinCrossing } from "ringfleet/crossing";
import { inviteGroup } from "ringfleet/group";
import type { GroupInvitation } from "ringfleet/group";
import { newMissed } from "ringfleet/missed";
import type { MissedCall } from "ringfleet/missed";
import { useRingfleet } from "ringfleet/react";
import AgoraRTM from "ringfleet/rtm";
import { WebSocket as NodeSocket } from "ws";

const url = process.argv[2]!;
const WebSocket: SocketConstructor = NodeSocket;
const clients: Client[] = [];

const logIn = async (user: string, prepare: (client: Client) => void, options: ClientOptions = {}) => {
  const client = new Client(url, { user, WebSocket, ...options });
  clients.push(client);
  prepare(client);
  await client.login();
  return client;
};

const until = async (condition: () => unknown) => {
  while (!(await condition())) await new Promise((resolve) => setTimeout(resolve, 20));
};

// ringfleet and ringfleet/react
const alice = await logIn("alice", () => undefined);
const rings: IncomingInvitation[] = [];
const bob = await logIn("bob", (client) => client.on("invitation", (call) => rings.push(call)));
assert.throws(() => alice.invite("alice"), RingfleetError);
let confirmed = false;
const options: InviteOptions = { content: "lunch?", group: "g", confirm: () => (confirmed = true) };
const call = alice.invite("bob", options);
await until(() => call.state === "ringing" && rings.length);
Object.assign(globalThis, { IS_REACT_ACT_ENVIRONMENT: true });
let rendered: readonly IncomingInvitation[] = [];
const Phone = () => {
  rendered = useRingfleet(bob).incoming;
  return null;
};
let unmount = () => {};
await act(async () => void ({ unmount } = create(createElement(Phone))));
await act(async () => unmount());
assert.equal(rendered[0], rings[0]);
await rings[0]!.accept("coming");
assert.deepEqual([await call.ended, confirmed], [{ outcome: "accepted", response: "coming" }, true]);
const late = alice.invite("bob");
await until(() => late.state === "ringing");
assert.deepEqual(await late.cancel({ late: true }), { outcome: "canceled", reason: "ANSWERED_ELSEWHERE" });

// ringfleet/busy and ringfleet/missed
const turned: TurnedAway[] = [];
const busy = newBusy({ WebSocket, turnedAway: (refused) => turned.push(refused) });
const missed = newMissed({ WebSocket: busy.WebSocket });
busy.set(600_000, "in a meeting");
await logIn("carol", () => undefined, { WebSocket: missed.WebSocket });
assert.deepEqual(await alice.invite("carol").ended, {
  outcome: "refused",
  response: "in a meeting",
  reason: "CALLEE_BUSY",
});
let list: MissedCall[] = [];
await until(async () => (list = await missed.calls()).length && turned.length);
assert.deepEqual([list[0]!.reason, turned[0]!.peer], ["CALLEE_BUSY", "alice"]);

// ringfleet/group and ringfleet/rtm
const rtm = AgoraRTM.createInstance(url, { WebSocket });
rtm.on("RemoteInvitationReceived", (invitation) => invitation.accept());
await rtm.login({ uid: "dave" });
const team: GroupInvitation = inviteGroup(alice, ["bob", "dave"]);
assert.equal((await team.ended)?.peer, "dave");

// ringfleet/crossing
const joined: string[] = [];
const join = (client: Client) => joinCrossing(client, { invitation() {}, joined: ({ peer }) => joined.push(peer) });
const [erin, fay] = [await logIn("erin", join), await logIn("fay", join)];
const ends = await Promise.all([erin.invite("fay").ended, fay.invite("erin").ended]);
assert.deepEqual([ends[0].outcome, ends[1].outcome], ["accepted", "canceled"]);
await until(() => joined.includes("erin"));

await Promise.all([rtm, ...clients].map((client) => client.logout()));
