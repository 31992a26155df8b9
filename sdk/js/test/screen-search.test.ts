/**
 * Random sessions of <ringfleet-call> and `connect`. After each step, screen/rules.ts compares the screens with the
 * tones that each page plays, and with the calls that have ended. A person may reload at any step, and clicks
 * whenever the screen has just changed by itself. SEED is the first seed, SESSIONS their number, and
 * STEPS the length of each. A failure is shortened for SHORTEN_S seconds. VERBOSE prints each step.
 */

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { after, before, test } from "node:test";
import { launchChromium } from "./browsers.js";
import { startSite } from "./element-page.js";
import { TestNode } from "./node.js";
import type { Fault, Person, Step } from "./screen/rules.js";
import { seatPage } from "./screen/seat.js";
import { startSession, withOwnScreen } from "./screen/session.js";
import type { Stage } from "./screen/session.js";

const setting = (name: string, byDefault: number) => Number(process.env[name] ?? byDefault);
/** How long a screen may be wrong. A shorter session only has to repeat a known fault, so it gets less time. */
const [patienceMs, repeatMs] = [setting("PATIENCE_S", 45) * 1_000, 6_000];

let stage: Stage;
let node: TestNode;
before(async () => {
  const timers = ["--grace", "5m", "--accept-window", "5m", "--expire", "10m", "--no-response", "5m"];
  const site = `${await startSite(new Map([["/seat", seatPage]]))}seat`;
  node = await TestNode.start("--log-level", "error", "--pair-rate", "0", ...timers);
  stage = { browser: await launchChromium({ camera: true }), site, url: node.url };
});
after(() => Promise.all([stage.browser.close(), node.kill()]));

const weights: [RegExp, number][] = [
  [/^(Accept|End and accept)$/, 10],
  [/^Connect with/, 10],
  [/^Take back/, 4],
  [/^(Decline|Resume|Mute|Silence the ring)$/, 3],
  [/^(Hang up|Transfer now)$/, 2],
  [/^(Ask first|Ring|Hold|Unmute|Cancel the call.*)$/, 1],
  [/^(Close|Dismiss)$/, 0.3],
];

/** Returns the steps that a person can take, with their weights. */
function choicesOf({ name: who, sight, deadMicrophone }: Person, people: Person[]): [Step, number][] {
  const isFree = (person: Person) => !person.sight.calls.length;
  const toOthers = (label: string, weight: number) =>
    people
      .filter(({ name }) => name !== who)
      .map((other): [Step, number] => [{ who, label, whom: other.name }, isFree(other) ? weight : weight / 5]);
  const buttons = sight.buttons.flatMap((text): [Step, number][] => {
    const weight = weights.find(([pattern]) => pattern.test(text))?.[1] ?? 0;
    // The ids differ from session to session.
    const label = people.reduce((each, { name, id }) => each.replace(id, `<${name}>`), text);
    return /^(Ring|Transfer now|Ask first)$/.test(label) ? toOthers(label, weight) : [[{ who, label }, weight]];
  });
  const idle = !sight.calls.length;
  const choices = [...buttons, ...toOthers("Call", idle ? 1 : who === withOwnScreen ? 0 : 0.5)];
  // The app with its own screen does not take its calls back after a reload.
  if (who !== withOwnScreen) choices.push([{ who, label: "reload" }, idle && !buttons.length ? 0.1 : 2]);
  if (deadMicrophone) choices.push([{ who, label: "microphone works" }, idle ? 0.2 : 5]);
  else if (idle) choices.push([{ who, label: "microphone dies" }, 0.4]);
  return choices;
}

function dice(seed: number) {
  let count = 0;
  return () => createHash("sha256").update(`${seed} ${count++}`).digest().readUInt32BE() / 2 ** 32;
}

function draw(choices: [Step, number][], fraction: number): Step {
  let rest = fraction * choices.reduce((sum, [, weight]) => sum + weight, 0);
  return choices.find(([, weight]) => (rest -= weight) < 0)![0];
}

const show = ({ who, label, whom }: Step) => `${who}: ${label}${whom ? ` (${whom})` : ""}`;

