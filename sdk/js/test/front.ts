/**
 * A reverse proxy in front of the nodes, as deployments have one. It serves the test page, and lets a test disturb the
 * connection of one client. The query of a WebSocket's URL has the port of the node and the name of the client:
 * ?8080.alice
 */

import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { createServer, request as forward } from "node:http";
import type { IncomingMessage } from "node:http";
import { connect } from "node:net";
import type { AddressInfo } from "node:net";
import type { Duplex } from "node:stream";
import { fileURLToPath } from "node:url";

const root = fileURLToPath(new URL("../..", import.meta.url));

/** The built package is served where the sources' imports look for it. */
const folders: Record<string, string> = { src: "dist/esm", test: "build/test" };

const page = '<!doctype html><title>ringfleet</title><script type="module" src="/test/page.js"></script>';

type Direction = "up" | "down";

/** The name of a frame: its direction and kind, and what it is about, like "up accept" or "down local CANCELED". */
const nameOf = (line: Line, direction: Direction, text: string) => {
  const frame = JSON.parse(text) as Record<string, Record<string, unknown>>;
  const [kind = "", body = {}] = Object.entries(frame)[0] ?? [];
  const words: unknown[] = [direction, kind];
  if (kind === "word") words.push(Object.keys(body).find((key) => key !== "invitationId"));
  else if (kind === "answer") words.push(line.requests.get(body.requestId));
  else if (direction === "up") line.requests.set(body.requestId, kind);
  else if (body.settled) words.push("settled");
  else if (body.confirmDevice) words.push("confirm");
  else if (body.state) words.push((body.state as string).replace(/^.*_INVITATION_STATE_/, ""));
  return words.join(" ");
};

/** Splits a stream into WebSocket frames; text is undefined for control frames. */
const splitter = (handle: (frame: Buffer, text: string | undefined) => void) => {
  let rest = Buffer.alloc(0);
  return (chunk: Buffer) => {
    rest = Buffer.concat([rest, chunk]);
    for (;;) {
      if (rest.length < 2) return;
      const short = rest[1]! & 127;
      const header = 2 + (short === 126 ? 2 : short === 127 ? 8 : 0);
      const start = header + (rest[1]! & 128 ? 4 : 0);
      if (rest.length < start) return;
      const length = short === 126 ? rest.readUInt16BE(2) : short === 127 ? Number(rest.readBigUInt64BE(2)) : short;
      if (rest.length < start + length) return;
      const frame = rest.subarray(0, start + length);
      rest = rest.subarray(start + length);
      const mask = frame.subarray(header, start);
      const payload = Buffer.from(frame.subarray(start));
      if (mask.length) payload.forEach((byte, i) => (payload[i] = byte ^ mask[i % 4]!));
      handle(frame, (frame[0]! & 15) === 1 ? payload.toString() : undefined);
    }
  };
};

/** The proxy's state for one client, over all its connections. */
interface Line {
  /** The kinds of its requests, by their ids. */
  readonly requests: Map<unknown, string>;
  readonly connections: Set<Connection>;
  /** The frame to lose together with its connection. */
  loses?: string;
  /** Whether to block new connections after that frame is lost. */
  blocks: boolean;
  blocked: boolean;
}

interface Connection {
  silent: boolean;
  cut(): void;
}

export class Front {
  private readonly lines = new Map<string, Line>();
  private readonly server = createServer((request, response) => {
    if (request.method === "POST") {
      const { method, url: path = "", headers } = request;
      const toNode = forward({ host: "127.0.0.1", port: parseInt(path.split("?")[1]!), method, path, headers });
      toNode.on("response", (answer) => answer.pipe(response.writeHead(answer.statusCode!)));
      request.pipe(toNode).on("error", () => response.destroy());
      return;
    }
    const [, folder = "", file = ""] = /^\/(src|test)\/([\w-]+\.js)$/.exec(request.url ?? "") ?? [];
    const text = folder ? readFile(`${root}${folders[folder]}/${file}`) : Promise.resolve(page);
    text.then(
      (body) => response.setHeader("Content-Type", folder ? "text/javascript" : "text/html").end(body),
      () => response.writeHead(404).end(),
    );
  });

  static async start(): Promise<Front> {
    const front = new Front();
    front.server.on("upgrade", (request, socket, head) => {
      front.connect(request, socket, head);
    });
    await once(front.server.listen(0, "127.0.0.1"), "listening");
    return front;
  }

  get url(): string {
    return `http://127.0.0.1:${(this.server.address() as AddressInfo).port}`;
  }

  private line(name: string): Line {
    let line = this.lines.get(name);
    if (!line)
      this.lines.set(name, (line = { requests: new Map(), connections: new Set(), blocks: false, blocked: false }));
    return line;
  }

  private connect(request: IncomingMessage, client: Duplex, head: Buffer): void {
    const name = new URL(request.url!, this.url).search.slice(1);
    const line = this.line(name);
    if (line.blocked) {
      client.destroy();
      return;
    }
    const node = connect(parseInt(name), "127.0.0.1");
    const connection: Connection = {
      silent: false,
      cut: () => {
        line.connections.delete(connection);
        client.destroy();
        node.destroy();
      },
    };
    line.connections.add(connection);
    for (const socket of [client, node]) {
      socket.on("error", connection.cut);
      socket.on("close", connection.cut);
    }
    const relay = (to: Duplex, direction: Direction) =>
      splitter((frame, text) => {
        if (connection.silent) return;
        if (text !== undefined && nameOf(line, direction, text) === line.loses) {
          line.loses = undefined;
          line.blocked = line.blocks;
          connection.cut();
        } else if (line.connections.has(connection)) to.write(frame);
      });
    const lines = [`GET ${request.url} HTTP/1.1`];
    for (let i = 0; i < request.rawHeaders.length; i += 2) {
      const [key, value] = [request.rawHeaders[i]!, request.rawHeaders[i + 1]!];
      if (!/^sec-websocket-extensions$/i.test(key)) lines.push(`${key}: ${value}`);
    }
    node.write(lines.join("\r\n") + "\r\n\r\n");
    const up = relay(node, "up");
    up(head);
    client.on("data", up);
    let answer = Buffer.alloc(0);
    const answered = (chunk: Buffer) => {
      answer = Buffer.concat([answer, chunk]);
      const end = answer.indexOf("\r\n\r\n") + 4;
      if (end < 4) return;
      node.off("data", answered);
      const down = relay(client, "down");
      node.on("data", down);
      client.write(answer.subarray(0, end));
      down(answer.subarray(end));
    };
    node.on("data", answered);
  }

  /** Cuts a client's connection at a frame, which is lost. With `block` new connections are refused afterwards. */
  lose(name: string, frame: string, block = false): void {
    Object.assign(this.line(name), { loses: frame, blocks: block });
  }

  /** Reports whether the frame given to {@link lose} has come. */
  lost(name: string): boolean {
    return this.line(name).loses === undefined;
  }

  /** Ends a client's connections, and refuses new ones until {@link unblock}. */
  block(name: string): void {
    const line = this.line(name);
    line.blocked = true;
    for (const connection of line.connections) connection.cut();
  }

  unblock(name: string): void {
    this.line(name).blocked = false;
  }

  /**
   * Drops all frames of a client's current connections, which stay open, and refuses new ones until {@link unblock}.
   */
  silence(name: string): void {
    this.line(name).blocked = true;
    for (const connection of this.line(name).connections) connection.silent = true;
  }

  close(): void {
    for (const name of this.lines.keys()) this.block(name);
    this.server.close();
    this.server.closeAllConnections();
  }
}
