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
import { Client, TunnelClient, tunneled } from "../src/index.js";
import type { IncomingCall, TunnelEvents } from "../src/index.js";
import { until } from "./phone.js";
import { root } from "./programs.js";
import { heard } from "./talker.js";

/**
 * Runs the snippet with a chat connection that is still down. Like socket.io, the chat keeps what it cannot send, and
 * sends it on its next socket.
 */
function app(url: string, user: string) {
  let socket: WebSocket | undefined;
  const listeners = new Map<string, (message?: string) => void>();
  const kept: string[] = [];
  const chat = {
    connected: false,
    /** The next message that matches is lost, in either direction. */
    loses: undefined as RegExp | undefined,
    on: (event: string, listener: (message?: string) => void) => listeners.set(event, listener),
    emit(_event: string, calls: string) {
      if (socket?.readyState !== WebSocket.OPEN) kept.push(calls);
      else if (passes(calls)) socket.send(JSON.stringify({ calls }));
    },
  };
  const passes = (message: string) => {
    if (!chat.loses?.test(message)) return true;
    chat.loses = undefined;
    return false;
  };
  const page = readFileSync(join(root, "docs/backends/embedding.md"), "utf8");
  const code = /```ts\nimport .*TunnelClient.*\n([^`]*)```/.exec(page)![1]!;
  const run = compileFunction(`${code}return client;`, ["Client", "TunnelClient", "chat", "user"]);
  const client = (run as (...args: unknown[]) => Client)(Client, TunnelClient, chat, user);
  return {
    client,
    chat,
    async connect() {
      const signIn = await fetch(new URL(`/login?user=${user}`, url.replace("ws", "http")), { method: "POST" });
      socket = new WebSocket(url, { headers: { cookie: signIn.headers.get("set-cookie")!.split(";")[0] } });
      socket.on("message", (data: Buffer) => {
        const { calls } = JSON.parse(data.toString()) as { calls: string };
        if (passes(calls)) listeners.get("calls")!(calls);
      });
      await once(socket, "open");
      chat.connected = true;
      listeners.get("connect")!();
      for (const message of kept.splice(0)) chat.emit("calls", message);
    },
    /** Breaks the socket. The chat notices that only when the returned function is called. */
    async cut() {
      socket!.terminate();
      await once(socket!, "close");
      return () => {
        chat.connected = false;
        listeners.get("disconnect")!();
      };
    },
  };
}

test("a call runs on the platform's socket, and outlives it", async (t) => {
  const folder = mkdtempSync(join(tmpdir(), "ringfleet-platform-"));
  execFileSync("go", ["build", "-o", folder, "./examples/platform"], { cwd: root, stdio: "inherit" });
  const flags = ["--address", "127.0.0.1:0", "--data", folder];
  const server = spawn(join(folder, "platform"), flags, { stdio: ["ignore", "pipe", "ignore"] });
  t.after(() => {
    server.kill("SIGKILL");
    rmSync(folder, { recursive: true });
  });
  const url = /ws:\S+chat/.exec(String(await once(server.stdout, "data")))![0];
  await until(async () => (await fetch(new URL("/readyz", url.replace("ws", "http")))).ok);

  const [alice, bob] = [app(url, "alice"), app(url, "bob")];
  const rings = new Promise<IncomingCall>((resolve) => bob.client.on("call", resolve));
  const logins = [alice.client.login(), bob.client.login()];
  await setImmediate();
  await Promise.all([alice.connect(), bob.connect(), ...logins]);
  const call = alice.client.call("bob");
  const incoming = await rings;
  const texts = heard(incoming);
  await incoming.accept();

  const notice = await alice.cut();
  const sent = call.send("while the chat was down");
  await setImmediate();
  notice();
  await alice.connect();
  assert.deepEqual([await sent, texts], [true, ["while the chat was down"]]);

  alice.chat.loses = /^frame .*twice/;
  bob.chat.loses = /^frame .*twice/;
  assert.equal(await call.send("lost twice"), true);
  assert.deepEqual([alice.chat.loses, bob.chat.loses, texts.slice(1)], [undefined, undefined, ["lost twice"]]);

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

/** A tunnel client with a fake clock. Its log has the sent messages and the events of its sockets. */
function scripted() {
  const log: string[] = [];
  const timers = new Set<() => void>();
  const chat = { up: true };
  const tunnels = new TunnelClient(
    (message) => {
      if (!chat.up) throw new Error("the chat is down");
      log.push(message.trim());
    },
    {
      timers: {
        setTimeout: (callback) => (timers.add(callback), callback),
        clearTimeout: (timer) => timers.delete(timer as () => void),
      },
    },
  );
  const socket = new tunnels.WebSocket("", "");
  socket.onopen = () => log.push("opened");
  socket.onmessage = ({ data }: { data: string }) => log.push(`message ${data}`);
  socket.onclose = () => log.push("closed");
  const open = log.pop()!;
  const take = async () => {
    await setImmediate();
    return log.splice(0);
  };
  return {
    chat,
    tunnels,
    socket,
    open,
    opened: `opened ${open.split(" ")[1]} 0 0 T`,
    receive(...messages: string[]) {
      for (const message of messages) tunnels.receive(message);
      return take();
    },
    second() {
      for (const fire of [...timers]) if (timers.delete(fire)) fire();
      return take();
    },
  };
}

test("a tunnel opens only after the answer to its own request, which it repeats", async () => {
  const s = scripted();
  assert.deepEqual(await s.receive("opened other 0 0 S", "", "frame", "later T 0 0 ", "frame T x 0 "), []);
  s.chat.up = false;
  assert.deepEqual(await s.second(), []);
  s.chat.up = true;
  assert.deepEqual(await s.second(), [s.open]);
  assert.deepEqual(await s.receive(s.opened, `${s.opened}2`), ["opened"]);
  assert.deepEqual(await s.second(), []);
  assert.deepEqual(await s.receive("frame T 1 0 a b", "frame T 1 0 a b"), ["message a b"]);
  assert.deepEqual(await s.receive("check T 1 0 ", "frame S 2 0 old"), ["ack T 0 1", "close S 0 0"]);
});

test("a tunnel asks for its last frame until the node has confirmed it", async () => {
  const s = scripted();
  await s.receive(s.opened);
  s.socket.send("hang up");
  assert.deepEqual(await s.second(), ["frame T 1 0 hang up", "check T 1 0"]);
  assert.deepEqual(await s.second(), ["check T 1 0"]);
  await s.receive("ack T 0 1 ", "ack T 0 0 ");
  assert.deepEqual(await s.second(), []);
});

test("a tunnel puts frames in order, also behind a check or a close", async () => {
  const s = scripted();
  await s.receive(s.opened);
  assert.deepEqual(await s.receive("frame T 3 0 c", "check T 3 0 ", "frame T 2 0 b"), ["ack T 0 0"]);
  assert.deepEqual(await s.receive("frame T 1 0 a"), ["message a", "message b", "message c"]);
  assert.deepEqual(await s.second(), []);
  assert.deepEqual(await s.receive("close T 4 0 "), []);
  assert.deepEqual(await s.receive("frame T 4 0 d"), ["close T 0 4", "message d", "closed"]);
  assert.deepEqual(await s.second(), []);
});

test("a tunnel holds a limited number and size of early frames", async () => {
  for (const [length, held] of [
    [1, 1_024],
    [262_144, 4],
  ] as const) {
    const s = scripted();
    const early = Array.from({ length: held + 1 }, (_, i) => `frame T ${i + 2} 0 ${"x".repeat(length)}`);
    await s.receive(s.opened, ...early);
    assert.equal((await s.receive("frame T 1 0 a")).length, held + 1);
  }
});

for (const message of ["frame T 2 0 second", "check T 1 0 ", "ack T 1 0 ", "close T 1 0 "])
  test(`a tunnel ends a second after "${message}"`, async () => {
    const s = scripted();
    await s.receive(s.opened, message);
    assert.deepEqual(await s.second(), ["close T 0 0", "closed"]);
    assert.deepEqual(await s.receive("frame T 1 0 late"), ["close T 0 0"]);
  });

test("a tunnel ends at a close", async () => {
  const s = scripted();
  await s.receive(s.opened);
  assert.deepEqual(await s.receive("close T 0 0 "), ["close T 0 0", "closed"]);
});

test("a tunnel ends with its socket, and when the socket refuses a frame", async () => {
  const [ended, refusing] = [scripted(), scripted()];
  for (const s of [ended, refusing]) await s.receive(s.opened);
  ended.tunnels.disconnected();
  refusing.chat.up = false;
  refusing.socket.send("refused");
  for (const s of [ended, refusing]) assert.deepEqual(await s.second(), ["closed"]);
});
