/**
 * Puts devices at a distance from a node, its relay and each other. All traffic stays on loopback, and passes through
 * proxies that delay it and record it.
 */

import { createHmac } from "node:crypto";
import { createSocket } from "node:dgram";
import type { Socket } from "node:dgram";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { WebSocket, WebSocketServer } from "ws";
import type { CallMessage } from "../src/wire/frames.js";
import { freePort, TestNode } from "./node.js";

export interface Frame {
  /** The device's name in the URL. */
  device: string;
  /** Whether the device has sent the frame. */
  up: boolean;
  /** When it has reached the proxy. */
  at: number;
  body: Record<string, Record<string, unknown> | undefined> & { callMessage?: CallMessage };
}

/** Matches a host candidate in a description or a message, up to its address, its address, and its port. */
const hostCandidate = /(candidate:\S+ \d+ \w+ \d+) (\S+) (\d+)(?= typ host)/gi;

const turnSecret = "0123456789abcdef".repeat(4);

const asFlags = (settings: object) => Object.entries(settings).map(([name, value]) => `--${name}=${value}`);

export class Far {
  readonly frames: Frame[] = [];
  /** It may change a frame, or return a promise for which the frame and all later ones of its direction wait. */
  intercept: (frame: Frame) => unknown = () => undefined;
  /** It may return a promise for which the TURN hook's answer waits. */
  delayHook: () => unknown = () => undefined;
  private readonly hook = createServer((_, response) => void this.credential().then((text) => response.end(text)));
  private readonly server = new WebSocketServer({ host: "127.0.0.1", port: 0 });
  private readonly sockets: Socket[] = [];
  private readonly folder = mkdtempSync(join(tmpdir(), "ringfleet-far-"));
  private node!: TestNode;
  /** A second node, whose relay plays the hosted TURN service. */
  private service?: TestNode;
  private relayUrl = "";

  private constructor(private readonly oneWayMs: number) {}

  /** Each device has the given round trip to the node, to the relay, and directly to another device. */
  static async start(roundTripMs: number, relay: "none" | "optional" | "only", ...flags: string[]): Promise<Far> {
    const far = new Far(roundTripMs / 2);
    await once(far.server, "listening");
    await once(far.hook.listen(0, "127.0.0.1"), "listening");
    const relayPort = await freePort();
    const secret = join(far.folder, "secret");
    writeFileSync(secret, turnSecret);
    const hookSecret = join(far.folder, "hook-secret");
    writeFileSync(hookSecret, `whsec_${Buffer.from(turnSecret).toString("base64")}`);
    far.relayUrl = roundTripMs
      ? `turn:127.0.0.1:${await far.delayPackets(relayPort)}`
      : `turn:127.0.0.1:${relayPort}?transport=tcp`;
    const service = {
      "relay-address": `127.0.0.1:${relayPort}`,
      "relay-public-ip": "127.0.0.1",
      "relay-allowed-peers": "127.0.0.1",
      "turn-secret-file": secret,
      "ice-servers": far.relayUrl,
    };
    const hook = {
      "turn-hook-url": `http://127.0.0.1:${(far.hook.address() as AddressInfo).port}`,
      "turn-hook-secret-file": hookSecret,
      "ice-relay-only": relay === "only",
    };
    if (relay !== "none") {
      far.service = await TestNode.start("--log-level", "error", ...asFlags(service));
      flags.push(...asFlags(hook));
    }
    far.node = await TestNode.start("--log-level", "error", ...flags);
    far.server.on("connection", (socket, request) => far.connect(socket, request.url!));
    return far;
  }

  url(device: string): string {
    return `ws://127.0.0.1:${(this.server.address() as AddressInfo).port}/${device}`;
  }

  async close(): Promise<void> {
    for (const client of this.server.clients) client.terminate();
    this.server.close();
    for (const socket of this.sockets.splice(0)) socket.close();
    await Promise.all([this.node.kill(), this.service?.kill()]);
    this.hook.close();
    rmSync(this.folder, { recursive: true });
  }

  private async credential(): Promise<string> {
    await this.delayHook();
    const username = `${Math.floor(Date.now() / 1_000) + 600}:0123456789abcdef`;
    const credential = createHmac("sha1", turnSecret).update(username).digest("base64");
    return JSON.stringify({ iceServers: [{ urls: this.relayUrl, username, credential }] });
  }

  /** Returns a port from which packets reach the target port later, and their replies, too. */
  private async delayPackets(target: number): Promise<number> {
    const open = () => this.sockets[this.sockets.push(createSocket("udp4").on("error", () => undefined)) - 1]!;
    const forward = (from: Socket, packet: Buffer, port: number) =>
      setTimeout(() => this.sockets.includes(from) && from.send(packet, port, "127.0.0.1"), this.oneWayMs);
    const front = open();
    const backs = new Map<number, Socket>();
    front.on("message", (packet, { port }) => {
      if (!backs.has(port)) {
        const back = open().bind(0, "127.0.0.1");
        backs.set(port, back);
        back.on("message", (reply) => forward(front, reply, port));
      }
      forward(backs.get(port)!, packet, target);
    });
    await once(front.bind(0, "127.0.0.1"), "listening");
    return front.address().port;
  }

  /** Replaces each host candidate with a port that delays its packets. Other interfaces get a port that leads nowhere. */
  private async moveAway(text: string): Promise<string> {
    const ports: number[] = [];
    for (const [, prefix, address, port] of text.matchAll(hostCandidate)) {
      const works = address === "127.0.0.1" && /udp/i.test(prefix!);
      ports.push(works ? await this.delayPackets(Number(port)) : 9);
    }
    return text.replace(hostCandidate, (_, prefix: string) => `${prefix} 127.0.0.1 ${ports.shift()!}`);
  }

  private connect(client: WebSocket, url: string) {
    const device = url.split("/")[1]!;
    const node = new WebSocket(`${this.node.url}/v1/connect`, client.protocol);
    const pass = (from: WebSocket, to: WebSocket, up: boolean) => {
      let queue: Promise<unknown> = up ? once(node, "open").catch(() => undefined) : Promise.resolve();
      from.on("message", (data: Buffer) => {
        const frame = { device, up, at: Date.now(), body: JSON.parse(data.toString()) as Frame["body"] };
        this.frames.push(frame);
        const due = this.oneWayMs && new Promise((resolve) => setTimeout(resolve, this.oneWayMs));
        queue = queue.then(async () => {
          await this.intercept(frame);
          const text = JSON.stringify(frame.body);
          const moved = up || !this.oneWayMs ? text : await this.moveAway(text);
          await due;
          if (to.readyState === WebSocket.OPEN) to.send(moved);
        });
      });
      from.on("error", () => undefined);
      from.on("close", () => void queue.then(() => to.terminate()));
    };
    pass(client, node, true);
    pass(node, client, false);
  }
}
