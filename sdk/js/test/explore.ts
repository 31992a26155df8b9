/**
 * Finds every step that a client can take with the machine of an invitation: every order of calls by the application,
 * frames from the node, and timeouts. The client is compiled with a machine that records its steps.
 */

import { fileURLToPath } from "node:url";
import { build } from "esbuild";
import type { InvitationRecord, InvitationTable, Host } from "../src/invitations/table.js";
import type { Answer, ClientFrame, RequestKind, View } from "../src/wire/frames.js";
import type { Machine } from "../src/invitations/machine.js";

/** A step: a function of src/invitations/machine.ts, the machine before it, and its other arguments. */
export interface Taken {
  readonly name: "send" | "cancel" | "reply" | "forget" | "fail" | "rejected" | "update";
  readonly before: Machine;
  readonly args: readonly unknown[];
}

const recorder = `
  import * as real from "./machine.js";
  export * from "./machine.js";
  export const taken = [];
  const recorded = (name) => (m, ...args) => {
    const { caller, id, state, code, reason, response, settled, sending, ending, confirmed, answer } = m;
    const before = { caller, id, state, code, reason, response, settled, sending, ending, confirmed, answer };
    taken.push({ name, before, args });
    return real[name](m, ...args);
  };
  export const [send, cancel, reply, forget, fail, rejected, update] =
    "send cancel reply forget fail rejected update".split(" ").map(recorded);
`;

const compile = async () => {
  const resolveDir = fileURLToPath(new URL("../../src/invitations", import.meta.url));
  const { outputFiles } = await build({
    stdin: {
      contents: 'export { newInvitationTable } from "./table.js"; export { taken } from "./machine.js";',
      resolveDir,
      loader: "ts",
    },
    bundle: true,
    write: false,
    format: "esm",
    plugins: [
      {
        name: "recorder",
        setup({ onResolve, onLoad }) {
          onResolve({ filter: /^\.\/machine\.js$/ }, ({ namespace }) =>
            namespace === "recorder" ? undefined : { path: "machine", namespace: "recorder" },
          );
          onLoad({ filter: /./, namespace: "recorder" }, () => ({ contents: recorder, resolveDir, loader: "ts" }));
        },
      },
    ],
  });
  return (await import(`data:text/javascript,${encodeURIComponent(outputFiles[0]!.text)}`)) as {
    newInvitationTable: (host: Host) => InvitationTable;
    taken: Taken[];
  };
};

/** One client with one invitation. */
class World {
  time = 1;
  call: InvitationRecord | undefined;
  /** The unanswered requests, by kind. */
  readonly open = new Map<string, string>();
  readonly invitations: InvitationTable;

  constructor(newInvitationTable: (host: Host) => InvitationTable) {
    this.invitations = newInvitationTable({
      now: () => this.time,
      wakeAt: (time) => time,
      checkSleep: () => undefined,
      due: (time) => time > 0 && time <= this.time,
      listening: () => true,
      lacksGroups: () => true,
      changed: (call) => (this.call = call),
      send: (frame: ClientFrame) => {
        for (const kind of ["send", "cancel", "accept", "refuse", "query"] as RequestKind[])
          if (frame[kind]) this.open.set(kind, frame[kind].requestId);
        return true;
      },
    });
  }

  /** The state that decides which actions are possible. */
  get state(): string {
    const { call, invitations, open } = this;
    if (!call) return "";
    const {
      id,
      state,
      code,
      reason,
      response,
      settled,
      sending,
      ending,
      confirmed,
      answer,
      askedAt: learningSince,
    } = call;
    const machine = [id, state, code, reason, response, settled, sending, ending, confirmed, answer];
    // The state includes `learning` because ignoreNotFound depends on it. For a caller it is left out, because it would
    // double the states without adding a step.
    const learning = !call.caller && !!learningSince && this.time - learningSince < 5000;
    return JSON.stringify([machine, learning, invitations.live.has(call), Array.from(open.keys()).sort()]);
  }
}

type Action = (world: World) => unknown;

const errors =
  "INVALID_ARGUMENT NOT_STARTED ALREADY_END ALREADY_ACCEPT ALREADY_SENT LIMIT_EXCEEDED NOT_FOUND FORBIDDEN UNAVAILABLE".split(
    " ",
  );

/** The possible actions, if a node sends these views of the invitation. */
const actionsIn = (now: World, caller: boolean, views: readonly View[]): Action[] => {
  const side = caller ? "local" : "remote";
  const invitationId = views[0]!.invitationId!;
  const answers = (kind: string): Answer[] => [
    { invitationId },
    ...errors.map((name) => ({ error: `INVITATION_API_CALL_ERROR_${name}` })),
    // The client handles a view in an answer in the same way for every request except Send, so two kinds suffice.
    ...(kind === "send" || kind === "accept" ? views.map((view) => ({ invitationId, [side]: view })) : []),
  ];
  const answer =
    (kind: string, body: Answer): Action =>
    ({ invitations, open }) => {
      const requestId = open.get(kind)!;
      open.delete(kind);
      invitations.receive({ answer: { requestId, ...body } });
    };
  const pass =
    (ms: number): Action =>
    (world) => {
      world.time += ms;
      world.invitations.tick(true);
    };
  const user: Action[] = caller
    ? [({ invitations, call }) => invitations.cancel(call!)]
    : [
        ({ invitations, call }) => invitations.reply(call!, true, ""),
        ({ invitations, call }) => invitations.reply(call!, false, ""),
      ];
  return [
    ...(now.call ? user : []),
    ...(now.call || !caller
      ? []
      : [(world: World) => (world.call = world.invitations.invite("bob", "", "", undefined, 30_000))]),
    ...views.map(
      (view): Action =>
        ({ invitations }) =>
          invitations.receive({ [side]: view }),
    ),
    ...Array.from(now.open.keys()).flatMap((kind) => answers(kind).map((body) => answer(kind, body))),
    ({ invitations }) =>
      invitations.receive({ retell: { invitationId, side: caller ? "SIDE_CALLER" : "SIDE_CALLEE" } }),
    pass(2500),
    pass(31_000),
    ({ invitations }) => invitations.welcomed(),
    ({ invitations }) => invitations.endAll(),
    ({ invitations }) => invitations.endAll("CALLER_CANCELED"),
  ];
};

/** Takes every action in every state of the client that the actions lead to. */
export async function explore(caller: boolean, views: readonly View[]): Promise<Taken[]> {
  const { newInvitationTable, taken } = await compile();
  const steps = new Map<string, Taken>();
  const run = async (actions: readonly Action[]) => {
    const world = new World(newInvitationTable);
    for (const action of actions) {
      const isNew = !world.call;
      taken.length = 0;
      action(world);
      if (isNew) await Promise.resolve(); // a Send goes out after the code that is running
    }
    return world;
  };
  const seen = new Set<string>([""]);
  const paths: Action[][] = [[]];
  for (const path of paths) {
    for (const action of actionsIn(await run(path), caller, views)) {
      const { state } = await run([...path, action]);
      for (const step of taken) steps.set(JSON.stringify(step), step);
      if (seen.has(state)) continue;
      seen.add(state);
      paths.push([...path, action]);
    }
  }
  return Array.from(steps.values());
}
