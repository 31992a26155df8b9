/**
 * One call with its devices and its connections.
 *
 * @module
 */

import type { Call, CallOutcome } from "../calls/call.js";
import { isOver } from "../calls/call.js";
import { connect } from "../webrtc/connect.js";
import { savedChoices, saveChoices } from "./choices.js";
import { Devices } from "./devices.js";
import type { Choices, MediaSources } from "./devices.js";
import { Link } from "./link.js";

/** After this time without devices, the browser is probably showing a prompt. */
const promptMs = 2_000;
/** After this time without media, "reconnecting" would promise too much. */
export const stalledMs = 15_000;
const reportAgainMs = 500;

export class Line {
  /** Undefined until the user has dialled or accepted. */
  devices: Devices | undefined;
  /** The last connection to each user. */
  readonly links = new Map<string, Link>();
  /** Whether the form that adds a user is open. */
  asking = false;
  /** The last add that has not brought its user into the call, until the message about it is dismissed. */
  failedAdd: { user: string; outcome?: CallOutcome; error?: unknown } | undefined;
  /** Whether this side has hung up because WebRTC has failed. */
  failed = false;
  /** Whether the call comes from the previous page in this tab. */
  reloaded = false;
  /** Whether the call was answered before the element saw it. */
  private readonly takenOver: boolean;
  private allowsCamera = true;
  private startedAt = Infinity;
  private stoppedAt = Infinity;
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
    return isOver(this.call);
  }

  get awaitsPermission(): boolean {
    return !this.links.size && performance.now() - this.startedAt > promptMs;
  }

  get stalled(): boolean {
    return performance.now() - this.stoppedAt > stalledMs;
  }

  accept(camera: boolean): void {
    this.allowsCamera = camera;
    if (this.call.direction === "incoming") void this.call.accept();
  }

  ask(asking: boolean): void {
    this.asking = asking;
    this.failedAdd = undefined;
    this.changed();
  }

  /** Adds a user to the call. It never rejects. */
  async add(user: string): Promise<void> {
    this.ask(false);
    try {
      const outcome = await this.call.add(user);
      if (outcome.outcome !== "accepted") this.failedAdd = { user, outcome };
    } catch (error) {
      this.failedAdd = { user, error };
    }
    this.changed();
  }

  dismissProblem(): void {
    if (this.failedAdd) this.ask(this.asking);
    else this.devices?.dismissProblems();
  }

  /** Opens the devices, and then connects them. It never rejects. */
  async start(media: MediaSources | undefined): Promise<void> {
    const { call } = this;
    const devices = (this.devices = new Devices(media, () => this.update()));
    this.startedAt = performance.now();
    const fresh = { microphone: true, camera: call.video && this.allowsCamera };
    await devices.start(this.takenOver ? await this.earlierChoices() : fresh);
    if (this.over) return;

    const newConnection = (user: string) => {
      const link = new Link(devices, () => this.update());
      this.links.set(user, link);
      return link.connection;
    };
    const onError = (error: unknown) => {
      console.error("ringfleet: WebRTC has failed:", error);
      this.failed = true;
      void call.hangUp();
    };
    const onMemberError = (error: unknown, user: string) => {
      console.error("ringfleet: WebRTC has failed for a member:", user, error);
      const link = this.links.get(user);
      if (link) link.failed = true;
      this.changed();
    };
    try {
      // An earlier listener would consume the messages that wait for connect.
      call.on("message", (text, from) => this.links.get(from)?.receive(text));
      connect(call, newConnection, { keepTracks: true, onError, onMemberError });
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
    const { call, devices, links } = this;
    if (this.over) devices?.close();
    else if (devices) {
      // The screen may show something else by the time that the user resumes the call.
      if (call.held && devices.on.screen) void devices.set("screen", false);
      if (call.joinable) saveChoices(call, devices.on);
      // In Firefox, connect would silence a microphone that opens during a hold only at its next check.
      const { microphone } = devices.tracks;
      if (microphone) microphone.enabled = devices.on.microphone && !call.held && !call.peerHeld;
      for (const [user, link] of links) {
        link.sendTracks();
        if (link.connected) this.report(user, link); // connected media proves that the peer has its listener
      }
    }
    this.changed();
  }

  private report(to: string, link: Link) {
    try {
      if (link.report !== link.reported) void this.call.send(link.report, { to });
      link.reported = link.report;
    } catch {
      clearTimeout(this.reportTimer);
      this.reportTimer = setTimeout(() => this.update(), reportAgainMs); // the call is over its rate of messages
    }
  }
}
