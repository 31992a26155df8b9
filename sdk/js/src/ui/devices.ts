/**
 * The microphone, the speakers, the camera and the shared screen of one call.
 *
 * @module
 */

import type { MicrophoneState } from "../calls/call.js";
import { capture, captureScreen, failureOf, inputs, mayEcho, permissionOf } from "./capture.js";
import type { Failure, Input, InputIds, MediaSources } from "./capture.js";
import { deviceKinds, savedSetting, saveSetting } from "./choices.js";
import type { CameraChoice, DeviceKind } from "./choices.js";
import { Mixer } from "./mixer.js";
import type { TextKey } from "./texts.js";

export const sources = [...inputs, "screen"] as const;
export type Source = (typeof sources)[number];
export type Tracks = Partial<Record<Source, MediaStreamTrack>>;

/** After this time without a microphone, the browser is probably showing a prompt. */
const promptMs = 2_000;
/** For how long an automatic change of the microphone is shown, and counts toward `maxChanges`. */
const changeMs = 8_000;
/** A microphone that keeps ending is not opened for ever. */
const maxChanges = 5;

/** A page that is not a secure context has none. */
const systemDevices = () => navigator.mediaDevices as Partial<MediaDevices> | undefined;

export class Devices {
  readonly tracks: Tracks = {};
  /** The user's choices. A source that fails is set to false. The microphone stays open during a mute. */
  readonly on: Record<Source, boolean> = { microphone: true, camera: false, screen: false };
  readonly problems = new Map<Source | DeviceKind, TextKey>();
  microphone: MicrophoneState = "ok";
  facingMode: string | undefined;
  /** Present while a screen is shared with its sound. */
  mixer: Mixer | undefined;
  /** The speaker that the browser has last rejected. */
  private rejectedSpeaker = "";
  private readonly chosen: Partial<Record<DeviceKind, string>> = {};
  /** The ids with which the tracks were opened. A track that an app has processed does not know its device. */
  private readonly opened: InputIds = {};
  /** The newest pending request for each source. The result of an older request is discarded. */
  private readonly requests = new Map<Source, object>();
  private present: MediaDeviceInfo[] = [];
  /** When the microphone was changed automatically. */
  private changes: number[] = [];
  private closed = false;
  private readonly onDeviceChange = () => void this.followSystem();

  constructor(
    /** Undefined on a page that is not a secure context. */
    private readonly media: MediaSources | undefined,
    private readonly changed: () => void,
  ) {
    systemDevices()?.addEventListener?.("devicechange", this.onDeviceChange);
    if (!media?.enumerateDevices) return;
    for (const kind of [...inputs, "speaker", "ringer"] as const) this.chosen[kind] = savedSetting(kind);
  }

  get canShare(): boolean {
    return !!this.media?.getDisplayMedia;
  }

  /** The tracks for the connections. */
  get outgoing(): Tracks {
    return { ...this.tracks, microphone: this.mixer?.track ?? this.tracks.microphone };
  }

  /** The direction of the camera, if the device reports one. */
  get facing(): string | undefined {
    return this.tracks.camera?.getSettings().facingMode;
  }

  /** Whether another microphone has just taken over by itself. */
  get microphoneChanged(): boolean {
    return !!this.tracks.microphone && this.recentChanges().length > 0;
  }

  /** Returns the devices that the user can choose besides the default device. */
  list(kind: DeviceKind): MediaDeviceInfo[] {
    if (deviceKinds[kind] === "audiooutput" && !("setSinkId" in HTMLMediaElement.prototype)) return [];
    return this.present.filter((each) => each.kind === deviceKinds[kind] && !["", "default"].includes(each.deviceId));
  }

  /** Returns the id of the device that is in use, or that would be used. It is empty for the default device. */
  current(kind: DeviceKind): string {
    if (kind === "camera" && this.facingMode) return this.ifPresent(kind, this.tracks.camera?.getSettings().deviceId);
    const isInput = kind === "microphone" || kind === "camera";
    return this.ifPresent(kind, isInput && this.tracks[kind] ? this.opened[kind] : this.chosen[kind]);
  }

