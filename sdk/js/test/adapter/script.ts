/** The fake clock and the fake network of scripted clients. The runner moves the clock and plays the network. */

import type { Socket, SocketConstructor } from "../../src/index.js";
import { emit } from "./lines.js";
import type { Command, Emit } from "./lines.js";

const startMs = 1_800_000_000_000;

/** Resolves when no microtask is left. */
const microtasks = () => new Promise((resolve) => setImmediate(resolve));

type Handler = ((event: object) => void) | undefined;

/** Creating a script replaces the global clocks, timers and `fetch`, which the SDK uses without injection. */
export class Script {
  /** The monotonic clock. It stops while the device sleeps, as in browsers. */
  private now = 0;
  private slept = 0;
  private lastTimer = 0;
  private readonly timers = new Map<number, { at: number; fire: () => void }>();
  private readonly sockets: Socket[] = [];
  private readonly requests: ((command: Command) => void)[] = [];

  constructor() {
    performance.now = () => this.now;
    Date.now = () => startMs + this.now + this.slept;
    Object.assign(globalThis, {
      setTimeout: (fire: () => void, ms = 0) => {
        this.timers.set(++this.lastTimer, { at: this.now + Math.max(Math.ceil(ms), 0), fire });
        return this.lastTimer;
      },
      clearTimeout: (timer: number) => this.timers.delete(timer),
      fetch: (url: string, init: RequestInit) => this.fetch(url, init),
    });
  }

  /** The client of the last command. `fetch` is global, so its requests are attributed to this client. */
  client: string | undefined;

  /** Returns the WebSocket class of one client. */
  webSocket(emitForClient: Emit): SocketConstructor {
    const { sockets } = this;
    const tell: Emit = (event, fields) => emitForClient(event, { ...fields, at: this.now + this.slept });
    return class {
      onopen: unknown;
      onmessage: unknown;
      onclose: unknown;
      onerror: unknown;
      private readonly socket = sockets.push(this);

      constructor(url: string) {
        tell("connect", { socket: this.socket, url });
      }

      send(text: string) {
        tell("sent", { socket: this.socket, text });
      }

      close() {
        tell("close", { socket: this.socket });
      }
    };
  }

  /** Carries out a command of the clock or the network. Returns false for any other command. */
  async handle(command: Command): Promise<boolean> {
    const { ms = 0, socket = 0, request = 0, text = "", code, status } = command;
    const message = status && `Unexpected server response: ${status}`; // the text of the package ws
    const fire = (name: "onopen" | "onmessage" | "onclose", event: object) => {
      (this.sockets[socket - 1]?.[name] as Handler)?.(event);
    };
    if (command.do === "advance") await this.advance(ms);
    else if (command.do === "sleep") this.slept += ms;
    else if (command.do === "opened") fire("onopen", {});
    else if (command.do === "received") fire("onmessage", { data: text });
    else if (command.do === "closed") fire("onclose", { code: code || 1006, message });
    else if (command.do === "responded") this.requests[request - 1]?.(command);
    else return false;
    return true;
  }

  /** Fires each timer that is due within `ms` at its own time, and resolves when the SDK has nothing left to do. */
  async advance(ms: number): Promise<void> {
    const until = this.now + ms;
    for (;;) {
      await microtasks();
      const due = Array.from(this.timers).filter(([, { at }]) => at <= until);
      const [first] = due.sort(([, a], [, b]) => a.at - b.at);
      if (!first) break;
      this.timers.delete(first[0]);
      this.now = first[1].at;
      first[1].fire();
    }
    this.now = until;
  }

  private fetch(url: string, { method, signal }: RequestInit) {
    return new Promise((resolve, reject) => {
      signal?.addEventListener("abort", () => reject(new Error("aborted")));
      const request = this.requests.push(({ status = 0, body = "" }) => {
        const json = () => Promise.resolve(body).then<unknown>(JSON.parse);
        if (status) resolve({ ok: status >= 200 && status < 300, json });
        else reject(new Error("the network has failed"));
      });
      emit("request", { client: this.client, request, method, url, at: this.now + this.slept });
    });
  }
}
