/**
 * The device's end of the envelope that docs/clients/protocol-tunnels.md specifies.
 *
 * @module
 */

import { afterWith } from "./clock.js";
import type { After, TimerFunctions } from "./clock.js";
import type { Socket, SocketConstructor } from "./socket.js";
import { later } from "./tunnel.js";

/** The time after which a tunnel asks again for an answer that is missing. */
const repeatMs = 1_000;
/** How long a tunnel waits for a frame that another message has overtaken. */
const gapMs = 1_000;
/** These limit the frames that wait for an earlier frame. A further one counts as lost. */
const maxEarly = 1_024;
const maxEarlyLength = 1_048_576;

const header = /^(opened|frame|check|ack|close) (\S{1,32}) (\d+) (\d+)(?: |$)/;

/** What the tunnels of one socket share. */
interface Shared {
  readonly tunnels: Set<NumberedTunnel>;
  readonly after: After;
  /** Sends a message, and reports whether the socket has taken it. */
  post(kind: string, id: string, sent?: number, received?: number, text?: string): boolean;
}

/**
 * Carries the connections of one client in a socket that belongs to your platform. Your server passes the messages to a
 * `TunnelServer`. The socket may lose, repeat, delay and reorder them. A missing message makes the client reconnect,
 * and its calls go on.
 */
export class TunnelClient {
  /** The value for the client's option `WebSocket`. */
  readonly WebSocket: SocketConstructor;
  private readonly shared: Shared;

  /**
   * @param send Sends a text to your server. While the socket is down, it should drop the text or throw.
   * @param options `timers` is as in the client's options.
   */
  constructor(send: (message: string) => void, options: { timers?: TimerFunctions } = {}) {
    const shared: Shared = {
      tunnels: new Set(),
      after: afterWith(options.timers),
      post(kind, id, sent = 0, received = 0, text = "") {
        try {
          send(`${kind} ${id} ${sent} ${received} ${text}`);
          return true;
        } catch {
          return false;
        }
      },
    };
    this.shared = shared;
    this.WebSocket = class extends NumberedTunnel {
      constructor() {
        super(shared);
      }
    };
  }

  /** Handles a text of the `TunnelServer`, and ignores any other text. */
  receive(message: string): void {
    const [fields, kind, id, sent, received] = header.exec(message) ?? [];
    if (!fields || !kind || !id) return;
    const text = message.slice(fields.length);
    const tunnels = Array.from(this.shared.tunnels);
    if (kind === "opened") {
      tunnels.find((t) => t.request === id)?.open(text);
      return;
    }
    const tunnel = tunnels.find((t) => t.id === id);
    if (tunnel) tunnel.receive(kind, Number(sent), Number(received), text);
    else this.shared.post("close", id);
  }

  /** Reports that your socket has ended. The client then opens a new tunnel. */
  disconnected(): void {
    for (const tunnel of Array.from(this.shared.tunnels)) tunnel.lose("the platform's socket has ended");
  }
}

/** One connection of the client. */
class NumberedTunnel implements Socket {
  onopen: (() => void) | undefined = undefined;
  onmessage: ((event: { data: string }) => void) | undefined = undefined;
  onclose: ((event: { reason: string }) => void) | undefined = undefined;
  onerror: unknown = undefined;
  /** It only has to differ from the ids of earlier pages, so it need not be secret. */
  readonly request = `r${Math.random().toString(36).slice(2)}`;
  /** It is empty until the node has answered. */
  id = "";
  private sent = 0;
  private received = 0;
  private confirmed = 0;
  /** The number of frames that the node has sent. */
  private announced = 0;
  private closing = false;
  /** The frames that wait for an earlier frame, by their number. */
  private readonly early = new Map<number, string>();
  private earlyLength = 0;
  private cancelGap: (() => void) | undefined;
  private cancelTimer: (() => void) | undefined;
  private readonly shared: Shared;

  constructor(shared: Shared) {
    this.shared = shared;
    shared.tunnels.add(this);
    this.ask();
  }

  send(frame: string): void {
    if (!this.shared.tunnels.has(this)) return;
    this.sent++;
    this.awaitAnswer();
    if (!this.post("frame", frame)) this.end("the platform's socket has refused a message");
  }

  close(): void {
    if (this.forget() && this.id) this.post("close");
  }

  open(id: string): void {
    if (this.id) return;
    this.id = id;
    later(() => this.onopen?.());
  }

  receive(kind: string, sent: number, received: number, text: string): void {
    this.confirmed = Math.max(this.confirmed, received);
    this.announced = Math.max(this.announced, sent);
    if (kind === "close") this.closing = true;
    else if (kind === "frame" && sent === this.received + 1) this.pass(text);
    else if (kind === "frame" && sent > this.received) this.hold(sent, text);

    if (this.received < this.announced) {
      this.cancelGap ??= this.shared.after(gapMs, () => {
        this.end("a message of the tunnel was lost");
      });
    } else if (this.closing) this.end("the node has closed the tunnel");
    if (kind === "check") this.post("ack");
  }

  /** Ends the tunnel, and tells only the client. */
  lose(reason: string): void {
    if (this.forget()) later(() => this.onclose?.({ reason }));
  }

  /** Passes on the next frame, and those that have waited for it. */
  private pass(next: string): void {
    this.cancelGap?.();
    this.cancelGap = undefined;
    let frame: string | undefined = next;
    while (frame !== undefined) {
      const data = frame;
      later(() => this.onmessage?.({ data }));
      this.received++;
      frame = this.early.get(this.received + 1);
      this.early.delete(this.received + 1);
      this.earlyLength -= frame?.length ?? 0;
    }
  }

  private hold(number: number, frame: string): void {
    const isFull = this.early.size === maxEarly || this.earlyLength + frame.length > maxEarlyLength;
    if (isFull || this.early.has(number)) return;
    this.early.set(number, frame);
    this.earlyLength += frame.length;
  }

  /** Ends the tunnel, and tells both the client and the node. */
  private end(reason: string): void {
    this.lose(reason);
    this.post("close");
  }

  /** Returns false if the tunnel had already ended. */
  private forget(): boolean {
    this.cancelTimer?.();
    this.cancelGap?.();
    return this.shared.tunnels.delete(this);
  }

  private post(kind: string, text?: string): boolean {
    return this.shared.post(kind, this.id, this.sent, this.received, text);
  }

  /** Asks the node for what is missing: the answer to the request, or the confirmation of the frames. */
  private ask(): void {
    if (this.id && this.confirmed >= this.sent) return;
    this.awaitAnswer();
    if (this.id) this.post("check");
    else this.shared.post("open", this.request);
  }

  private awaitAnswer(): void {
    this.cancelTimer ??= this.shared.after(repeatMs, () => {
      this.cancelTimer = undefined;
      this.ask();
    });
  }
}