  /** Opens the devices with one prompt. If that fails, it opens the device that works. It never rejects. */
  async start({ camera, facingMode }: CameraChoice): Promise<void> {
    this.on.camera = camera;
    this.facingMode = facingMode;
    void this.refresh();
    const together = camera && !(await Promise.all(inputs.map(permissionOf))).includes("denied");
    const failure = together && inputs.every((input) => this.lacks(input)) ? await this.open(...inputs) : undefined;
    for (const input of inputs) {
      const wouldAskAgain = failure === "Denied" && (await permissionOf(input)) !== "granted";
      if (this.lacks(input)) this.fail(input, wouldAskAgain ? failure : await this.open(input));
    }
  }

  /** Opens or closes a source. */
  async set(source: Source, on: boolean): Promise<void> {
    this.on[source] = on;
    this.problems.delete(source);
    if (!on) this.release(source);
    this.changed();
    if (this.lacks(source)) this.fail(source, await this.open(source));
  }

  /** Switches to a device, and remembers it. A camera that is off stays off. */
  async choose(kind: DeviceKind, id: string): Promise<void> {
    saveSetting(kind, (this.chosen[kind] = id));
    this.problems.delete(kind);
    if (kind === "camera") this.facingMode = undefined;
    // Nothing is awaited for a speaker, because Safari lets the players change it only during the user's gesture.
    if (kind === "microphone") await this.reopen(kind);
    else if (kind === "camera" && this.on.camera) await this.reopen(kind);
    const superseded = this.chosen[kind] !== id;
    if (!superseded && this.current(kind) !== id) this.problems.set(kind, "deviceFailed");
    this.changed();
  }

  /** Moves all voices to the default speaker if one player cannot use the chosen speaker, so that the menu is right. */
  speakerFailed(id: string, error: unknown): void {
    if (!id || id !== this.chosen.speaker) return;
    this.rejectedSpeaker = id;
    this.chosen.speaker = "";
    this.problems.set("speaker", failureOf(error) === "Denied" ? "speakerReset" : "deviceFailed");
    this.changed();
  }

  /** Call it during a click. */
  restoreSpeaker(): Promise<void> {
    return this.choose("speaker", this.rejectedSpeaker);
  }

  flip(): Promise<void> {
    this.facingMode = this.facing === "user" ? "environment" : "user";
    return this.reopen("camera");
  }

  dismissProblems(): void {
    this.problems.clear();
    this.changed();
  }

  close(): void {
    this.closed = true;
    systemDevices()?.removeEventListener?.("devicechange", this.onDeviceChange);
    for (const source of sources) this.release(source);
  }

  private lacks(source: Source) {
    return !this.closed && this.on[source] && !this.tracks[source] && !this.requests.has(source);
  }

  private ifPresent(kind: DeviceKind, id = "") {
    return this.list(kind).some(({ deviceId }) => deviceId === id) ? id : "";
  }

  private recentChanges() {
    return this.changes.filter((at) => performance.now() - at < changeMs);
  }

  private release(source: Source) {
    this.tracks[source]?.stop();
    this.tracks[source] = undefined;
    if (source !== "screen") return;
    this.mixer?.close();
    this.mixer = undefined;
    this.problems.delete("screen");
  }

  private reopen(input: Input) {
    this.release(input); // many phones cannot open two cameras or two microphones
    this.requests.delete(input);
    return this.set(input, true);
  }

  private async refresh() {
    this.present = (await this.media?.enumerateDevices?.().catch(() => undefined)) ?? [];
    this.changed();
  }

