/**
 * The commands and programs of docs/backends/backends.md, with a real node. `make receivers-test` provides Python's
 * packages.
 */

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { copyFileSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { before, test } from "node:test";
import type { TestContext } from "node:test";
import { promisify } from "node:util";
import { signToken } from "../src/server.js";
import { freePort, TestNode } from "./node.js";
import { logout, phone, until } from "./phone.js";
import { appFolder, root, startProgram } from "./programs.js";

const folder = appFolder();
const page = readFileSync(join(root, "docs/backends/backends.md"), "utf8");

/** Returns the block of commands that has the word. */
const commands = (word: string) =>
  Array.from(page.matchAll(/^```sh\n(.*?)^```/gms), ([, code]) => code!).find((code) => code.includes(word))!;

async function shell(script: string, env = {}): Promise<string> {
  const options = { cwd: folder, env: { PATH: process.env.PATH, ...env } };
  const { stdout, stderr } = await promisify(execFile)("sh", ["-ec", script], options);
  return stdout + stderr;
}

before(() => shell(commands("openssl")));

/** Starts the page's node, with other ports. */
async function startNode(t: TestContext, apiPort: number, backendPort: number, ...more: string[]): Promise<TestNode> {
  const [, ...flags] = commands("--auth jwt")
    .replaceAll(":8000/", `:${backendPort}/`)
    .replace(/-file /g, `-file ${folder}/`)
    .match(/[^\s\\]+/g)!;
  const node = await TestNode.start(...flags, ...more, "--api-address", `127.0.0.1:${apiPort}`, "--log-level", "error");
  t.after(() => node.kill());
  return node;
}

/** Logs in with the token, and accepts every call. Returns the callers and contents. */
async function answerCalls(t: TestContext, node: TestNode, token: string): Promise<string[]> {
  const rang: string[] = [];
  const bob = phone(node, "", { token });
  bob.client.on("invitation", (call) => {
    rang.push(`${call.peer}: ${call.content}`);
    void call.accept();
  });
  await bob.client.login();
  t.after(() => logout(bob));
  return rang;
}

for (const file of ["backend.mts", "backend.py"]) {
  test(`${file} signs a token, places a call, and receives its outcome`, async (t) => {
    const apiPort = await freePort();
    const env = { RINGFLEET_API: `http://127.0.0.1:${apiPort}` };
    const { port, lines } = await startProgram(t, folder, `examples/backends/${file}`, env);
    const node = await startNode(t, apiPort, port);
    const [getToken, ring] = commands("curl").replaceAll(":8000/", `:${port}/`).split("\n");

    const [, claims] = (await shell(`${getToken!} -H 'X-Session: 7'`)).split(".");
    assert.match(Buffer.from(claims!, "base64url").toString(), /"sid":"7"/);

    const rang = await answerCalls(t, node, await shell(getToken!));
    const { id } = JSON.parse(await shell(ring!)) as { id: string };
    await until(() => lines().includes(`${id} accepted`));
    assert.deepEqual(rang, ["taxi: Your taxi is here"]);

    const bob = phone(node, "", { token: await shell(getToken!) });
    await bob.client.login();
    t.after(() => logout(bob));
    assert.deepEqual([...(await bob.client.presence("ann", "carol")).keys()], ["carol"]);

    const url = `http://127.0.0.1:${port}`;
    assert.equal((await fetch(`${url}/may-ring`, { method: "POST", body: "{}" })).status, 401);
    assert.equal((await fetch(`${url}/token`)).status, 401);
    assert.equal((await fetch(`${url}/events`, { method: "POST", body: "[]" })).status, 401);
  });

  test(`${file} keeps a blocked user out of an add and a transfer`, async (t) => {
    const { port } = await startProgram(t, folder, `examples/backends/${file}`, {});
    const node = await startNode(t, await freePort(), port);
    const privateKey = readFileSync(join(folder, "key.pem"), "utf8");
    async function login(user: string) {
      const device = phone(node, "", { token: await signToken(user, { privateKey }), groups: true });
      device.client.on("call", (call) => void call.accept());
      await device.client.login();
      t.after(() => logout(device));
      return device.client;
    }
    const clients = await Promise.all([login("carol"), login("ann"), login("bob"), login("dave")]);
    const [carol] = clients;

    const call = carol.call("ann");
    assert.equal((await call.answered).outcome, "accepted");
    await until(() => call.canAdd);
    assert.equal((await call.add("bob")).outcome, "failed");
    await assert.rejects(call.transfer("bob"), { code: "FORBIDDEN" });
    assert.equal((await call.add("dave")).outcome, "accepted");
    await Promise.all(clients.map((client) => client.logout())); // while the node runs, so that the call ends at once
  });
}

test("a client that is generated from the node's OpenAPI file places a call", async (t) => {
  const apiPort = await freePort();
  const node = await startNode(t, apiPort, await freePort(), "--may-invite-unanswered", "allow");
  const privateKey = readFileSync(join(folder, "key.pem"), "utf8");
  const rang = await answerCalls(t, node, await signToken("bob", { privateKey }));

  const generate = commands("openapi-python-client generate").replace(":9190/", `:${apiPort}/`);
  assert.doesNotMatch(await shell(generate), /warning|error/i);
  copyFileSync(join(root, "examples/backends/ring.py"), join(folder, "ring.py"));
  const env = { RINGFLEET_API: `http://127.0.0.1:${apiPort}` };
  assert.match(await shell("python3 ring.py", env), /^\w{26} STAGE_\w+\n$/);
  await until(() => rang.length > 0);
  assert.deepEqual(rang, ["taxi: Your taxi is here"]);

  await assert.rejects(shell("echo wrong > api-token; python3 ring.py", env), /unauthenticated: /);
});
