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
 * `open` for its login and for each reconnect. While your connection is down, `open` may wait or throw.
 */
export function tunneled(open: (events: TunnelEvents) => Tunnel | Promise<Tunnel>): SocketConstructor {
  return class implements Socket {
    onopen: (() => void) | undefined = undefined;
    onmessage: ((event: { data: string }) => void) | undefined = undefined;
    onclose: ((event: { reason: string }) => void) | undefined = undefined;
    onerror: unknown = undefined;
    private tunnel: Tunnel | undefined;
    private endedBy: "client" | "platform" | undefined;

    constructor() {
      this.connect().catch((error: unknown) => {
        this.lose(String(error));
      });
    }

    send(frame: string): void {
      try {
        if (!this.endedBy) this.tunnel?.send(frame);
      } catch (error) {
        this.lose(String(error));
      }
    }

    close(): void {
      if (this.endedBy) return;
      this.endedBy = "client";
      try {
        this.tunnel?.close();
      } catch {
        // The platform's connection is down, which has ended the tunnel anyway.
      }
    }

    private async connect(): Promise<void> {
      this.tunnel = await open({
        received: (frame) => {
          if (this.endedBy) return;
          // An empty frame is the node's ping.
          if (!frame) this.send("");
          else later(() => this.onmessage?.({ data: frame }));
        },
        closed: () => {
          this.lose("the tunnel was closed");
        },
      });
      if (!this.endedBy) this.onopen?.();
      else if (this.endedBy === "client") this.tunnel.close();
    }

    private lose(reason: string): void {
      if (this.endedBy) return;
      this.endedBy = "platform";
      later(() => this.onclose?.({ reason }));
    }
  };
}

/** The client expects no event of a socket while it calls that socket. */
function later(report: () => void): void {
  void Promise.resolve().then(report);
}
