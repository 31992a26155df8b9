/**
 * Many tabs call each other through a real node while their connections are cut. The outcome of every call is checked
 * on both sides.
 *
 * TABS, CALLS and SEED change the run. A seed repeats who calls whom, the users' answers and which connections are cut,
 * but not the timing.
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import { WebSocket } from "ws";
import { Client } from "../src/index.js";
import type { IncomingInvitation, Invitation, Outcome, Step } from "../src/index.js";
import { TestNode } from "./node.js";

const setting = (name: string, standard: number) => Number(process.env[name] ?? standard);
const tabs = setting("TABS", 500);
const calls = setting("CALLS", 10_000);
const seed = setting("SEED", 1);

/** Every fifth user has two tabs. */
const users = Math.ceil(tabs / 1.2);

const second = 1000;
/** How long a tab is without a network at most. */
const longestAway = 3 * second;
/** The longest time until a call ends: the sum of its time limits, and a margin for a busy machine. */
const patience = 180 * second;

/** Returns random numbers from 0 to 1, the same ones for the same call and tab (mulberry32). */
const newRandom = (call: number, tab = -1) => {
  let state = Math.imul(seed, 0x9e3779b1) ^ Math.imul(call + 1, 0x85ebca6b) ^ Math.imul(tab + 1, 0xc2b2ae35);
  return () => {
    state = (state + 0x6d2b79f5) | 0;
    let t = Math.imul(state ^ (state >>> 15), state | 1);
    t ^= t + Math.imul(t ^ (t >>> 7), t | 61);
    return ((t ^ (t >>> 14)) >>> 0) / 2 ** 32;
  };
};

const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

/** One call as one tab saw it. */
interface Side {
  readonly tab: number;
  readonly invitation: Invitation;
  readonly states: Invitation["state"][];
  readonly endings: Outcome[];
}

interface CallRecord {
  readonly startedAt: number;
  /** The caller's side first, then those tabs that rang. */
  readonly sides: Side[];
}

/** The calls by their numbers, which are their content, too. */
const records: CallRecord[] = [];
let cuts = 0;

class Tab {
  readonly user: string;
  readonly client: Client;
  /** The frames of the tab, to be printed if a call fails. */
  readonly steps: [at: number, step: Step][] = [];
  private socket: WebSocket | undefined;
  private online = true;

  constructor(
    readonly number: number,
    url: string,
  ) {
    this.user = `user${number % users}`;
    const opened = (socket: WebSocket) => {
      this.socket = socket;
      if (!this.online) socket.terminate();
    };
    this.client = new Client(url, {
      user: this.user,
      WebSocket: class extends WebSocket {
        constructor(address: string, protocol: string) {
          super(address, protocol);
          opened(this);
        }
      },
      observe: (step) => {
        if (step.type === "invitation") this.record(step.invitation, step.state);
        else this.steps.push([performance.now(), step]);
      },
    });
    this.client.on("invitation", (call) => void this.answer(call));
  }

  private record(invitation: Invitation, state: Invitation["state"]): void {
    const { sides } = records[Number(invitation.content)]!;
    let side = sides.find((s) => s.invitation === invitation);
    if (!side) sides.push((side = { tab: this.number, invitation, states: [], endings: [] }));
    side.states.push(state);
    if (invitation.outcome) side.endings.push(invitation.outcome);
  }

  private async answer(call: IncomingInvitation): Promise<void> {
    const random = newRandom(Number(call.content), this.number);
    const choice = random();
    await sleep(random() * 300);
    if (choice < 0.5) void call.accept(`from ${this.number}`);
    else if (choice < 0.8) void call.refuse(`from ${this.number}`);
    // otherwise the user does not answer
  }

  /** Makes a call and waits until it has ended here. In every third call a connection is cut. */
  async call(n: number, all: readonly Tab[]): Promise<void> {
    const random = newRandom(n);
    let other: Tab;
    do other = all[Math.floor(random() * tabs)]!;
    while (other.user === this.user);
    const expireMs = second + Math.floor(random() * 4 * second);
    if (random() < 1 / 3) {
      const [tab, after, stays, away] = [
        random() < 0.5 ? this : other,
        random() * 300,
        random() < 0.3,
        random() * longestAway,
      ];
      setTimeout(() => void tab.cut(stays ? away : 0), after);
    }
    records[n] = { startedAt: performance.now(), sides: [] };
    const call = this.client.invite(other.user, { content: `${n}`, expireMs });
    if (random() < 0.2) setTimeout(() => void call.cancel(), random() * 300);
    await Promise.race([call.ended, new Promise((resolve) => setTimeout(resolve, patience).unref())]);
  }

