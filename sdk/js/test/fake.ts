/** A fake node for tests: sockets without a network, and a clock that only the test advances. */

import { mock } from "node:test";
import { Client } from "../src/index.js";
import type { Call, ClientFrame, ClientOptions, RingfleetError, ServerFrame } from "../src/index.js";

export class FakeSocket {
  onopen: (() => void) | null = null;
  onmessage: ((event: { data: string }) => void) | null = null;
  onclose: ((event: { code: number; reason: string }) => void) | null = null;
  onerror: ((event: object) => void) | null = null;
  readonly frames: ClientFrame[] = [];
  closed = false;
  /** The milliseconds after which the node answers a ping. */
  pongAfter = 0;

  constructor(
    readonly url: string,
    readonly protocol: string,
  ) {}

  send(data: string): void {
    const frame = JSON.parse(data) as ClientFrame;
    this.frames.push(frame);
    if (frame.ping && this.pongAfter < Infinity)
      setTimeout(() => this.onmessage?.({ data: JSON.stringify({ pong: frame.ping }) }), this.pongAfter);
  }

  close(): void {
    this.closed = true;
  }

  /** The frames that the client has sent since the last call. */
  take(): ClientFrame[] {
    return this.frames.splice(0);
  }

  async say(...frames: ServerFrame[]): Promise<void> {
    for (const frame of frames) this.onmessage?.({ data: JSON.stringify(frame) });
    await settled();
  }

  async lose(code = 1006, reason = ""): Promise<void> {
    this.closed = true;
    this.onclose?.({ code, reason });
    await settled();
  }
}

/** Waits until all microtasks have run. */
export async function settled(): Promise<void> {
  for (let i = 0; i < 20; i++) await Promise.resolve();
}

/** Logs in, and rejects with the first failure instead of waiting for further attempts. */
export const loginOnce = (client: Client): Promise<void> =>
  new Promise((resolve, reject: (error: RingfleetError) => void) => {
    const unlisten = client.on("connection", (state, error) => {
      if (state !== "connecting" || !error) return;
      unlisten();
      reject(error);
      void client.logout();
    });
    client.login().then(resolve, reject);
  });

export interface World {
  readonly client: Client;
  readonly sockets: FakeSocket[];
  /** The last connection. */
  socket(): FakeSocket;
  /** Opens the last connection and welcomes the client. */
  welcome(welcome?: ServerFrame["welcome"]): Promise<FakeSocket>;
  login(welcome?: ServerFrame["welcome"]): Promise<FakeSocket>;
}

/** A client with fake sockets. */
export function world(options: ClientOptions = {}): World {
  const sockets: FakeSocket[] = [];
  class Socket extends FakeSocket {
    constructor(url: string, protocol: string) {
      super(url, protocol);
      sockets.push(this);
    }
  }
  const client = new Client("ws://node.test", { user: "alice", device: "phone", WebSocket: Socket, ...options });
  const self: World = {
    client,
    sockets,
    socket: () => sockets.at(-1)!,
    async welcome(welcome = {}) {
      await settled();
      const socket = self.socket();
      socket.onopen?.();
      await socket.say({ welcome: { user: "alice", stamp: "1", ...welcome } });
      return socket;
    },
    async login(welcome) {
      const done = client.login();
      const socket = await self.welcome(welcome);
      await done;
      socket.take();
      return socket;
    },
  };
  return self;
}

/**
 * Stops the clock for the test that calls it. Returns a function that moves it, in steps, so that each timer fires at
 * its own time.
 */
export function stopClock(): (ms: number) => Promise<void> {
  mock.timers.enable({ apis: ["setTimeout", "Date"], now: 1_000_000 });
  mock.method(performance, "now", Date.now.bind(Date));
  return async (ms) => {
    for (let left = ms; left > 0; left -= 50) {
      mock.timers.tick(Math.min(left, 50));
      await settled();
    }
  };
}

/**
 * Moves only the wall clock, as happens when a device sleeps or a user sets the clock. `mock.reset` undoes the change.
 */
export function moveWallClock(ms: number): void {
  const before = Date.now.bind(Date);
  mock.method(Date, "now", () => before() + ms);
}

/** The view that makes a callee's device ring. */
export const offer = (invitationId: string, caller = "bob", remainingMs = 60_000): ServerFrame => ({
  remote: { invitationId, state: "REMOTE_INVITATION_STATE_INVITATION_RECEIVED", caller, remainingMs },
});

/** The limits of calls in a Welcome. */
export const lasting = { callGraceMs: 60_000, maxAbsenceMs: 1_800_000, maxMessageBytes: 32_768 };

/** A call of alice on another device. */
export const ongoing = { invitationId: "i", side: "SIDE_CALLEE", peer: "bob", legId: 5, talkMs: 3_000 };

/** Gives that call to the leg that has asked for it. Bob holds the call, and it has a time limit. */
export function admit(socket: FakeSocket, more = {}): Promise<void> {
  const { invitationId, legId } = socket.take().find(({ leg }) => leg?.replaces)!.leg!;
  const peers = [{ legId: 7, device: "tablet", connected: true, hold: true }];
  return socket.say({
    leg: { invitationId, legId, peers, joined: { ...ongoing, ...more }, joinable: true, maxTalkMs: 3_600_000 },
  });
}

/** Lets a client that is logged in join that call. */
export async function takeOver(w: World, more = {}): Promise<Call> {
  const joined = w.client.join(ongoing.invitationId);
  await settled();
  const { requestId } = w.socket().frames.find(({ queryCalls }) => queryCalls)!.queryCalls!;
  await w.socket().say({ ongoingCalls: { requestId, calls: [ongoing] } });
  await admit(w.socket(), more);
  return joined;
}
