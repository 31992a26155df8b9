/** The code in the manual's page about embedding, against examples/platform. */

import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { compileFunction } from "node:vm";
import { WebSocket } from "ws";
import { Client, tunneled } from "../src/index.js";
import type { IncomingCall, TunnelEvents } from "../src/index.js";
import { until } from "./phone.js";
import { root } from "./programs.js";
import { heard } from "./talker.js";

/** Runs the snippet with a chat connection that is still down. */
function app(url: string, user: string) {
  let socket: WebSocket | undefined;
  const chat = {
    onTunnelMessage: undefined as ((message: unknown) => void) | undefined,
    onDisconnect: undefined as (() => void) | undefined,
    send(message: unknown) {
      if (socket?.readyState !== WebSocket.OPEN) throw new Error("the chat is down");
      socket.send(JSON.stringify(message));
    },
  };
  const page = readFileSync(join(root, "docs/backends/embedding.md"), "utf8");
  const code = /```ts\nimport .*\n([^`]*)```/.exec(page)![1]!;
  const run = compileFunction(`${code}return client;`, ["Client", "tunneled", "chat", "user"]);
  const client = (run as (...args: unknown[]) => Client)(Client, tunneled, chat, user);
  return {
    client,
    async connect() {
      socket = new WebSocket(url, { headers: { cookie: `session=${user}` } });
      socket.on("message", (data: Buffer) => chat.onTunnelMessage?.(JSON.parse(data.toString())));
      socket.on("close", () => chat.onDisconnect?.());
      await once(socket, "open");
    },
    async cut() {
      socket!.terminate();
      await once(socket!, "close");
    },
  };
}

test("a call runs on the platform's socket, and outlives it", async (t) => {
  const folder = mkdtempSync(join(tmpdir(), "ringfleet-platform-"));
  execFileSync("go", ["build", "-o", folder, "./examples/platform"], { cwd: root, stdio: "inherit" });
  const server = spawn(join(folder, "platform"), ["--address", "127.0.0.1:0"], { stdio: ["ignore", "pipe", "ignore"] });
  t.after(() => {
    server.kill("SIGKILL");
    rmSync(folder, { recursive: true });
  });
  const url = /ws:\S+chat/.exec(String(await once(server.stdout, "data")))![0];
  await until(async () => (await fetch(new URL("/readyz", url.replace("ws", "http")))).ok);

  const [alice, bob] = [app(url, "alice"), app(url, "bob")];
  const rings = new Promise<IncomingCall>((resolve) => bob.client.on("call", resolve));
  await Promise.all([alice, bob].map((a) => a.connect().then(() => a.client.login())));
  const call = alice.client.call("bob");
  const incoming = await rings;
  const texts = heard(incoming);
  await incoming.accept();

  await alice.cut();
  const sent = call.send("while the chat was down");
  alice.client.reconnect();
  await alice.connect();
  alice.client.reconnect();
  assert.deepEqual([await sent, texts], [true, ["while the chat was down"]]);

  await alice.client.logout();
  assert.equal((await incoming.ended).by, "peer");
  await bob.client.logout();
});

test("a tunnel answers pings, and is closed after a send has failed", async () => {
  const log: string[] = [];
  let events!: TunnelEvents;
  const Socket = tunneled((given) => {
    events = given;
    return {
      send(frame) {
        if (frame === "fails") throw new Error("the queue is full");
        log.push(`send ${frame}`);
      },
      close: () => log.push("close"),
    };
  });
  const socket = new Socket("", "");
  socket.onmessage = ({ data }: { data: string }) => log.push(`message ${data}`);
  socket.onclose = () => log.push("closed");
  await setImmediate();
  events.received("");
  events.received("last");
  events.closed();
  events.received("late");
  socket.close();
  await setImmediate();
  assert.deepEqual(log.splice(0), ["send ", "message last", "closed"]);

  new Socket("", "").send("fails");
  await setImmediate();
  assert.deepEqual(log, ["close"]);
});