  /** Cuts the connection, and refuses new ones for a time in ms. */
  private async cut(away: number): Promise<void> {
    cuts++;
    this.online = false;
    this.socket?.terminate();
    if (away) await sleep(away);
    this.online = true;
  }
}

/** Returns what is wrong with a call. */
const judge = ({ sides }: CallRecord): string[] => {
  const wrong: string[] = [];
  const [caller, ...callees] = sides;
  const end = caller?.endings[0];
  if (sides.some((s) => s.endings.length !== 1)) wrong.push("not one ending on each side");
  if (new Set(sides.map((s) => s.tab)).size < sides.length) wrong.push("shown twice");
  if (caller?.states.includes("ringing") && !callees.length) wrong.push("it rang nowhere");
  // The callee's other tabs are canceled once one has answered, whatever the outcome.
  const told = callees.flatMap((s) => s.endings).filter((e) => !("reason" in e && e.reason?.endsWith("_ELSEWHERE")));
  const answered = end?.outcome === "accepted" || end?.outcome === "refused";
  if (told.some((e) => e.outcome !== end?.outcome) || (answered && told.length !== 1)) wrong.push("another outcome");
  else if (answered && end.response !== (told[0] as typeof end).response) wrong.push("another response");
  return wrong;
};

/** Prints what the tabs of a call have sent and received about it. */
const explain = ({ startedAt, sides }: CallRecord, all: readonly Tab[]) => {
  const id = sides.map((s) => s.invitation.id).find(Boolean) ?? "?";
  for (const { tab } of sides) {
    for (const [at, step] of all[tab]!.steps) {
      const text = step.type === "connection" ? step.state : JSON.stringify("frame" in step && step.frame);
      const about = text.includes(id) || !text.includes("nvitationId");
      if (about && at >= startedAt)
        console.log(`${tab} +${((at - startedAt) / second).toFixed(3)} s ${step.type} ${text.slice(0, 2000)}`);
    }
  }
};

const nameOf = (end?: Outcome) =>
  end ? [end.outcome, "code" in end && end.code, "reason" in end && end.reason].filter(Boolean).join(" ") : "no ending";

test(`${tabs} tabs, ${calls} calls, seed ${seed}`, async (t) => {
  const limits = ["login-rate-per-user", "login-rate-per-address", "pair-rate"].flatMap((name) => [`--${name}`, "0"]);
  const node = await TestNode.start("--grace", "5m", ...limits);
  t.after(() => node.kill());
  const all = Array.from({ length: tabs }, (_, i) => new Tab(i, node.url));
  for (const tab of all) await tab.client.login();

  const started = performance.now();
  await Promise.all(
    all.map(async (tab) => {
      for (let n = tab.number; n < calls; n += tabs) {
        await tab.call(n, all);
      }
    }),
  );
  const seconds = (performance.now() - started) / second;
  const giveUpAt = performance.now() + patience;
  while (all.some((tab) => tab.client.invitations.length > 0) && performance.now() < giveUpAt) await sleep(100);

  const sides = records.reduce((sum, r) => sum + r.sides.length, 0);
  t.diagnostic(`${records.length} calls in ${seconds.toFixed(0)} s, ${sides} sides, ${cuts} cuts`);
  const outcomes = new Map<string, number>();
  for (const { sides } of records) {
    const name = nameOf(sides[0]?.endings[0]);
    outcomes.set(name, (outcomes.get(name) ?? 0) + 1);
  }
  for (const [name, count] of Array.from(outcomes).sort((a, b) => b[1] - a[1])) t.diagnostic(`${count} ${name}`);
  const violations = records.flatMap((record, n) =>
    judge(record).map(
      (what) =>
        `call ${n}: ${what}: ${JSON.stringify(record.sides, ["tab", "states", "endings", "outcome", "response", "reason", "code"])}`,
    ),
  );
  t.diagnostic(`${violations.length} violations`);
  for (const record of records.filter((r) => judge(r).length > 0).slice(0, 5)) explain(record, all);
  await Promise.all(all.map((tab) => tab.client.logout())); // otherwise a failing test would not end
  assert.equal(violations.length, 0, violations.join("\n"));
  assert.equal(records.length, calls);
});
