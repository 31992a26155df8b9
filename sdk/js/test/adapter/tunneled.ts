import { WebSocket } from "ws";
import { TunnelClient } from "../../src/index.js";
import type { Socket } from "../../src/platform/socket.js";

type Listener = ((event: unknown) => void) | undefined;

/** Opens a WebSocket that stands for a platform's socket, and a tunnel in it. */
export class Tunneled implements Socket {
  onopen: Listener;
  onmessage: Listener;
  onclose: Listener;
  onerror: Listener;
  private readonly platform: WebSocket;
  private tunnel: Socket | undefined;

  constructor(url: string, protocol: string) {
    const platform = new WebSocket(url, protocol);
    this.platform = platform;
    const tunnels = new TunnelClient((message) => {
      platform.send(message);
      if (message.startsWith("close ")) platform.close();
    });
    platform.onopen = () => {
      this.tunnel = new tunnels.WebSocket(url, protocol);
      this.tunnel.onopen = (event: unknown) => this.onopen?.(event);
      this.tunnel.onmessage = (event: unknown) => this.onmessage?.(event);
      this.tunnel.onclose = (event: unknown) => this.onclose?.(event);
    };
    platform.onmessage = ({ data }) => tunnels.receive(data as string);
    platform.onerror = () => undefined; // the close event follows
    platform.onclose = (event) => (this.tunnel ? tunnels.disconnected() : this.onclose?.(event));
  }

  send(frame: string): void {
    this.tunnel!.send(frame);
  }

  close(): void {
    (this.tunnel ?? this.platform).close();
  }
}
