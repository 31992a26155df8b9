/**
 * Replays every step of the Go device machines, from every state that they can reach (internal/verify/vectors writes
 * them), and shows that the client can take no other steps.
 */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import type { Report, Request, View } from "../src/wire/frames.js";
import * as machine from "../src/invitations/machine.js";
import type { Machine, Output } from "../src/invitations/machine.js";
import { explore } from "./explore.js";
import type { Taken } from "./explore.js";
import { endName } from "../src/wire/endings.js";

interface Input {
  do: string;
  error?: string;
  view?: View;
}

interface Expected {
  event?: string;
  request?: string;
  error?: string;
  word?: Report;
}

interface Side {
  inputs: Input[];
  outputs: Expected[];
  states: {
    state: string;
    code?: string;
    reason?: string;
    response?: string;
    settled?: boolean;
    word?: Report;
    report?: Report;
    resumed?: Request["resumed"];
    steps: [next: number, output: number][];
  }[];
}

const file = new URL("../../../conformance/machines.json", import.meta.url);
const vectors = JSON.parse(readFileSync(file, "utf8")) as {
  local: Side;
  remote: Side;
  ends: Record<string, string>;
};

/** The update with which the client ends an unsent invitation when its user cancels or logs out. */
const withdrawn = machine.readView(
  { state: "LOCAL_INVITATION_STATE_CANCELED", reason: "REASON_CALLER_CANCELED", settled: true },
  true,
);

function step(m: Machine, input: Input): Output {
  switch (input.do) {
    case "send":
      return machine.send(m);
    case "cancel":
      return machine.cancel(m);
    case "accept":
    case "refuse":
      return machine.reply(m, input.do === "accept");
    case "forget":
      return machine.forget(m);
    case "notLoggedIn":
      return !m.state ? machine.fail(m, "NOT_LOGGED_IN", "") : {};
    case "withdraw":
      return m.id ? {} : machine.update(m, withdrawn);
    case "rejected":
      return machine.rejected(m, input.error ?? "");
    case "update":
      return machine.update(m, machine.readView(input.view ?? {}, m.caller));
    default:
      throw new Error(`the vectors have an input that this test does not know: ${input.do}`);
  }
}

/** The event of each state. */
const events = {
  true: ["", "", "ReceivedByPeer", "Accepted", "Refused", "Canceled", "Failure"],
  false: ["", "Received", "", "Refused", "Accepted", "Canceled", "Failure"],
};

/** A copy without undefined fields, as in JSON. */
const plain = (value: unknown): unknown => (value === undefined ? undefined : JSON.parse(JSON.stringify(value)));

/** Takes all steps of a side, and returns the machines by the numbers of their states. */
function replay(side: Side, caller: boolean): Machine[] {
  const names = caller ? machine.localStates : machine.remoteStates;
  const machines: (Machine | undefined)[] = [machine.newMachine(caller)];
  side.states.forEach((expected, number) => {
    const from = machines[number];
    assert.ok(from, `state ${number} is reached by an earlier step`);
    const about = `${caller ? "caller" : "callee"}, state ${number}`;
    assert.deepEqual(
      {
        state: names[from.state],
        code: from.code,
        reason: from.reason,
        response: from.response,
        settled: from.settled,
        word: plain(machine.reportOf(from)),
        report: plain(machine.fullReportOf(from, 5000, "yes")),
      },
      {
        state: expected.state,
        code: expected.code ?? "",
        reason: expected.reason ?? "",
        response: expected.response ?? "",
        settled: expected.settled ?? false,
        word: expected.word,
        report: expected.report,
      },
      about,
    );
    if (caller && expected.resumed) assert.deepEqual(plain(machine.resumedOf(from, 5000)), expected.resumed, about);
    assert.equal(expected.steps.length, side.inputs.length, about);
    expected.steps.forEach(([next, output], i) => {
      const input = side.inputs[i]!;
      const name = `${about} (${expected.state}), input ${JSON.stringify(input)}`;
      const to = { ...from };
      const out = step(to, input);
      const said = {
        event: out.event ? events[`${caller}`][to.state] : undefined,
        request: out.request,
        error: out.error,
        word: out.report,
      };
      assert.deepEqual(plain(said), side.outputs[output], name);
      // Equal states in Go are equal here, in every field.
      const known = (machines[next] ??= to);
      assert.deepEqual(to, known, `${name}: the new state`);
    });
  });
  return machines as Machine[];
}

/**
 * A key for a machine's state. It leaves out two values that a machine only copies: the code of a Send that the client
 * itself has failed, and the callee's own response.
 */
const keyOf = (m: Machine) => {
  const { caller, id, state, reason, settled, sending, ending, confirmed, answer } = m;
  const [code, response] = [state === machine.State.Failed && !reason ? "" : m.code, caller ? m.response : ""];
  return JSON.stringify([id, state, code, reason, response, settled, sending, ending, confirmed, answer]);
};

/** The input of a step that the client has taken, as the vectors name it. */
const inputOf = ({ name, before, args }: Taken): string => {
  const [first] = args;
  if (name === "reply") return first ? "accept" : "refuse";
  if (name === "fail") return "notLoggedIn";
  if (name === "rejected") return `rejected ${first as string}`;
  if (name !== "update") return name;
  return !before.id && JSON.stringify(first) === JSON.stringify(withdrawn) ? "withdraw" : JSON.stringify(first);
};

for (const [name, side, caller] of [
  ["caller", vectors.local, true],
  ["callee", vectors.remote, false],
] as const)
  test(`a ${name}'s machine does what that in Go does, in every step that the client can take`, async (t) => {
    const machines = replay(side, caller);
    const states = new Set(machines.map(keyOf));
    const inputs = new Set(
      side.inputs.map(({ do: method, error, view }) =>
        view ? JSON.stringify(machine.readView(view, caller)) : error ? `rejected ${error}` : method,
      ),
    );
    const taken = new Map<string, boolean>();
    for (const step of await explore(
      caller,
      side.inputs.flatMap(({ view }) => view ?? []),
    )) {
      const [state, input] = [keyOf(step.before), inputOf(step)];
      taken.set(`${input} in ${state}`, states.has(state) && inputs.has(input));
    }
    const missing = Array.from(taken.keys()).filter((step) => !taken.get(step));
    const all = machines.length * inputs.size;
    t.diagnostic(
      `replayed ${taken.size - missing.length} of ${taken.size} steps that the client can take, ${all} in all`,
    );
    assert.deepEqual(missing, [], "add them to internal/verify/vectors");
    assert.ok(taken.size > 200);
  });

test("the ends of connections have their names", () => {
  for (const [code, name] of Object.entries(vectors.ends)) assert.equal(endName(Number(code)), name);
  assert.equal(endName(4999), "4999");
});
