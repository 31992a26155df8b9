/** The documents for app developers: their snippets compile under strict and work, and the names in them exist. */

import assert from "node:assert/strict";
import { execFile, execFileSync, spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { after, before, test } from "node:test";
import type { TestContext } from "node:test";
import { fileURLToPath, pathToFileURL } from "node:url";
import { promisify } from "node:util";
import { build, transform } from "esbuild";
import { WebSocket } from "ws";
import { Client } from "../src/index.js";
import type { ClientOptions, IncomingCall } from "../src/index.js";
import { createInstance } from "../src/rtm.js";
import type { RtmClient } from "../src/rtm.js";
import { blocksOf, bundleSnippet, codeBelow, replaced } from "./manual.js";
import { freePort, TestNode } from "./node.js";
import { logout, phone, until } from "./phone.js";
import { talker } from "./talker.js";

const root = fileURLToPath(new URL("../../../..", import.meta.url));
const pages = [
  "docs/apps/javascript.md",
  "docs/apps/calls.md",
  "docs/apps/long-calls.md",
  "docs/apps/groups.md",
  "docs/operators/hosted-turn.md",
  "docs/operators/livekit.md",
  "docs/apps/invitations.md",
  "docs/apps/agora.md",
  "docs/apps/recipes.md",
  "docs/apps/video.md",
  "docs/apps/web-element.md",
  "sdk/js/README.md",
  "README.md",
];
const text = (page: string) => readFileSync(join(root, page), "utf8");

/** The code blocks of a page in one language. */
const blocks = (page: string, language: string) =>
  blocksOf(page)
    .filter((block) => block.language === language)
    .map((block) => block.code);

/** A folder below sdk/js/, where imports find what sdk/js/ has installed. */
const folder = join(root, "sdk/js/build/docs");
let node: TestNode;
before(async () => {
  mkdirSync(folder, { recursive: true });
  node = await TestNode.start("--login-rate-per-user", "0");
});
after(async () => {
  rmSync(folder, { recursive: true });
  await (node as TestNode | undefined)?.kill();
});

test("the snippets compile under strict", (t) => {
  // Declarations that the snippets leave to the app.
  const app = `
declare function joinRoom(channelId?: string): void;
declare function leaveRoom(channelId?: string): void;
declare function showRinging(...about: unknown[]): { readonly answer: Promise<boolean>; close(): void };
declare function hideRinging(): void;
declare function toast(text: string): void;
`;
  let count = 0;
  const write = (code: string, extension: string) => {
    writeFileSync(join(folder, `${++count}.${extension}`), `${code}${app}export {};\n`);
  };
  for (const page of pages) {
    for (const code of blocks(page, "ts")) write(code, "ts");
    for (const code of blocks(page, "tsx")) write(code, "tsx");
    for (const diff of blocks(page, "diff")) write(diff.replace(/^-.*\n/gm, "").replace(/^[+ ]/gm, ""), "ts");
  }
  t.diagnostic(`${count} snippets`);
  assert.ok(count >= 8, `${count} snippets`);
  const compilerOptions = {
    strict: true,
    noEmit: true,
    target: "es2022",
    module: "esnext",
    moduleResolution: "bundler",
    jsx: "react-jsx",
    types: [],
    paths: {
      ringfleet: ["../../src/index.ts"],
      "ringfleet/rtm": ["../../src/rtm.ts"],
      "ringfleet/react": ["../../src/react.ts"],
      "ringfleet/livekit": ["../../src/livekit.ts"],
      "ringfleet/server": ["../../src/server.ts"],
      "ringfleet/webrtc": ["../../src/webrtc.ts"],
      "ringfleet/ui": ["../../src/ui.ts"],
    },
  };
  writeFileSync(join(folder, "tsconfig.json"), JSON.stringify({ compilerOptions, include: ["*.ts", "*.tsx"] }));
  const tsc = fileURLToPath(new URL("bin/tsc", import.meta.resolve("@typescript/native/package.json")));
  execFileSync(process.execPath, [tsc, "-p", folder], { stdio: "inherit" });
});

/**
 * Runs a snippet. Its imports, and the values that it leaves to the app, are passed by name. Resolves to the value of
 * the expression `result` after the snippet.
 */
const run = async (code: string, names: Record<string, unknown>, result = "undefined") => {
  const body = code.replace(/^import .*\n|^export /gm, "");
  const { code: plain } = await transform(body, { loader: "tsx", target: "es2022" });
  // eslint-disable-next-line @typescript-eslint/no-implied-eval -- the snippet is ours
  const snippet = new Function(...Object.keys(names), `return (async () => {${plain}; return ${result}})()`) as (
    ...args: unknown[]
  ) => Promise<unknown>;
  return snippet(...Object.values(names));
};

test("the call of README.md is accepted, and the program ends", { timeout: 120_000 }, async (t) => {
  const code = blocks("README.md", "ts")[0]!.replaceAll("ws://localhost:8080", node.url);
  const sdk = new URL("../src/index.js", import.meta.url).href;
  const file = join(folder, "call.mjs");
  writeFileSync(file, replaced(code, '"ringfleet"', JSON.stringify(sdk)));
  const { stdout } = await promisify(execFile)(process.execPath, [file], { signal: t.signal });
  assert.equal(stdout, "accepted\n");
});

test("the call of docs/apps/agora.md rings, and answers", async () => {
  const bob = phone(node, "bob");
  bob.client.on("invitation", (call) => void call.accept());
  await bob.client.login();
  const rooms: string[] = [];
  let alice!: RtmClient;
  await run(blocks("docs/apps/agora.md", "ts")[0]!, {
    AgoraRTM: { createInstance: () => (alice = createInstance(node.url, { WebSocket })) },
    showRinging: (invitation: { accept(): void }) => {
      invitation.accept();
    },
    joinRoom: (room: string) => rooms.push(room),
  });
  await until(() => rooms.length === 1);
  await bob.client.invite("alice", { channelId: "room-8" }).ended;
  await until(() => rooms.length === 2);
  assert.deepEqual(rooms, ["room-7", "room-8"]);
  await Promise.all([alice.logout(), logout(bob)]);
});

test("the file of docs/apps/agora.md stands in for agora-rtm-sdk, and an app keeps its app id", async () => {
  const file = join(folder, "ringfleet.js");
  writeFileSync(
    file,
    blocks("docs/apps/agora.md", "js").find((code) => code.startsWith("// src/ringfleet.js"))!,
  );
  const app = `
    import AgoraRTM, { createInstance, LocalInvitationState } from "agora-rtm-sdk";
    const appId = "f0e1d2c3b4a5968778695a4b3c2d1e0f";
    const states = [AgoraRTM.createInstance, createInstance].map((create) => create(appId).createLocalInvitation("bob").state);
    export default states[0] === AgoraRTM.LocalInvitationState.IDLE && states[1] === LocalInvitationState.IDLE;`;
  const { outputFiles } = await build({
    stdin: { contents: app, resolveDir: folder },
    alias: { "agora-rtm-sdk": file, "ringfleet/rtm": join(root, "sdk/js/src/rtm.ts") },
    bundle: true,
    write: false,
    format: "esm",
  });
  const bundle = (await import(`data:text/javascript,${encodeURIComponent(outputFiles[0]!.text)}`)) as {
    default: boolean;
  };
  assert.ok(bundle.default);
});

test("the new app of docs/apps/agora.md and an app on the layer ring each other, and both learn each hang-up", async (t) => {
  const api = `127.0.0.1:${await freePort()}`;
  const own = await TestNode.start("--api-address", api);
  const old = createInstance(own.url, { WebSocket });
  const heard: unknown[] = [];
  old.on("RemoteInvitationReceived", (invitation) => invitation.accept());
  old.on("MessageFromPeer", (message) => heard.push(message.text));
  await old.login({ uid: "bob" });
  t.after(() => old.logout());
  const app = webApp(t, own);
  let left = 0;
  const showRinging = (call: IncomingCall) => void call.accept();
  const [code] = codeBelow("docs/apps/agora.md", "Old and new versions side by side");
  await run(code!, { ...app.names, showRinging, leaveRoom: () => left++ });
  t.after(() => own.kill());

  await until(() => app.rooms.length === 1);
  const request = { method: "POST", headers: { "Content-Type": "application/json" }, body: '{"user":"alice"}' };
  assert.ok((await fetch(`http://${api}/ringfleet.api.v1.CallService/HangUp`, request)).ok);
  await until(() => heard.length === 1);
  assert.deepEqual([left, heard], [1, ["bye"]]);

  old.createLocalInvitation("alice").send();
  await until(() => app.rooms.length === 2);
  await old.sendMessageToPeer({ text: "bye" }, "alice");
  await until(() => heard.length === 2);
  assert.equal(left, 2);
});

/** The blocks that no test has taken. Tests in Go cover the Go code and the requests to the API. */
const untaken = {
  "javascript.md": blocksOf("docs/apps/javascript.md"),
  "invitations.md": blocksOf("docs/apps/invitations.md").filter((block) => block.language !== "go"),
  "recipes.md": blocksOf("docs/apps/recipes.md").filter((block) => block.language !== "sh"),
  // scripts/package.js runs the test for React.
  "testing.md": blocksOf("docs/apps/testing.md").filter((block) => block.language !== "tsx"),
};

/** Declares a test that takes the next blocks below a heading of a page, one for each language. */
function testBlocks<const Languages extends string[]>(
  page: keyof typeof untaken,
  heading: string,
  languages: Languages,
  body: (t: TestContext, ...code: { [I in keyof Languages]: string }) => unknown,
) {
  const code = languages.map((language) => {
    const i = untaken[page].findIndex((block) => block.heading === heading && block.language === language);
    return i < 0 ? undefined : untaken[page].splice(i, 1)[0]!.code;
  });
  test(`docs/apps/${page}: ${heading}`, async (t) => {
    assert.ok(!code.includes(undefined), `the section must have blocks in ${languages.join(", ")}`);
    await body(t, ...(code as { [I in keyof Languages]: string }));
  });
}

/** Returns a class that connects as a page of this origin does. */
const pageOf = (origin: string) =>
  class extends WebSocket {
    constructor(url: string, protocol: string) {
      super(url, protocol, { origin });
    }
  };

/** Returns the names that the snippets of a page on Vite's default port use, and records what the snippets do. */
function webApp(t: TestContext, { url }: { url: string } = node) {
  const app = {
    client: undefined as unknown as Client,
    rooms: [] as string[],
    toasts: [] as string[],
    names: {
      Client: function (address: string, options: ClientOptions) {
        assert.equal(address, "ws://localhost:8080", "the address that a node prints");
        app.client = new Client(url, { ...options, WebSocket: pageOf("http://localhost:5173") });
        t.after(() => app.client.logout());
        return app.client;
      },
      joinRoom: (room: string) => app.rooms.push(room),
      toast: (toast: string) => app.toasts.push(toast),
    },
  };
  return app;
}

/** Logs a user in until the end of the test. */
async function loggedIn(t: TestContext, user: string, at: { url: string } = node) {
  const { client } = phone(at, user);
  t.after(() => client.logout());
  client.on("change", () => undefined); // without a listener, the client does not show incoming calls
  await client.login();
  return client;
}

// The install takes long, so `npm run test:install` runs it. That script reads the block from the page.
testBlocks("javascript.md", "Install", ["sh"], (_, command) => {
  assert.match(command, /^npm install( --\S+)* \S+\n$/, "scripts/install.js runs one command, without a shell");
});

// first-page.test.ts compares the HTML with the page that ui.test.ts runs.
testBlocks("javascript.md", "First call", ["sh", "ts", "html"], async (t, command, code) => {
  const addresses = { CLIENT: "127.0.0.1:0", ADMIN: "127.0.0.1:0", GOSSIP: "off", API: "off" };
  const env = { ...process.env };
  for (const [name, address] of Object.entries(addresses)) env[`RINGFLEET_${name}_ADDRESS`] = address;
  // The node is a child of `go run`, so the test needs a process group to stop both.
  const shell = spawn("sh", ["-ec", command], { cwd: root, env, detached: true, stdio: ["ignore", "pipe", "inherit"] });
  t.after(() => shell.exitCode ?? process.kill(-shell.pid!, "SIGKILL"));
  const url = await new Promise<string>((resolve, reject) => {
    shell.on("exit", () => reject(new Error("the node does not start")));
    createInterface(shell.stdout).on("line", (line) => {
      const [, found] = /serves clients on (ws:\/\/[\d.:]+)/.exec(line) ?? [];
      if (found) resolve(found);
    });
  });

  const bob = await talker({ url }, "bob");
  t.after(() => logout(bob));
  const { names, toasts } = webApp(t, { url });
  await run(code, { ...names, confirm: (question: string) => question === "bob calls" });
  const call = await bob.next();
  await call.accept();
  await call.send(`${await new Promise<string>((resolve) => call.on("message", resolve))} back`);
  await call.hangUp();
  await until(() => toasts.length === 3);
  assert.match(toasts.join(), /^bob is connected,bob: hello back,HUNG_UP by peer after \d+ ms$/);

  const back = bob.client.call("alice");
  assert.equal(await new Promise((resolve) => back.on("message", resolve)), "hello");
});

testBlocks("invitations.md", "Invite and answer", ["ts"], async (t, code) => {
  const bob = await loggedIn(t, "bob");
  bob.on("invitation", (call) => void call.accept());
  const { names, rooms } = webApp(t);
  const asked: string[] = [];
  await run(code, { ...names, confirm: (question: string) => asked.push(question) });
  assert.deepEqual(rooms, ["room-7"]);
  await bob.invite("alice", { channelId: "room-8" }).ended;
  await until(() => rooms.length === 2);
  assert.deepEqual([rooms[1], asked], ["room-8", ["bob calls"]]);
});

testBlocks("invitations.md", "A team", ["ts"], async (t, code) => {
  const [bob, carol] = await Promise.all([loggedIn(t, "bob"), loggedIn(t, "carol")]);
  const { names, rooms } = webApp(t);
  const done = run(code, names);
  await until(() => bob.invitations.length + carol.invitations.length === 2);
  const [his, hers] = [bob.invitations[0]!, carol.invitations[0]!];
  assert.ok(hers.direction === "incoming");
  await Promise.all([hers.accept(), done]);
  assert.deepEqual(rooms, ["room-7"]);
  assert.deepEqual(await his.ended, { outcome: "canceled", reason: "ANSWERED_ELSEWHERE" });
});

testBlocks("invitations.md", "Two users who call each other", ["ts"], async (t, code) => {
  const app = webApp(t);
  await run(code, { ...app.names, showRinging: () => undefined });
  const [alice] = await Promise.all([loggedIn(t, "alice"), app.client.login()]);
  const [hers, his] = [alice.invite("bob", { channelId: "hers" }), app.client.invite("alice", { channelId: "his" })];
  assert.equal((await hers.ended).outcome, "accepted");
  assert.deepEqual(await his.ended, { outcome: "canceled", reason: "ANSWERED_ELSEWHERE" });
  await until(() => app.rooms.length > 0);
  assert.deepEqual(app.rooms, ["hers"]);
});

// The next two snippets use other users than bob, because the node keeps a user's setting and missed calls.
testBlocks("recipes.md", "Do not disturb", ["ts"], async (t, code) => {
  const { names, toasts } = webApp(t);
  await run(replaced(code, '"bob"', '"erin"'), names);
  const end = await (await loggedIn(t, "alice")).invite("erin").ended;
  assert.deepEqual(end, { outcome: "refused", reason: "CALLEE_BUSY", response: "in a meeting" });
  await until(() => toasts.length === 2);
  assert.match(toasts.join(), /^no calls for (59|60) minutes,alice has called$/);
});

testBlocks("recipes.md", "Missed calls", ["ts"], async (t, code) => {
  const [alice, frank] = await Promise.all([loggedIn(t, "alice"), loggedIn(t, "frank")]);
  const call = alice.invite("frank");
  await until(() => frank.invitations.length > 0);
  await call.cancel();
  await until(async () => (await frank.missedCalls()).length > 0);
  await frank.logout();
  const { names, toasts } = webApp(t);
  await run(replaced(code, '"bob"', '"frank"'), names);
  assert.match(toasts.join(), /^alice has called at [^,]*\d:\d\d[^,]*$/);
});

testBlocks("testing.md", "Against a real node", ["sh", "js"], async (t, command, code) => {
  const flags = command.trim().split(" ").slice(1);
  const own = await TestNode.start(...flags);
  t.after(() => own.kill());
  const tests: ((t: TestContext) => Promise<void>)[] = [];
  await run(replaced(code, "ws://localhost:8080", own.url), {
    assert,
    randomUUID,
    Client,
    test: (_: string, body: (typeof tests)[number]) => tests.push(body),
  });
  assert.equal(tests.length, 2);
  for (const body of tests) await t.test(body); // a subtest logs its users out while the node still runs
});

testBlocks("javascript.md", "Tokens from your server", ["sh", "js", "ts"], async (t, commands, server, page) => {
  const keys = mkdtempSync(join(tmpdir(), "ringfleet-js-"));
  t.after(() => rmSync(keys, { recursive: true }));
  const inKeys = (program: string, ...args: string[]) =>
    execFileSync(program, args, { cwd: keys, encoding: "utf8" }).trim();
  // The shell prints the node's flags. TestNode starts the node with them, but on a free port of loopback.
  const flags = inKeys("sh", "-ec", `ringfleet() { echo "$@"; }\n${replaced(commands, "--client-address :8080", "")}`);
  const strict = await TestNode.start(...flags.split(" ").map((f) => (f.endsWith(".pem") ? join(keys, f) : f)));
  t.after(() => strict.kill());

  const file = join(keys, "server.mjs");
  writeFileSync(file, await bundleSnippet(server));
  const program = `import { tokenFor } from "${pathToFileURL(file).href}"; console.log(await tokenFor("alice"))`;
  const token = inKeys(process.execPath, "--input-type=module", "-e", program);

  const app = webApp(t, strict);
  await run(page, { ...app.names, fetch: () => Promise.resolve(new Response(token)) });
  assert.deepEqual([app.client.user, app.client.connection], ["alice", "connected"]);

  const responses = [new Response("Bad Gateway", { status: 502 }), new Response(token)];
  await run(page, { ...webApp(t, strict).names, fetch: () => responses.shift() });
  assert.equal(responses.length, 0, "the page asks again for its token");
  const unlisted = phone(strict, "", { token, WebSocket: pageOf("http://localhost:3000") });
  await assert.rejects(unlisted.client.login(), { code: "ORIGIN_REFUSED" });
  const listed = phone(strict, "", { token, WebSocket: pageOf("https://app.example.com") });
  await listed.client.login();
  await logout(listed);
});

test("each block of these pages has a test", () => {
  assert.deepEqual(Object.values(untaken).flat(), []);
});

test("the error for a page of another origin names the setting", async () => {
  const Page = pageOf("https://app.example.com");
  const stranger = phone(node, "stranger", { WebSocket: Page });
  await assert.rejects(stranger.client.login(), {
    name: "RingfleetError",
    code: "ORIGIN_REFUSED",
    message: /--origins/,
  });
  await assert.rejects(createInstance(node.url, { WebSocket: Page }).login({ uid: "stranger" }), {
    code: 1,
    message: /--origins/,
  });
});

test("the names in the documents exist", () => {
  const sources = readdirSync(join(root, "sdk/js/src"), { recursive: true, encoding: "utf8" })
    .filter((name) => name.endsWith(".ts"))
    .map((name) => `sdk/js/src/${name}`);
  const known = new Set(
    [...sources, "client/crossing.go", "docs/codes.md", "docs/operators/reference.md", "sdk/js/package.json"].flatMap(
      (file) => text(file).match(/[\w-]+/g)!,
    ),
  );
  // Names of other packages, of platforms, and of the examples.
  const others =
    "npm allow-git npmrc ci alice bob carol toast init tokenFor localhost shallowRef JSON stringify script src _content _channelId appId areas ws http agora-rtm-sdk";
  for (const word of others.split(" ")) known.add(word);
  for (const word of ["isInCall", "hasDoNotDisturb"]) known.add(word); // of the layer for Objective-C
  for (const page of ["docs/apps/javascript.md", "docs/apps/agora.md"]) {
    const prose = text(page)
      .replace(/^```.*?^```/gms, "")
      .replace(/^## What is left out$.*?^## /ms, "");
    const words = Array.from(prose.matchAll(/`([^`]+)`/g)).flatMap(
      ([, code]) => code!.match(/[A-Za-z_-][\w-]*/g) ?? [],
    );
    assert.deepEqual(
      words.filter((word) => !known.has(word)),
      [],
      `${page} names what there is not`,
    );
  }
});