/** Takes the steps that `next` returns, up to the first fault. */
async function play(callWaiting: string[], waitMs: number, next: (people: Person[]) => Step | undefined) {
  const session = await startSession(stage, callWaiting, waitMs);
  const steps: Step[] = [];
  let faults: Fault[] = [];
  try {
    for (let step; !faults.length && (step = next(session.people));) {
      if (process.env.VERBOSE) console.log(new Date().toISOString(), show(step));
      const found = await session.take(step);
      if (found) steps.push(step);
      faults = found ?? [];
    }
    return { steps, faults, screens: session.people.map(({ name, sight }) => `${name}: ${JSON.stringify(sight)}`) };
  } finally {
    await session.close();
  }
}

type Result = Awaited<ReturnType<typeof play>>;

/** Returns the step with which a shorter session goes on. A person who is in no call dials instead of asking first. */
function adapt(step: Step | undefined, people: Person[]): Step | undefined {
  const isIdle = people.some(({ name, sight }) => name === step?.who && !sight.calls.length);
  return step?.label === "Ask first" && isIdle ? { ...step, label: "Call" } : step;
}

/** Leaves out each person, and then ever smaller runs of steps, for as long as the same fault appears. */
async function shorten(callWaiting: string[], failure: Result): Promise<Result> {
  const deadline = Date.now() + setting("SHORTEN_S", 120) * 1_000;
  const faultOf = ({ faults }: Result) => faults[0]?.text.replace(/u_\d+/g, ""); // an id has its session's number
  const failsWith = async (steps: Step[]) => {
    if (Date.now() > deadline) return false;
    const result = await play(callWaiting, repeatMs, (people) => adapt(steps.shift(), people));
    const isSame = faultOf(result) === faultOf(failure);
    if (isSame) failure = result;
    return isSame;
  };
  for (const name of new Set(failure.steps.map(({ who }) => who))) {
    const others = failure.steps.filter(({ who, whom }) => who !== name && whom !== name);
    if (!faultOf(failure)!.includes(name)) await failsWith(others);
  }
  for (let size = failure.steps.length >> 1; size > 0; size >>= 1)
    for (let at = 0; at + size < failure.steps.length;)
      if (!(await failsWith(failure.steps.filter((_, i) => i < at || i >= at + size)))) at += size;
  return failure;
}

const firstSeed = setting("SEED", 1);
for (let seed = firstSeed; seed < firstSeed + setting("SESSIONS", 1); seed++)
  test(`the screens of session ${seed} say what is heard, and no button ends a call unless it says so`, async () => {
    const random = dice(seed);
    const callWaiting = ["Ann", "Ben", "Cem"].filter(() => random() < 0.3);
    let left = setting("STEPS", 25);
    const next = (people: Person[]) => {
      const choices = people.flatMap((person) => choicesOf(person, people));
      return left-- > 0 ? draw(choices, random()) : undefined;
    };
    const result = await play(callWaiting, patienceMs, next);
    if (!result.faults.length) return;
    const { steps, faults, screens } = await shorten(callWaiting, result);
    const heading = `SEED=${seed}, ${steps.length} of ${result.steps.length} steps, call waiting: ${callWaiting.join() || "nobody"}`;
    assert.fail(
      [heading, ...steps.map(show), ...faults.map(({ rule, text }) => `${rule}: ${text}`), ...screens].join("\n"),
    );
  });

test("with call waiting, the accept of a transfer says that it ends the call in which the desk has asked", async () => {
  const script: Step[] = [
    { who: "Dee", label: "Call", whom: "Ann" },
    { who: "Ann", label: "Accept" },
    { who: "Ann", label: "Call", whom: "Ben" },
    { who: "Ben", label: "Accept" },
    { who: "Ann", label: "Connect with Ben" },
    { who: "Ben", label: "End and accept" },
  ];
  const left = [...script];
  const { steps, faults } = await play(["Ben"], patienceMs, () => left.shift());
  assert.deepEqual({ steps, faults }, { steps: script, faults: [] });
});
