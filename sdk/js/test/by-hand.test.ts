/**
 * The smallest client and the commands of "By hand" in docs/clients/protocol.md. A test in internal/verify/e2e compares
 * every field of the frames that are typed here.
 */

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import type { TestContext } from "node:test";
import { codeBelow, replaced } from "./manual.js";
import { TestNode } from "./node.js";
import { until } from "./phone.js";
import { root } from "./programs.js";

const page = readFileSync(join(root, "docs/clients/protocol.md"), "utf8");
const argumentsOf = (command: string) => new RegExp(`^${command} (.*)`, "m").exec(page)![1]!.split(" ");

// wscat drops what is typed before it has connected, and it reports the connection only to a terminal.
const asTerminal = "data:text/javascript,import tty from 'node:tty'; tty.isatty = () => true";

async function wscat(t: TestContext, node: TestNode) {
  const args = argumentsOf("npx wscat").map((word) => word.replace(":8080/", `:${node.port}/`));
  const child = spawn(process.execPath, [
    "--import",
    asTerminal,
    join(root, "sdk/js/node_modules/.bin/wscat"),
    ...args,
  ]);
  t.after(() => child.kill("SIGKILL"));
  let screen = "";
  child.stdout.setEncoding("utf8").on("data", (chunk: string) => (screen += chunk));
  const shows = (text: string) => until(() => screen.includes(text), `wscat shows ${text}`);
  await shows("Connected");
  return { shows, type: (line: string) => child.stdin.write(`${line}\n`) };
}

test("the call that is typed into wscat is accepted", async (t) => {
  const node = await TestNode.start(...argumentsOf("go run ./cmd/node"), "--log-level", "error");
  t.after(() => node.kill());
  const terminals = { alice: await wscat(t, node), bob: await wscat(t, node) };

  const lines = Array.from(page.replace(/\n +/g, "").matchAll(/^(alice|bob) ([<>]) (\{.*)/gm));
  assert.match(lines.at(-1)![3]!, /"REMOTE_INVITATION_STATE_ACCEPTED".*"settled":true/);
  for (const [, user, direction, frame] of lines) {
    const terminal = terminals[user as "alice" | "bob"];
    if (direction === ">") {
      terminal.type(frame!);
      continue;
    }
    for (const [step] of frame!.matchAll(/"welcome"|"state":"\w+"|"confirmDevice":"\w+"|"settled":true/g)) {
      await terminal.shows(step);
    }
  }
});

test("the smallest client rings and accepts", async (t) => {
  const node = await TestNode.start("--log-level", "error");
  t.after(() => node.kill());
  const code = replaced(codeBelow("docs/clients/protocol.md", "The smallest client")[0]!, ":8080/", `:${node.port}/`);
  const start = (...users: string[]) => {
    const child = spawn(process.execPath, ["--input-type=module", "-", ...users], { cwd: join(root, "sdk/js") });
    t.after(() => child.kill("SIGKILL"));
    child.stdin.end(code);
    let screen = "";
    child.stdout.setEncoding("utf8").on("data", (chunk: string) => (screen += chunk));
    return (line: string) => until(() => screen.endsWith(`${line}\n`), `the last line is ${line}`);
  };
  const bobShows = start("bob");
  await bobShows("logged in");
  await start("alice", "bob")("LOCAL_INVITATION_STATE_ACCEPTED_BY_REMOTE");
  await bobShows("REMOTE_INVITATION_STATE_ACCEPTED");
});
