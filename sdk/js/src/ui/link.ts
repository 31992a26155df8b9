/**
 * The WebRTC connection to one peer: it sends the tracks of the devices, and sorts the tracks that arrive.
 *
 * @module
 */

import { blackTrack } from "./black.js";
import { sources } from "./devices.js";
import type { Devices, Source } from "./devices.js";

/** What a peer sends now. */
export interface PeerMedia extends Partial<Record<Source, MediaStreamTrack>> {
  muted?: boolean;
}

/** WebRTC does not tell a receiver about mute, or which video is a screen, so elements send this message. */
interface Report {
  webrtc?: unknown;
  microphone?: unknown;
  camera?: unknown;
  /** The id of the stream that carries the screen whenever it is shared. */
  screen?: unknown;
}

export class Link {
  /** With one transport for all tracks, a relayed browser needs fewer TURN allocations for each member. */
  readonly connection = new RTCPeerConnection({ bundlePolicy: "max-bundle" });
  /** The last `report` that the peer was sent. */
  reported = "";
  /** Whether the negotiation with this member of a group has failed. */
  failed = false;
  /** When the connection was made, or was last seen connected. */
  private seenAt = performance.now();
  private wasConnected = false;
  private readonly mainStream = new MediaStream();
  private readonly screenStream = new MediaStream();
  private readonly sent = new Map<Source, { sender: RTCRtpSender; track?: MediaStreamTrack }>();
  /** The id of the stream of each track that arrives. */
  private readonly received = new Map<RTCRtpTransceiver, string>();
  private peerReport: Report = {};

  constructor(
    private readonly devices: Devices,
    private readonly changed: () => void,
  ) {
    this.connection.addEventListener("track", ({ track, transceiver, streams: [stream] }) => {
      this.received.set(transceiver, stream?.id ?? "");
      track.onended = () => this.received.delete(transceiver);
      changed();
    });
    this.connection.addEventListener("signalingstatechange", changed);
    this.connection.addEventListener("connectionstatechange", () => {
      if (this.wasConnected) this.seenAt = performance.now();
      this.wasConnected = this.connected;
      changed();
    });
    // Without any track the two sides would have nothing to connect.
    if (!devices.tracks.microphone) this.connection.addTransceiver("audio", { direction: "recvonly" });
    this.sendTracks();
  }

  get connected(): boolean {
    return this.connection.connectionState === "connected";
  }

  /** For how long there has been no path. */
  get downMs(): number {
    return this.connected || this.wasConnected ? 0 : performance.now() - this.seenAt;
  }

  get peerMedia(): PeerMedia {
    const { microphone, camera, screen } = this.peerReport;
    const media: PeerMedia = { muted: microphone === false };
    for (const [{ currentDirection, receiver }, stream] of this.received) {
      if (!currentDirection?.includes("recv")) continue; // the peer has removed the track
      const { track } = receiver;
      if (track.kind === "audio") media.microphone ??= track;
      else if (stream === screen || media.camera) media.screen = track;
      else if (camera !== false) media.camera = track;
    }
    return media;
  }

  /** The message for the peer. `webrtc` must be its first key, so that `isSignal` of every SDK recognizes it. */
  get report(): string {
    const { microphone, camera } = this.devices.on;
    return JSON.stringify({ webrtc: "devices", microphone, camera, screen: this.screenStream.id } satisfies Report);
  }

  receive(text: string): void {
    try {
      const report = JSON.parse(text) as Report;
      if (report.webrtc !== "devices") return;
      this.peerReport = report;
    } catch {
      return; // a message of the app
    }
    this.changed();
  }

  /** Each source keeps its sender, because each new sender makes all later descriptions longer. */
  sendTracks(): void {
    const { connection } = this;
    if (connection.signalingState === "closed") return;
    for (const source of sources) {
      const [track, sent] = [this.devices.tracks[source], this.sent.get(source)];
      if (track === sent?.track) continue;
      const sender =
        sent?.sender ?? connection.addTrack(track!, source === "screen" ? this.screenStream : this.mainStream);
      const entry = { sender, track };
      this.sent.set(source, entry);
      if (!sent) continue;
      const current = () => this.sent.get(source) === entry && connection.signalingState !== "closed";
      const next = track ?? (source === "camera" && blackTrack(current));
      if (next) sender.replaceTrack(next).catch(() => undefined); // it fails if the connection closes meanwhile
      if (source === "screen")
        connection.getTransceivers().find((t) => t.sender === sender)!.direction = track ? "sendrecv" : "recvonly";
    }
  }
}
