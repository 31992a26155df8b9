/**
 * The WebRTC connection to one peer: it sends the tracks of the devices, and sorts the tracks that arrive.
 *
 * @module
 */

import type { Member, MicrophoneState } from "../calls/call.js";
import { blackTrack } from "./black.js";
import { sources } from "./devices.js";
import type { Source, Tracks } from "./devices.js";

/** What a peer sends now. */
export interface PeerMedia extends Tracks {
  /** Why the peer sends no sound. */
  silence?: "muted" | Exclude<MicrophoneState, "ok"> | Member["microphoneSilence"];
}

/** WebRTC does not tell a receiver which video is a screen, so elements send this message. */
interface Report {
  webrtc?: unknown;
  /** The id of the stream that carries the screen whenever it is shared. */
  screen?: unknown;
}

export class Link {
  /** With one transport for all tracks, a relayed browser needs fewer TURN allocations for each member. */
  readonly connection = new RTCPeerConnection({ bundlePolicy: "max-bundle" });
  /** Whether the peer was sent the `report`. */
  reported = false;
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

  /** `expected` returns the sources that the user is likely to open when an early offer is applied, and none later. */
  constructor(
    private readonly changed: () => void,
    expected: () => Source[],
  ) {
    this.connection.addEventListener("track", ({ track, transceiver, streams: [stream] }) => {
      this.received.set(transceiver, stream?.id ?? "");
      const source = track.kind === "audio" ? "microphone" : "camera";
      if (expected().includes(source)) this.reserve(source, transceiver);
      track.onended = () => this.received.delete(transceiver);
      changed();
    });
    this.connection.addEventListener("signalingstatechange", changed);
    this.connection.addEventListener("connectionstatechange", () => {
      if (this.wasConnected) this.seenAt = performance.now();
      this.wasConnected = this.connected;
      changed();
    });
  }

  get connected(): boolean {
    return this.connection.connectionState === "connected";
  }

  /** For how long there has been no path. */
  get downMs(): number {
    return this.connected || this.wasConnected ? 0 : performance.now() - this.seenAt;
  }

  peerMedia(member: Member): PeerMedia {
    const { screen } = this.peerReport;
    const media: PeerMedia = {};
    if (member.microphone !== "ok") media.silence = member.microphone;
    else if (member.muted) media.silence = "muted";
    else media.silence = member.microphoneSilence;
    for (const [{ currentDirection, receiver }, stream] of this.received) {
      if (!currentDirection?.includes("recv")) continue; // the peer has removed the track
      const { track } = receiver;
      if (track.kind === "audio") media.microphone ??= track;
      else if (stream === screen || media.camera) media.screen = track;
      else media.camera = track;
    }
    if (member.cameraOff) media.camera = undefined;
    return media;
  }

  /** The message for the peer. `webrtc` must be its first key, so that `isSignal` of every SDK recognizes it. */
  report(): string {
    return JSON.stringify({ webrtc: "devices", screen: this.screenStream.id } satisfies Report);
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

  /**
   * Asks for the peer's sound even without a microphone. The side that answers first waits for the offer, because a
   * transceiver that it adds earlier would not be matched with the offer's audio.
   */
  receiveAudio(offersFirst: boolean): void {
    const { connection } = this;
    if (!offersFirst && !connection.localDescription) return;
    if (connection.getReceivers().some(({ track }) => track.kind === "audio")) return;
    connection.addTransceiver("audio", { direction: "recvonly" });
  }

  /** Lets the answer announce a source that is not open yet, so that its track needs no further negotiation. */
  private reserve(source: Source, transceiver: RTCRtpTransceiver) {
    const { sender } = transceiver;
    if (this.sent.has(source) || !(sender as Partial<RTCRtpSender>).setStreams) return;
    transceiver.direction = "sendrecv";
    sender.setStreams(this.mainStream);
    this.sent.set(source, { sender });
  }

  /** Each source keeps its sender, because each new sender makes all later descriptions longer. */
  sendTracks(tracks: Tracks, held: boolean): void {
    const { connection } = this;
    for (const source of sources) {
      const [track, sent] = [tracks[source], this.sent.get(source)];
      if (track === sent?.track) continue;
      if (held && !sent) continue; // a new sender could send before connect has paused it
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
