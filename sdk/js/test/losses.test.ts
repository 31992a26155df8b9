/** Calls through a real node while connections are cut and the node is killed, and with several devices and tokens. */

import assert from "node:assert/strict";
import { after, test } from "node:test";
import type { IncomingInvitation, Outcome } from "../src/index.js";
import { TestNode } from "./node.js";
import { logout, phone, until } from "./phone.js";
import type { Phone } from "./phone.js";
import { signToken, tokenFlags } from "./tokens.js";

const nodes: TestNode[] = [];
after(() => Promise.all(nodes.map((node) => node.kill())));

async function start(...flags: string[]): Promise<TestNode> {
  const node = await TestNode.start("--login-rate-per-user", "0", ...flags);
  nodes.push(node);
  return node;
}

const kinds = (outcomes: Outcome[]) => outcomes.map((end) => end.outcome);

const agree = (a: Phone, b: Phone, expected: Outcome["outcome"]) => {
  assert.deepEqual([kinds(a.endings), kinds(b.endings)], [[expected], [expected]]);
};

/** The ways in which a call can go, each with its outcome. */
const stories = {
  accepted: (_call, incoming) => void incoming.accept("yes"),
  refused: (_call, incoming) => void incoming.refuse("no"),
  canceled: (call) => void call.cancel(),
} satisfies Partial<Record<Outcome["outcome"], (call: { cancel(): unknown }, incoming: IncomingInvitation) => void>>;

test("a connection is cut after each frame, on each side", async (t) => {
  const node = await start();
  let cuts = 0;
  /**
   * Plays one of the stories, and cuts one side's connection at its frame number `at`. Returns whether there was such a
   * frame.
   */
  const play = async (expected: keyof typeof stories, side: "alice" | "bob", at: number) => {
    let frames = 0;
    let armed = false;
    const cutting = (name: string) => ({
      user: `${name}-${expected}-${side}-${at}`,
      observe: (step: { type: string }) => {
        if (armed && name === side && (step.type === "sent" || step.type === "received") && ++frames === at)
          phones[name === "alice" ? 0 : 1]!.cut();
      },
    });
    const phones = ["alice", "bob"].map((name) => phone(node, cutting(name).user, cutting(name)));
    const [alice, bob] = phones as [Phone, Phone];
    const shown = new Promise<IncomingInvitation>((resolve) => bob.client.on("invitation", resolve));
    await Promise.all([alice.client.login(), bob.client.login()]);
    armed = true;
    const call = alice.client.invite(cutting("bob").user);
    stories[expected](call, await shown);
    await until(() => alice.endings.length + bob.endings.length >= 2, `${expected}, ${side} cut at frame ${at}`);
    agree(alice, bob, expected);
    const cut = frames >= at;
    await logout(alice, bob);
    agree(alice, bob, expected);
    return cut;
  };
  const sweep = async (expected: keyof typeof stories, side: "alice" | "bob") => {
    for (let at = 1; await play(expected, side, at); at++) cuts++;
  };
  await Promise.all(
    (["accepted", "refused", "canceled"] as const).flatMap((expected) => [
      sweep(expected, "alice"),
      sweep(expected, "bob"),
    ]),
  );
  t.diagnostic(`${cuts} cuts`);
  assert.ok(cuts >= 20, `${cuts} cuts`);
});

