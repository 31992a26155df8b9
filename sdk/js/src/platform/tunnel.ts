import type { Socket, SocketConstructor } from "./socket.js";

/** One connection to a node, inside a connection that belongs to your platform. Frames may be empty strings. */
export interface Tunnel {
  send(frame: string): void;
  /** Tells your server to close the attachment. The client calls it at most once, and not after `closed`. */
  close(): void;
}

/** What your code reports about a {@link Tunnel}. */
export interface TunnelEvents {
  /** A frame of the node has arrived. */
  received(frame: string): void;
  /** The tunnel or your connection has ended. The client then opens a new tunnel. */
  closed(): void;
}

/**
 * Returns a value for the client's option `WebSocket` that sends all frames over your own connection. The client calls
 * `open` for its login and for each reconnect, and uses one tunnel at a time. While your connection is down, `open` or
 * `send` should throw.
 *
 * It suits a server that calls `Node.Attach`, and a connection that neither loses nor keeps a frame. For any other
 * connection use a `TunnelClient`.
 */
export function tunneled(open: (events: TunnelEvents) => Tunnel): SocketConstructor {
  return class implements Socket {
    onopen: (() => void) | undefined = undefined;
    onmessage: ((event: { data: string }) => void) | undefined = undefined;
    onclose: ((event: { reason: string }) => void) | undefined = undefined;
    onerror: unknown = undefined;
    private tunnel: Tunnel | undefined;
    private ended = false;

    constructor() {
      try {
        this.tunnel = open({
          received: (frame) => {
            this.receive(frame);
          },
          closed: () => {
            this.tunnel = undefined;
            this.lose("the tunnel was closed");
          },
        });
      } catch (error) {
        this.lose(String(error));
      }
      later(() => {
        if (!this.ended) this.onopen?.();
      });
    }

    send(frame: string): void {
      try {
        if (!this.ended) this.tunnel?.send(frame);
      } catch (error) {
        this.lose(String(error));
      }
    }

    close(): void {
      if (this.ended) return;
      this.ended = true;
      try {
        this.tunnel?.close();
      } catch {
        // The platform's connection is down, which has ended the tunnel anyway.
      }
    }

    private receive(frame: string): void {
      const isPing = frame === "";
      if (isPing) this.send("");
      else if (!this.ended) later(() => this.onmessage?.({ data: frame }));
    }

    private lose(reason: string): void {
      if (this.ended) return;
      this.close();
      later(() => this.onclose?.({ reason }));
    }
  };
}

/** The client expects no event of a socket while it calls that socket. */
export function later(report: () => void): void {
  void Promise.resolve().then(report);
}
