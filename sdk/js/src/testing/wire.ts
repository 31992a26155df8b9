/**
 * A connection without a network. It delivers frames in microtasks, so that a test need not advance its fake timers.
 *
 * @module
 */

import type { SocketConstructor } from "../platform/socket.js";
import type { ClientFrame, ServerFrame } from "../wire/frames.js";

export interface Wire {
  readonly WebSocket: SocketConstructor;
  /** Sends a frame to the client. Without a connection the frame is lost. */
  readonly send: (frame: ServerFrame) => void;
  /** Closes the connection with a close code. */
  readonly close: (code: number) => void;
  /** While the wire is down, no connection opens. */
  readonly setDown: (down: boolean) => void;
  /** Resolves when no frame is on its way, and the client's listeners have run. */
  readonly idle: () => Promise<void>;
}

/** The close code of a connection that was lost. */
const abnormalClosure = 1006;

/** No reaction of the client to a frame takes this many microtasks. */
const quietMicrotasks = 100;

export function newWire(receive: (frame: ClientFrame) => void): Wire {
  const steps: (() => void)[] = [];
  let stepsTaken = 0;
  let timer: ReturnType<typeof setTimeout> | undefined;
  let current: ScriptedSocket | undefined;
  let isDown = false;

  const takeSteps = () => {
    for (let step = steps.shift(); step; step = steps.shift()) {
      stepsTaken++;
      step();
    }
    clearTimeout(timer);
    timer = undefined;
  };

  /** The timer serves a test that advances its fake timers synchronously, because no microtask runs meanwhile. */
  const later = (step: () => void) => {
    steps.push(step);
    timer ??= setTimeout(takeSteps, 0);
    void Promise.resolve().then(takeSteps);
  };

  class ScriptedSocket {
    onopen: (() => void) | null = null;
    onmessage: ((event: { data: string }) => void) | null = null;
    onclose: ((event: { code: number; reason: string }) => void) | null = null;
    onerror: unknown = null;

    constructor() {
      later(() => connect(this));
    }

    send(data: string): void {
      if (current === this) later(() => receive(JSON.parse(data) as ClientFrame));
    }

    close(): void {
      later(() => {
        if (current === this) current = undefined;
      });
    }
  }

  const close = (code: number) => {
    const socket = current;
    current = undefined;
    later(() => socket?.onclose?.({ code, reason: "" }));
  };

  const connect = (socket: ScriptedSocket) => {
    current = socket;
    if (isDown) close(abnormalClosure);
    else socket.onopen?.();
  };

  return {
    WebSocket: ScriptedSocket,
    close,
    send(frame) {
      const socket = current;
      const data = JSON.stringify(frame);
      later(() => socket?.onmessage?.({ data }));
    },
    setDown(down) {
      isDown = down;
      if (down) close(abnormalClosure);
    },
    async idle() {
      for (let quiet = 0; quiet < quietMicrotasks; quiet++) {
        const before = stepsTaken;
        await Promise.resolve();
        if (stepsTaken !== before) quiet = 0;
      }
    },
  };
}