test("the node is killed and started again while it rings", async () => {
  const node = await start();
  const rings = async (name: string, expireMs?: number) => {
    const [alice, bob] = [phone(node, `alice-${name}`), phone(node, `bob-${name}`)];
    const shown = new Promise<IncomingInvitation>((resolve) => bob.client.on("invitation", resolve));
    await Promise.all([alice.client.login(), bob.client.login()]);
    const call = alice.client.invite(`bob-${name}`, { content: "lunch?", ...(expireMs ? { expireMs } : {}) });
    const incoming = await shown;
    await until(() => call.state === "ringing");
    return { alice, bob, call, incoming };
  };
  const calls = await Promise.all([rings("accepted"), rings("refused"), rings("canceled"), rings("failed", 20_000)]);
  const [accepted, refused, canceled, failed] = calls;
  const sentAt = Date.now();
  await node.kill();
  await until(() => calls.every(({ alice, bob }) => [alice, bob].every((p) => p.client.connection === "reconnecting")));
  await node.restart();
  await until(() => calls.every(({ alice, bob }) => [alice, bob].every((p) => p.client.connection === "connected")));
  stories.accepted(accepted.call, accepted.incoming);
  stories.refused(refused.call, refused.incoming);
  stories.canceled(canceled.call);
  for (const { alice, bob } of calls) await until(() => alice.endings.length > 0 && bob.endings.length > 0);
  agree(accepted.alice, accepted.bob, "accepted");
  agree(refused.alice, refused.bob, "refused");
  agree(canceled.alice, canceled.bob, "canceled");
  agree(failed.alice, failed.bob, "failed");
  assert.ok(Date.now() - sentAt >= 15_000, "it rang for its time");
  await logout(...calls.flatMap(({ alice, bob }) => [alice, bob]));
});

test("several devices: all ring, one answers", async () => {
  const node = await start();
  const [alice, phone1, phone2] = [phone(node, "alice"), phone(node, "bob"), phone(node, "bob")];
  const shown = [phone1, phone2].map((p) => {
    const all: IncomingInvitation[] = [];
    p.client.on("invitation", (call) => all.push(call));
    return all;
  });
  await Promise.all([alice, phone1, phone2].map((p) => p.client.login()));
  for (const [i, [answer, reason]] of (
    [
      ["accept", "ANSWERED_ELSEWHERE"],
      ["refuse", "REJECTED_ELSEWHERE"],
    ] as const
  ).entries()) {
    const call = alice.client.invite("bob");
    await until(() => shown.every((all) => all.length === i + 1));
    const end = await shown[0]![i]![answer]("by phone 1");
    assert.deepEqual(await call.ended, end);
    assert.deepEqual(await shown[1]![i]!.ended, { outcome: "canceled", reason });
  }
  await logout(alice, phone1, phone2);
});

test("one device: the newer login wins, and ends what the older has sent", async () => {
  const node = await start("--device-policy", "single");
  const [older, bob] = [phone(node, "alice"), phone(node, "bob")];
  bob.client.on("invitation", () => undefined);
  await Promise.all([older.client.login(), bob.client.login()]);
  const call = older.client.invite("bob");
  await until(() => call.state === "ringing");
  const errors: (string | undefined)[] = [];
  older.client.on("connection", (_state, error) => errors.push(error?.code));
  const newer = phone(node, "alice");
  await newer.client.login();
  assert.deepEqual(await call.ended, { outcome: "canceled", reason: "CALLER_LOGGED_OUT" });
  await until(() => older.client.connection === "disconnected");
  assert.deepEqual(errors, ["REMOTE_LOGIN"]);
  await until(() => bob.endings.length === 1);
  agree(older, bob, "canceled");
  await logout(newer, bob);
});

test("a token is renewed on the connection; a wrong one is refused with the reason", async () => {
  const node = await start(...tokenFlags());
  let tokens = 0;
  const alice = phone(node, "", { token: () => (tokens++, Promise.resolve(signToken("alice", 10))) });
  await alice.client.login();
  assert.equal(alice.client.user, "alice");
  await until(() => tokens >= 3);
  assert.equal(alice.sent.filter((frame) => frame.login).length, 1);
  assert.ok(!JSON.stringify(alice.sent).includes("eyJ"), "an observer sees no token");
  await logout(alice);

  const mallory = phone(node, "", { token: signToken("alice", 10, "another secret, which the node does not know") });
  await assert.rejects(mallory.client.login(), { name: "RingfleetError", code: "UNAUTHORIZED" });
});
