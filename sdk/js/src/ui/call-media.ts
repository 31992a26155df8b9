/**
 * The devices and the connections of one call. The element and the hook for React both use them.
 *
 * @module
 */

import type { Call } from "../calls/call.js";
import { isOver } from "../calls/call.js";
import { earlyChannel } from "../calls/early.js";
import { rivalryOf } from "../calls/rivals.js";
import { startConnections } from "../webrtc/connect.js";
import type { MediaSources } from "./capture.js";
import type { CameraChoice } from "./choices.js";
import { Devices } from "./devices.js";
import type { Source } from "./devices.js";
import { Link } from "./link.js";
import type { PeerMedia } from "./link.js";
import { keyOf, newShelf } from "./memory.js";

const reportAgainMs = 500;
const cameras = newShelf<CameraChoice>(() => sessionStorage, "devices");

export class CallMedia {
  /** Undefined until the user has dialled or accepted. */
  devices: Devices | undefined;
  /** The last connection to each user. */
  readonly links = new Map<string, Link>();
  /** Whether this side has hung up because WebRTC has failed. */
  failed = false;
  /** The camera with which a video call begins. */
  private firstCamera: CameraChoice = { camera: true };
  /** The last value of `call.cameraOff`, to notice a change by the app. Undefined until the devices are opened. */
  private cameraOff: boolean | undefined;
  /** Whether the others expect a picture. In an audio call the camera counts as off only after it has been on. */
  private hasVideo = false;
  private reportTimer: ReturnType<typeof setTimeout> | undefined;
  private connecting = false;
  /** What `release` undoes. */
  private readonly cleanups: (() => void)[] = [];

  constructor(
    readonly call: Call,
    protected readonly changed: () => void,
    /** Whether the call was answered somewhere else, so that the user has not chosen to show this camera. */
    private readonly takenOver: boolean,
  ) {
    call.on("change", () => this.update());
    const early = earlyChannel(call);
    const prepare = () => early?.offer && this.rings && "RTCPeerConnection" in globalThis && this.connect();
    if (early) this.cleanups.push(early.onChange(prepare));
  }

  get rings(): boolean {
    return this.call.direction === "incoming" && this.call.state === "ringing";
  }

  get over(): boolean {
    return isOver(this.call);
  }

  accept(camera: boolean, facingMode?: string): void {
    this.firstCamera = { camera, facingMode };
    if (this.call.direction === "incoming") void this.call.accept();
  }

  /** Unmuting also tries a microphone again that has failed. */
  mute(muted: boolean): void {
    this.call.mute(muted);
    if (!muted) void this.devices?.set("microphone", true);
  }

  /** Returns what a member sends now. */
  mediaOf(user: string): PeerMedia | undefined {
    const member = this.member(user);
    return member && this.links.get(user)?.peerMedia(member);
  }

  /** Opens the devices. Each connection gets their tracks whenever they are ready. It never rejects. */
  async openDevices(media: MediaSources | undefined): Promise<void> {
    const { call } = this;
    this.devices = new Devices(media, () => this.update());
    const first = call.video ? this.firstCamera : { camera: false };
    const choice = this.takenOver ? this.earlierChoice() : first;
    this.cameraOff = call.cameraOff;
    await this.devices.start({ ...choice, camera: choice.camera && !call.cameraOff });
  }

  /**
   * Connects the members. It needs no devices, so it can begin while the call rings, and the user hears the others during
   * the browser's prompt. Further calls do nothing.
   */
  connect(): void {
    const { call } = this;
    if (this.connecting) return;
    this.connecting = true;
    const expected = (): Source[] => (call.outcome ? [] : call.video ? ["microphone", "camera"] : ["microphone"]);
    const newConnection = (user: string) => {
      const link = new Link(() => this.update(), expected);
      this.links.set(user, link);
      this.updateLink(user, link);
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
      this.cleanups.push(call.on("message", (text, from) => this.links.get(from)?.receive(text)));
      const options = { keepTracks: true, ownDevices: true, answerWithAccept: true, onError, onMemberError };
      const mixedMicrophone = () => this.devices?.mixer && this.devices.tracks.microphone;
      this.cleanups.push(startConnections(call, newConnection, options, mixedMicrophone));
    } catch (error) {
      onError(error);
    }
  }

  /** Leaves a call that only rings to the app, or to another element. */
  release(): void {
    for (const cleanup of this.cleanups.splice(0)) cleanup();
  }

  private member(user: string) {
    return this.call.members.find((member) => member.user === user);
  }

  /** Only a reload restores the camera. After a move, another camera would show another place. */
  private earlierChoice(): CameraChoice {
    const saved = cameras.get(keyOf(this.call));
    return saved && rivalryOf(this.call).takenOver === "reload" ? saved : { camera: false };
  }

  protected update(): void {
    const { devices, links } = this;
    if (this.over) devices?.close();
    else {
      if (devices) this.updateDevices(devices);
      for (const [user, link] of links) this.updateLink(user, link);
    }
    this.changed();
  }

  /** Applies the seat to the devices, and reports the devices to the seat. */
  private updateDevices(devices: Devices) {
    const { call } = this;
    // In Firefox, connect would silence a microphone that opens during a hold or an accept only at its next check.
    const { microphone } = devices.tracks;
    const paused = call.held || call.peerHeld || call.state === "accepting";
    if (microphone) microphone.enabled = !call.muted && !paused;
    devices.mixer?.setMicrophone(microphone);
    if (devices.mixer?.track) devices.mixer.track.enabled = !paused;
    if (call.microphone !== devices.microphone) call.reportMicrophone(devices.microphone);
    // The screen may show something else by the time that the user resumes the call.
    if (call.held && devices.on.screen) void devices.set("screen", false);

    if (this.cameraOff === undefined) return;
    if (this.cameraOff !== call.cameraOff) {
      this.cameraOff = call.cameraOff;
      void devices.set("camera", !call.cameraOff);
    }
    this.hasVideo ||= call.video || call.cameraOff || devices.on.camera;
    this.cameraOff = this.hasVideo && !devices.on.camera;
    if (this.cameraOff !== call.cameraOff) call.setCameraOff(this.cameraOff);
    if (call.joinable) cameras.set(keyOf(call), { camera: devices.on.camera, facingMode: devices.facingMode });
  }

  private updateLink(user: string, link: Link) {
    const { call, devices } = this;
    const member = this.member(user);
    if (link.connection.signalingState === "closed") return;
    link.sendTracks(devices?.outgoing ?? {}, call.held || !!member?.held);
    if (call.state === "active") link.receiveAudio(!member?.leads);
    if (link.connected) this.report(user, link); // connected media proves that the peer has its listener
  }

  private report(to: string, link: Link) {
    try {
      if (!link.reported) void this.call.send(link.report(), { to });
      link.reported = true;
    } catch {
      clearTimeout(this.reportTimer);
      this.reportTimer = setTimeout(() => this.update(), reportAgainMs); // the call is over its rate of messages
    }
  }
}
