/** A real node for the tests: built once, run on loopback. */

import { execFileSync, spawn } from "node:child_process";
import type { ChildProcess } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

const root = fileURLToPath(new URL("../../../..", import.meta.url));

let binary: string | undefined;

/** The node's binary: TEST_NODE, or built here. */
export function nodeBinary(): string {
  binary ??= process.env.TEST_NODE;
  if (!binary) {
    binary = join(mkdtempSync(join(tmpdir(), "ringfleet-js-")), "node");
    execFileSync("go", ["build", "-o", binary, "./cmd/node"], { cwd: root, stdio: "inherit" });
  }
  return binary;
}

// Each test process uses its own 64 ports, below the kernel's ephemeral ones.
// They lie above 10080, the highest of the ports that browsers and fetch refuse.
let lastPort = 0;

export async function freePort(): Promise<number> {
  for (;;) {
    const port = 10_100 + (process.pid % 300) * 64 + (lastPort++ % 64);
    const server = createServer().listen(port, "127.0.0.1");
    const free = await once(server, "listening").then(
      () => true,
      () => false,
    );
    await new Promise<void>((resolve) => {
      server.close(() => resolve());
    });
    if (free) return port;
  }
}

export class TestNode {
  private process: ChildProcess | undefined;

  /** The working directory, in which a node with tokens keeps its store and its ticket key. */
  private readonly folder = mkdtempSync(join(tmpdir(), "ringfleet-js-"));

  /** The port of the admin address. */
  admin = 0;

  private constructor(
    readonly port: number,
    private readonly flags: string[],
  ) {}

  /** Starts a node on a free port and waits until it is ready. */
  static async start(...flags: string[]): Promise<TestNode> {
    return TestNode.startAt(await freePort(), ...flags);
  }

  /** Like `start`, but on a given port, for flags that name the node's own address. */
  static async startAt(port: number, ...flags: string[]): Promise<TestNode> {
    const node = new TestNode(port, flags);
    await node.restart();
    return node;
  }

  /** Starts nodes that form a cluster, and waits until each node knows all the others. */
  static cluster(size: number, ...flags: string[]): Promise<TestNode[]> {
    return TestNode.clusterOf(Array.from({ length: size }, () => flags));
  }

  /** Like `cluster`, with the flags of each node. */
  static async clusterOf(flags: string[][]): Promise<TestNode[]> {
    const size = flags.length;
    const gossip: string[] = [];
    while (gossip.length < size) gossip.push(`127.0.0.1:${await freePort()}`);
    const keys = join(mkdtempSync(join(tmpdir(), "ringfleet-js-")), "gossip-keys");
    writeFileSync(keys, randomBytes(32).toString("base64"), { mode: 0o600 });
    const nodes: TestNode[] = [];
    for (const [i, address] of gossip.entries()) {
      const cluster = ["--gossip-address", address, "--gossip-keys-file", keys, ...(i ? ["--join", gossip[0]!] : [])];
      nodes.push(await TestNode.start("--name", `node-${i}`, ...cluster, ...flags[i]!));
    }
    const deadline = Date.now() + 60_000;
    while ((await Promise.all(nodes.map((node) => node.members()))).some((members) => members < size)) {
      if (Date.now() > deadline) throw new Error("the nodes form no cluster");
      await new Promise((resolve) => setTimeout(resolve, 50));
    }
    return nodes;
  }

  private async members(): Promise<number> {
    const response = await fetch(`http://127.0.0.1:${this.admin}/status`);
    return ((await response.json()) as { cluster: { members: unknown[] } }).cluster.members.length;
  }

  get url(): string {
    return `ws://127.0.0.1:${this.port}`;
  }

  async restart(): Promise<void> {
    this.admin = await freePort();
    const addresses = { client: this.port, admin: this.admin, peer: await freePort() };
    const flags = Object.entries(addresses).flatMap(([name, port]) => [`--${name}-address`, `127.0.0.1:${port}`]);
    this.process = spawn(nodeBinary(), [...flags, "--gossip-address", "off", "--api-address", "off", ...this.flags], {
      cwd: this.folder,
      env: {},
      stdio: ["ignore", "ignore", "inherit"],
    });
    const deadline = Date.now() + 60_000;
    for (;;) {
      const ready = await fetch(`http://127.0.0.1:${this.admin}/readyz`).then(
        (r) => r.ok,
        () => false,
      );
      if (ready) return;
      if (Date.now() > deadline || this.process.exitCode !== null) throw new Error("the node does not start");
      await new Promise((resolve) => setTimeout(resolve, 50));
    }
  }

  /** Kills the process. */
  async kill(): Promise<void> {
    const { process } = this;
    this.process = undefined;
    if (!process || process.exitCode !== null) return;
    process.kill("SIGKILL");
    await once(process, "exit");
  }
}
