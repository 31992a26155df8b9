/** The documents for app developers: their snippets compile under strict and work, and the names in them exist. */

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { fileURLToPath, pathToFileURL } from "node:url";
import { build, transform } from "esbuild";
import { WebSocket } from "ws";
import { Client } from "../src/index.js";
import type { ClientOptions } from "../src/index.js";
import { createInstance } from "../src/rtm.js";
import type { RtmClient } from "../src/rtm.js";
import { TestNode } from "./node.js";
import { logout, phone, until } from "./phone.js";
import { talker } from "./talker.js";

const root = fileURLToPath(new URL("../../../..", import.meta.url));
const pages = [
  "docs/javascript.md",
  "docs/calls.md",
  "docs/agora.md",
  "docs/recipes.md",
  "docs/video.md",
  "sdk/js/README.md",
  "README.md",
];
const text = (page: string) => readFileSync(join(root, page), "utf8");

/** The code blocks of a page in one language. */
const blocks = (page: string, language: string) =>
  Array.from(text(page).matchAll(/^```(\w+)\n(.*?)^```/gms))
    .filter(([, name]) => name === language)
    .map(([, , code]) => code!);

/** A folder below sdk/js/, where imports find what sdk/js/ has installed. */
const folder = join(root, "sdk/js/build/docs");
let node: TestNode;
before(async () => {
  mkdirSync(folder, { recursive: true });
  node = await TestNode.start();
});
after(async () => {
  rmSync(folder, { recursive: true });
  await (node as TestNode | undefined)?.kill();
});

