/**
 * Follows docs/tutorial.md in a temporary folder: saves its files, runs its commands, and makes its call in Chromium.
 * The ports are replaced, and a link to this checkout takes the place of `git clone`. It needs `npm run build` first.
 */

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readFileSync, rmdirSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import type { Browser, Page } from "playwright-core";
import { Webhook } from "standardwebhooks";
import type { Bill } from "../src/server.js";
import { launchChromium } from "./browsers.js";
import { part, reaches } from "./element-page.js";
import { blocksOf, replaced } from "./manual.js";
import { freePort } from "./node.js";
import { until } from "./phone.js";
import { root } from "./programs.js";

const parent = mkdtempSync(join(tmpdir(), "ringfleet-tutorial-"));
const folder = join(parent, "my-calls");
const read = (file: string) => readFileSync(join(folder, file), "utf8");

const ports: Record<string, number> = { 8000: await freePort(), 8080: await freePort() };
const site = `http://127.0.0.1:${ports[8000]!}`;
const env = {
  ...process.env,
  npm_config_prefer_offline: "true",
  npm_config_audit: "false",
  RINGFLEET_ADMIN_ADDRESS: "127.0.0.1:0",
  // A slow machine must not make the call fail.
  RINGFLEET_ACCEPT_WINDOW: "5m",
  RINGFLEET_GRACE: "5m",
};

const blocks = blocksOf("docs/tutorial.md");

/** Takes the page's next block, which must be in this language. */
function next(language: string): string {
  const block = blocks.shift();
  assert.equal(block?.language, language, `the next block is below "${block?.heading ?? "the end"}"`);
  return block.code.replace(/\b(8000|8080)\b/g, (port) => String(ports[port]));
}

/** Saves the next block under the name in its first line. */
function save(language: string) {
  const code = next(language);
  writeFileSync(join(folder, code.split(/\s/)[1]!), code);
}

const terminals: { stop(): Promise<void> }[] = [];
after(async () => {
  await Promise.all(terminals.map((terminal) => terminal.stop()));
  rmSync(parent, { recursive: true });
});

/** Starts commands in a process group of their own, so that `stop` also ends the shell's children. */
function start(commands: string, cwd = folder) {
  const shell = spawn("bash", ["-ec", `exec 2>&1\n${commands}`], { cwd, env, detached: true });
  shell.stdin.end();
  const running = () => shell.exitCode === null && shell.signalCode === null;
  const terminal = {
    output: "",
    status: once(shell, "close").then(() => shell.exitCode),
    /** Waits until the output has each of these lines. */
    async prints(lines: string) {
      const complete = () => lines.split("\n").every((line) => terminal.output.includes(line));
      await until(() => complete() || shell.stdout.readableEnded).catch(() => undefined);
      assert.ok(complete(), `${commands}does not print\n${lines}but\n${terminal.output}`);
    },
    async stop() {
      if (running()) process.kill(-shell.pid!, "SIGKILL");
      await terminal.status;
    },
  };
  shell.stdout.setEncoding("utf8").on("data", (chunk: string) => (terminal.output += chunk));
  terminals.push(terminal);
  return terminal;
}

/** Runs commands that must succeed, and returns their output. */
async function run(commands: string, cwd = folder): Promise<string> {
  const terminal = start(commands, cwd);
  assert.equal(await terminal.status, 0, commands + terminal.output);
  return terminal.output;
}

async function logIn(browser: Browser, account: string): Promise<Page> {
  const [username = "", password = ""] = account.split(":");
  const page = await browser.newPage({ httpCredentials: { username, password } });
  page.setDefaultTimeout(60_000);
  await page.goto(site);
  await page.getByText(`Logged in as ${username}`).waitFor();
  return page;
}

async function videoCall(alice: Page, bob: Page) {
  const click = (page: Page, name: string) => page.getByRole("button", { name, exact: true }).click();
  await alice.getByLabel("User to call").fill("bob");
  await click(alice, "Call");
  await click(bob, "Accept");
  for (const page of [alice, bob]) {
    await reaches(page, "connected");
    const video = part(page, "remote-video").filter({ visible: true });
    await until(() => video.evaluate((v: HTMLVideoElement) => v.videoWidth > 0 && v.currentTime > 1));
  }
  await click(alice, "Hang up");
}

/** Posts an event with these bills and a valid signature, and returns the status of the response. */
async function post(bills?: Bill[], kind = "call_ended"): Promise<number> {
  const event = { id: "event", type: `com.ringfleet.invitation.${kind}`, data: { bills } };
  const [body, now] = [JSON.stringify([event]), new Date()];
  const headers = {
    "webhook-id": event.id,
    "webhook-timestamp": String(Math.floor(now.getTime() / 1000)),
    "webhook-signature": new Webhook(read("secrets/webhook").trim()).sign(event.id, now, body),
    connection: "close", // the back end is restarted between two requests
  };
  return (await fetch(`${site}/events`, { method: "POST", headers, body })).status;
}