  /** Changes the microphone if one was missing, if the chosen one is back, or if the system has a new default. */
  private async followSystem() {
    // Chromium lists the default device under this id, and an open track may stay with the earlier default.
    const defaultGroup = () => this.present.find((d) => d.kind === "audioinput" && d.deviceId === "default")?.groupId;
    const best = () => this.ifPresent("microphone", this.chosen.microphone) || defaultGroup();
    const before = best();
    await this.refresh();
    if (this.requests.has("microphone")) return;
    if (this.tracks.microphone ? best() !== before : this.microphone === "missing") this.changeMicrophone();
  }

  private changeMicrophone() {
    this.changes = [...this.recentChanges(), performance.now()];
    void this.reopen("microphone");
  }

  private async request(wanted: Source[]): Promise<{ stream: MediaStream; ids: InputIds }> {
    if (wanted.includes("screen")) return { stream: await captureScreen(this.media!), ids: {} };
    const ids: InputIds = {};
    if (wanted.includes("microphone")) ids.microphone = this.chosen.microphone ?? "";
    if (wanted.includes("camera")) ids.camera = this.facingMode ? "" : (this.chosen.camera ?? "");
    return capture(this.media!, ids, this.facingMode);
  }

  private async open(...wanted: Source[]): Promise<Failure | undefined> {
    const isNewest = (source: Source) => this.requests.get(source) === wanted;
    for (const source of wanted) this.requests.set(source, wanted);
    const promptTimer = setTimeout(() => {
      if (isNewest("microphone")) this.microphone = "waiting";
      this.changed();
    }, promptMs);
    try {
      const { stream, ids } = await this.request(wanted);
      const [screenSound] = wanted.includes("screen") ? stream.getAudioTracks() : [];
      for (const track of stream.getTracks()) {
        if (track === screenSound) continue;
        const source = wanted.find((s) => (s === "microphone") === (track.kind === "audio"));
        // During the browser's prompt the call may have ended, or the user may have turned the device off.
        if (source && isNewest(source) && this.on[source] && !this.closed) this.use(source, track, ids);
        else track.stop();
      }
      if (screenSound) this.useScreenSound(screenSound);
      this.changed();
      void this.refresh(); // a browser names its devices only after the permission
      return undefined;
    } catch (error) {
      return failureOf(error);
    } finally {
      clearTimeout(promptTimer);
      for (const source of wanted.filter(isNewest)) this.requests.delete(source);
    }
  }

  private use(source: Source, track: MediaStreamTrack, ids: InputIds) {
    this.release(source);
    this.tracks[source] = track;
    if (source !== "screen") this.opened[source] = ids[source];
    if (source === "microphone") this.microphone = "ok";
    track.addEventListener("ended", () => this.tracks[source] === track && this.lose(source));
  }

  private useScreenSound(sound: MediaStreamTrack) {
    const { screen } = this.tracks;
    if (screen && !mayEcho(screen, sound)) {
      this.mixer = new Mixer(sound, this.changed);
      return;
    }
    sound.stop();
    if (screen) this.problems.set("screen", "soundNotShared");
  }

  /** No other camera takes over, because it may show what the user did not choose to show. */
  private lose(source: Source) {
    this.release(source);
    if (source !== "microphone") this.on[source] = false;
    else if (this.recentChanges().length < maxChanges) this.changeMicrophone();
    else this.fail(source, "Busy");
    if (source === "camera") this.problems.set(source, "cameraLost");
    this.changed();
  }

  private fail(source: Source, failure: Failure | undefined) {
    // The user may have opened the device since the error. A device that sends must never be shown as off.
    if (!failure || !this.lacks(source)) return;
    this.on[source] = false;
    if (source === "microphone") this.microphone = failure === "Denied" || !this.media ? "blocked" : "missing";
    if (!this.media) this.problems.set(source, "insecure");
    else if (source !== "screen") this.problems.set(source, `${source}${failure}`);
    else if (failure !== "Denied") this.problems.set(source, "sharingFailed"); // closing the picker counts as denied
    this.changed();
  }
}
