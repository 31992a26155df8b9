/**
 * Random users with two devices each, on the real SDK and a real node with production settings. A seed fixes the random
 * numbers of a world, but not the timing. SEED is the first seed, WORLDS their number, and VERBOSE adds the frames to
 * the story of a failure.
 */

import assert from "node:assert/strict";
import { createHash, randomBytes } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { RingfleetError } from "../src/index.js";
import type { Client, IncomingCall } from "../src/index.js";
import { freePort, TestNode } from "./node.js";
import { until } from "./phone.js";
import { Device } from "./random/device.js";
import { startPushService } from "./random/push-service.js";
import type { PushService } from "./random/push-service.js";
import { Story } from "./random/story.js";
import type { CallLog } from "./random/story.js";
import { tokenFlags } from "./tokens.js";

const firstSeed = Number(process.env.SEED ?? 1);
const worlds = Number(process.env.WORLDS ?? 10);
const steps = 200;

function dice(seed: number) {
  let count = 0;
  const below = (n: number) => createHash("sha256").update(`${seed} ${count++}`).digest().readUInt32BE() % n;
  return { below, pick: <T>(list: readonly T[]) => list[below(list.length || 1)] };
}

/** A later step may interrupt a request. */
const inBackground = (request: Promise<unknown>) =>
  void request.catch((error: unknown) => assert.ok(error instanceof RingfleetError, String(error)));

/** Takes one random step. A push that no step picks is lost, and a push that two steps pick is repeated. */
function step({ below, pick }: ReturnType<typeof dice>, devices: Device[], users: string[]) {
  const others = (d: Device) => users.filter((user) => user !== d.options.user);
  const ringing = (d: Device) =>
    d.calls.filter((c): c is IncomingCall => c.direction === "incoming" && c.state === "ringing");
  const rings = (d: Device) => d.inbox.filter(({ kind }) => kind === "ring");
  const signedIn = (d: Device) => /^(connected|reconnecting)$/.test(d.client?.connection ?? "");
  const team = (d: Device) => others(d).slice(below(2));
  const actions: [name: string, weight: number, can: (d: Device) => unknown, act: (d: Device) => unknown][] = [
    ["opens the app", 4, () => true, (d) => inBackground(d.open())],
    ["dials", 7, signedIn, (d) => d.dial([pick(others(d))!], !below(2))],
    ["dials a team", 2, signedIn, (d) => d.dial(team(d), !below(2))],
    ["starts a conference", 1, signedIn, (d) => d.client!.inviteGroup(team(d), { open: true, content: "conference" })],
    ["accepts", 5, (d) => ringing(d).length, (d) => d.accept(pick(ringing(d))!)],
    ["hangs up", 8, (d) => d.calls.length, (d) => d.hangUp(pick(d.calls)!)],
    ["gets the last push", 6, (d) => rings(d).length, (d) => d.receive(rings(d).at(-1)!)],
    ["gets an old push", 2, (d) => rings(d).length, (d) => d.receive(pick(rings(d))!)],
    ["goes to the background", 1, signedIn, (d) => d.client!.suspend()],
    ["loses its connection", 1, signedIn, (d) => d.cut()],
    ["crashes", 2, (d) => d.client, (d) => d.crash()],
    ["signs out", 1, signedIn, (d) => inBackground(d.signOut())],
  ];
  const [name, , can, act] = pick(actions.flatMap((action) => Array.from({ length: action[1] }, () => action)))!;
  const device = pick(devices.filter(can));
  device?.note(name);
  if (device) act(device);
}

async function readLog(client: Client): Promise<CallLog> {
  const recent = [];
  let next: string | undefined;
  do {
    const page = await client.recentCalls(next);
    recent.push(...page.calls);
    next = page.next;
  } while (next);
  return { recent, missed: await client.missedCalls() };
}

async function play(seed: number, policy: string, { url }: TestNode, { subscribe }: PushService): Promise<Story> {
  const random = dice(seed);
  const story = new Story();
  const users = ["ann", "bob", "cem", "dee"].map((name) => `${name}-${seed}`);
  const pairs = users.map((user) => {
    const options = { url, user, subscribe, callWaiting: !random.below(5), keepsId: !random.below(2) };
    const [phone, desk] = [
      new Device({ ...options, label: "phone" }, story),
      new Device({ ...options, label: "desk" }, story),
    ];
    if (policy === "single") [phone.sibling, desk.sibling] = [desk, phone];
    phone.note(JSON.stringify(options));
    return [phone, desk] as const;
  });
  const devices = pairs.flat();
  try {
    for (const device of devices) await device.open();
    for (let i = 0; i < steps; i++) {
      step(random, devices, users);
      if (random.below(4)) await sleep(random.below(80));
    }
    await until(() => {
      for (const device of devices) for (const call of device.calls) if (call.state === "active") device.hangUp(call);
      return devices.every(({ calls, client }) => !calls.length && !client?.invitations.length);
    }, "all calls end");
    for (const device of devices) device.crash();
    for (const [phone] of pairs) await phone.open();

    // The calls of crashed apps end only after their grace, and may be stored only after the linger.
    let differences: string[] = [];
    await until(async () => {
      await sleep(500);
      const logs = new Map<string, CallLog>();
      for (const [{ client }] of pairs) logs.set(client!.user, await readLog(client!));
      differences = story.compare(logs);
      return !differences.length;
    }, "the call logs say what happened").finally(() => differences.forEach((text) => story.faults.add(text)));
  } catch (error) {
    story.faults.add(String(error));
  }
  for (const device of devices) device.crash();
  return story;
}

async function startNode(folder: string, policy: string, { appsFile }: PushService) {
  const port = await freePort();
  writeFileSync(join(folder, "links"), randomBytes(32).toString("base64"));
  const flags = {
    "device-policy": policy,
    "token-profiles": true,
    "push-apps-file": appsFile,
    store: join(folder, "ringfleet.db"),
    "history-retention": "24h",
    "links-url": `http://127.0.0.1:${port}`,
    "links-key-file": join(folder, "links"),
    "login-rate-per-user": 0,
    "pair-rate": 0,
    linger: "15s",
    "presence-rate": 100,
    ...Object.fromEntries(
      ["no-response", "expire", "accept-window", "grace", "call-grace"].map((name) => [name, "5s"]),
    ),
  };
  return TestNode.startAt(port, ...tokenFlags(), ...Object.entries(flags).map(([name, value]) => `--${name}=${value}`));
}

for (const policy of ["single", "multi"])
  describe(`random users under the policy ${policy}`, { concurrency: 10 }, () => {
    const folder = mkdtempSync(join(tmpdir(), "ringfleet-random-"));
    const outcomes = new Set<string | undefined>();
    let service: PushService;
    let node: TestNode;
    before(async () => {
      service = await startPushService(folder);
      node = await startNode(folder, policy, service);
    });
    after(async () => {
      await node.kill();
      service.close();
      rmSync(folder, { recursive: true });
      for (const outcome of ["accepted", "refused", "canceled"])
        assert.ok(outcomes.has(outcome), `no call was ${outcome}`);
    });
    for (let seed = firstSeed; seed < firstSeed + worlds; seed++)
      test(`seed ${seed}`, async () => {
        const { faults, lines, invitations } = await play(seed, policy, node, service);
        invitations.forEach(({ outcome }) => outcomes.add(outcome?.outcome));
        if (!faults.size) return;
        const file = join(tmpdir(), `ringfleet-story-${policy}-${seed}.txt`);
        writeFileSync(file, lines.join("\n"));
        assert.fail([...faults, `The story is in ${file}.`].join("\n"));
      });
  });