test("the snippets compile under strict", (t) => {
  // Declarations that the snippets leave to the app.
  const app = `
declare function joinRoom(channelId?: string): void;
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
      "ringfleet/webrtc": ["../../src/webrtc.ts"],
      "ringfleet/crossing": ["../../src/crossing.ts"],
      "ringfleet/group": ["../../src/group.ts"],
      "ringfleet/busy": ["../../src/busy.ts"],
      "ringfleet/missed": ["../../src/missed.ts"],
    },
  };
  writeFileSync(join(folder, "tsconfig.json"), JSON.stringify({ compilerOptions, include: ["*.ts", "*.tsx"] }));
  const tsc = fileURLToPath(import.meta.resolve("typescript/bin/tsc"));
  execFileSync(process.execPath, [tsc, "-p", folder], { stdio: "inherit" });
});

/** Runs a snippet. Its imports, and the values that it leaves to the app, are passed by name. */
const run = async (code: string, names: Record<string, unknown>) => {
  const { code: plain } = await transform(code.replace(/^import .*\n/gm, ""), { loader: "ts", target: "es2022" });
  // eslint-disable-next-line @typescript-eslint/no-implied-eval -- the snippet is ours
  const body = new Function(...Object.keys(names), `return (async () => {${plain}})()`) as (
    ...args: unknown[]
  ) => Promise<void>;
  await body(...Object.values(names));
};

test("the call of README.md is accepted", async () => {
  const clients: Client[] = [];
  const printed: string[] = [];
  for (const code of blocks("README.md", "ts")) {
    await run(code, {
      Client: function (url: string, options: ClientOptions) {
        assert.equal(url, "ws://localhost:8080", "the address that a node prints");
        clients.push(new Client(node.url, { ...options, WebSocket }));
        return clients.at(-1);
      },
      console: { log: (line: string) => printed.push(line) },
    });
  }
  assert.deepEqual(printed, ["accepted"]);
  await Promise.all(clients.map((client) => client.logout()));
});

test("the first call of docs/javascript.md rings, and answers", async () => {
  const bob = phone(node, "bob");
  bob.client.on("invitation", (call) => void call.accept());
  await bob.client.login();
  const rooms: string[] = [];
  const asked: string[] = [];
  let alice!: Client;
  await run(blocks("docs/javascript.md", "ts")[0]!, {
    Client: function (url: string, options: ClientOptions) {
      assert.equal(url, "ws://localhost:8080", "the address that a node prints");
      return (alice = new Client(node.url, { ...options, WebSocket }));
    },
    confirm: (question: string) => asked.push(question),
    joinRoom: (room: string) => rooms.push(room),
  });
  assert.deepEqual(rooms, ["room-7"]);
  await bob.client.invite("alice", { channelId: "room-8" }).ended;
  await until(() => rooms.length === 2);
  assert.deepEqual([rooms[1], asked], ["room-8", ["bob calls"]]);
  await Promise.all([alice.logout(), logout(bob)]);
});

test("the call of docs/calls.md is answered, has messages, and ends", async () => {
  const bob = await talker(node, "bob");
  const toasts: string[] = [];
  let alice!: Client;
  await run(blocks("docs/calls.md", "ts")[0]!, {
    Client: function (_url: string, options: ClientOptions) {
      return (alice = new Client(node.url, { ...options, WebSocket }));
    },
    toast: (toast: string) => toasts.push(toast),
  });
  const call = await bob.next();
  await call.accept();
  await call.send(`${await new Promise<string>((resolve) => call.on("message", resolve))} back`);
  await call.hangUp();
  await until(() => toasts.length === 3);
  assert.match(toasts.join(), /^bob is connected,bob: hello back,HUNG_UP by peer after \d+ ms$/);
  await Promise.all([alice.logout(), logout(bob)]);
});

test("the call of docs/agora.md rings, and answers", async () => {
  const bob = phone(node, "bob");
  bob.client.on("invitation", (call) => void call.accept());
  await bob.client.login();
  const rooms: string[] = [];
  let alice!: RtmClient;
  await run(blocks("docs/agora.md", "ts")[0]!, {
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

test("the file of docs/agora.md stands in for agora-rtm-sdk, and an app keeps its app id", async () => {
  const file = join(folder, "ringfleet.js");
  writeFileSync(
    file,
    blocks("docs/agora.md", "js").find((code) => code.startsWith("// src/ringfleet.js"))!,
  );
  const app = `
    import AgoraRTM from "agora-rtm-sdk";
    const client = AgoraRTM.createInstance("f0e1d2c3b4a5968778695a4b3c2d1e0f");
    export default client.createLocalInvitation("bob").state === AgoraRTM.LocalInvitationState.IDLE;`;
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

test("pages of localhost connect to the first node of docs/javascript.md, and others need the setting that it names", async (t) => {
  const pageOf = (origin: string) =>
    class extends WebSocket {
      constructor(url: string, protocol: string) {
        super(url, protocol, { origin });
      }
    };
  const vite = phone(node, "vite", { WebSocket: pageOf("http://localhost:5173") });
  await vite.client.login();
  await logout(vite);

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

  const [, origins = ""] = /^ringfleet --origins '(.*)'/m.exec(text("docs/javascript.md")) ?? [];
  const open = await TestNode.start("--origins", origins);
  t.after(() => open.kill());
  const known = phone(open, "known", { WebSocket: Page });
  await known.client.login();
  await logout(known);
});

test("the token of docs/javascript.md opens the node that it starts", async (t) => {
  const keys = mkdtempSync(join(tmpdir(), "ringfleet-js-"));
  const commands = blocks("docs/javascript.md", "sh").find((code) => code.includes("openssl"))!;
  execFileSync("sh", ["-ec", commands.replace(/^ringfleet .*/gm, "")], { cwd: keys });
  const server = join(folder, "server.mjs");
  writeFileSync(server, blocks("docs/javascript.md", "js")[0]!);
  const program = `import { tokenFor } from ${JSON.stringify(pathToFileURL(server))}; console.log(await tokenFor("alice"))`;
  const token = execFileSync(process.execPath, ["--input-type=module", "-e", program], {
    cwd: keys,
    encoding: "utf8",
  }).trim();

  const [, flags = ""] = /^ringfleet --client-address :8080 (.*)/m.exec(commands) ?? [];
  const strict = await TestNode.start(...flags.replace("tokens.pem", join(keys, "tokens.pem")).split(" "));
  t.after(() => strict.kill());
  const alice = phone(strict, "", { token });
  await alice.client.login();
  assert.equal(alice.client.user, "alice");
  await logout(alice);
});

test("the names in the documents exist", () => {
  const sources = readdirSync(join(root, "sdk/js/src")).map((name) => `sdk/js/src/${name}`);
  const known = new Set(
    [...sources, "client/crossing.go", "docs/codes.md", "docs/reference.md", "sdk/js/package.json"].flatMap((file) =>
      text(file).match(/[\w-]+/g)!,
    ),
  );
  // Names of other packages, of platforms, and of the examples.
  const others =
    "npm alice bob joinRoom tokenFor localhost shallowRef JSON stringify script src _content _channelId appId areas ws http agora-rtm-sdk";
  for (const word of others.split(" ")) known.add(word);
  for (const page of ["docs/javascript.md", "docs/agora.md"]) {
    const prose = text(page).replace(/^```.*?^```/gms, "");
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