async function deliver(bills?: Bill[], kind?: string) {
  assert.equal(await post(bills, kind), 204);
}

test("the tutorial leads from the clone to a billed video call", { timeout: 900_000 }, async (t) => {
  // 1. Build ringfleet
  symlinkSync(root, join(parent, "ringfleet"));
  const enterClone = replaced(next("sh"), "git clone https://github.com/ringfleet/ringfleet.git\n", "");
  // Other tests use the checkout's node_modules and dist meanwhile, so this test must not write them again.
  let build = replaced(replaced(next("sh"), "npm ci\n", ""), "npm pack", "npm pack --ignore-scripts");
  // The locked version keeps the test independent of new releases.
  build = replaced(build, "express@5", "../ringfleet/sdk/js/node_modules/express");
  // Go's build cache knows the checkout by its real path.
  const built = await run(enterClone + replaced(build, "go build", "cd -P . && go build"), parent);
  assert.ok(built.endsWith(next("text")), built);

  // 2. Make the keys
  assert.equal(await run(next("sh")), "");

  // 3. Start the node
  save("ini");
  const node = start(next("sh"));
  await node.prints(next("text"));
  const withoutToken = start(next("sh"));
  await withoutToken.prints(next("text"));
  assert.notEqual(await withoutToken.status, 0);

  // 4. Write the billing
  save("js");

  // 5. Start the back end
  save("js");
  save("js");
  const [startBackend, listening] = [next("sh"), next("text")];
  const backend = start(startBackend);
  await backend.prints(listening);
  await start(next("sh")).prints(next("text"));

  // 6. Add the page
  save("html");
  const accounts = (await run(next("sh"))).split("\n");
  const browser = await launchChromium({ camera: true });
  t.after(() => browser.close());

  // 7. Make a call
  await videoCall(await logIn(browser, accounts[0]!), await logIn(browser, accounts[1]!));
  await backend.prints(next("text"));
  // On a slow machine the node may still correct the talk time, which would change the bill between two checks.
  await node.stop();
  await backend.stop();
  await start(startBackend).prints(listening);

  // 8. Read the bill
  const stored = Object.values(JSON.parse(read("bills.json")) as Record<string, Bill>);
  const call = stored.find(({ user }) => user === "alice")!;
  const seconds = Math.ceil(call.talk_ms / 1000);
  const cents = Math.ceil(seconds / 60) * 10;
  assert.ok(seconds > 0 || call.estimated, "a confirmed call has a talk time");
  const getBill = next("sh");
  const bill = next("json").replace(/\b(12|10)\b/g, (number) => String(number === "12" ? seconds : cents));
  assert.equal(await run(getBill), bill);
  assert.equal(await run(replaced(getBill, "alice", "bob")), replaced(bill, "alice", "bob"));
  const total = async () => (JSON.parse(await run(getBill)) as { totalCents: number }).totalCents;

  await t.test("a forged webhook is refused", async () => {
    assert.equal(await run(next("sh")), next("text"));
    assert.equal(await run(getBill), bill);
  });
  assert.deepEqual(blocks, [], "the test has used every block");

  await t.test("tokens and bills need a password, and the keys are not served", async () => {
    const status = (login: string, path: string) =>
      run(`curl -s -o /dev/null -w '%{http_code}' ${login} ${site}${path}`);
    for (const login of ["", "-u alice:wrong", `-u ${replaced(accounts[1]!, "bob", "alice")}`]) {
      for (const path of ["/token", "/bill"]) assert.equal(await status(login, path), "401");
    }
    assert.equal(await status(`-u ${accounts[0]!}`, "/secrets/private.pem"), "404");
  });

  await t.test("a repeated webhook bills once, also after a restart of the back end", async () => {
    await Promise.all([deliver(stored), deliver(stored)]);
    assert.equal(await run(getBill), bill);
  });

  await t.test("the higher rank wins", async () => {
    await deliver([{ ...call, rank: call.rank + 1, talk_ms: 600_001 }]);
    await deliver([call]);
    assert.equal(await total(), 110);
  });

  await t.test("an event without bills is free, and a member of a group pays", async () => {
    const before = await total();
    await deliver();
    assert.equal(await total(), before);
    await deliver([{ ...call, id: "group", talk_ms: 1000 }], "member_left");
    assert.equal(await total(), before + 10);
  });

  await t.test("an event that cannot be stored is not acknowledged", async () => {
    mkdirSync(join(folder, "bills.tmp"));
    assert.equal(await post(stored), 500);
    rmdirSync(join(folder, "bills.tmp"));
    assert.equal(await post(stored), 204);
  });
});
