/**
 * One call with its devices and its connection.
 *
 * @module
 */

import type { Call } from "../calls/call.js";
import { connect } from "../webrtc/connect.js";
import { savedChoices, saveChoices } from "./choices.js";
import { Devices } from "./devices.js";
import type { Choices, MediaSources } from "./devices.js";
import { Link } from "./link.js";

/** After this time without devices, the browser is probably showing a prompt. */
const promptMs = 2_000;
/** After this time without media, "reconnecting" would promise too much. */
const stalledMs = 15_000;
const reportAgainMs = 500;

export class Line {
  /** Undefined until the user has dialled or accepted. */
  devices: Devices | undefined;
  link: Link | undefined;
  /** Whether this side has hung up because WebRTC has failed. */
  failed = false;
  /** Whether the call comes from the previous page in this tab. */
  reloaded = false;
  /** Whether the call was answered before the element saw it. */
  private readonly takenOver: boolean;
  private allowsCamera = true;
  private startedAt = Infinity;
  private stoppedAt = Infinity;
  private reported = "";
  private reportTimer: ReturnType<typeof setTimeout> | undefined;

  constructor(
    readonly call: Call,
    private readonly changed: () => void,
  ) {
    this.takenOver = call.state === "active";
    call.on("media", (media) => (this.stoppedAt = media === "stopped" ? performance.now() : Infinity));
    call.on("change", () => this.update());
  }

  get rings(): boolean {
    return this.call.direction === "incoming" && this.call.state === "ringing";
  }

  get over(): boolean {
    return this.call.state === "ending" || this.call.state === "ended";
  }

  get awaitsPermission(): boolean {
    return !this.link && performance.now() - this.startedAt > promptMs;
  }

  get stalled(): boolean {
    return performance.now() - this.stoppedAt > stalledMs;
  }

  accept(camera: boolean): void {
    this.allowsCamera = camera;
    if (this.call.direction === "incoming") void this.call.accept();
  }

  /** Opens the devices, and then connects them. It never rejects. */
  async start(media: MediaSources | undefined): Promise<void> {
    const { call } = this;
    const devices = (this.devices = new Devices(media, () => this.update()));
    this.startedAt = performance.now();
    const fresh = { microphone: true, camera: call.video && this.allowsCamera };
    await devices.start(this.takenOver ? await this.earlierChoices() : fresh);
    if (this.over) return;

    const newConnection = () => {
      this.reported = "";
      this.link = new Link(devices, this.changed);
      return this.link.connection;
    };
    const onError = (error: unknown) => {
      console.error("ringfleet: WebRTC has failed:", error);
      this.failed = true;
      void call.hangUp();
    };
    try {
      // An earlier listener would consume the messages that wait for connect.
      call.on("message", (text, from) => from === call.peer && this.link?.receive(text));
      connect(call, newConnection, { keepTracks: true, onError });
    } catch (error) {
      onError(error);
    }
  }

  /** Only a reload restores the camera. After a move, the user may have turned it off on the other device. */
  private async earlierChoices(): Promise<Choices> {
    const { microphone = true, camera = false } = savedChoices(this.call) ?? {};
    await new Promise((resolve) => setTimeout(resolve)); // the client lists a call before it fires `rejoined`
    return { microphone, camera: camera && this.reloaded };
  }

  private update() {
    const { call, devices, link } = this;
    if (this.over) devices?.close();
    else if (devices) {
      // The screen may show something else by the time that the user resumes the call.
      if (call.held && devices.on.screen) void devices.set("screen", false);
      if (call.joinable) saveChoices(call, devices.on);
      // In Firefox, connect would silence a microphone that opens during a hold only at its next check.
      const { microphone } = devices.tracks;
      if (microphone) microphone.enabled = devices.on.microphone && !call.held && !call.peerHeld;
      link?.sendTracks();
      // Connected media proves that the peer has its listener.
      if (link && call.media === "connected") this.report(link.report);
    }
    this.changed();
  }

  private report(text: string) {
    clearTimeout(this.reportTimer);
    try {
      if (text !== this.reported) void this.call.send(text);
      this.reported = text;
    } catch {
      this.reportTimer = setTimeout(() => this.update(), reportAgainMs); // the call is over its rate of messages
    }
  }
}
