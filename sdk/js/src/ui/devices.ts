/**
 * The microphone, the camera and the shared screen of one call.
 *
 * @module
 */

import type { TextKey } from "./texts.js";

/** The part of `navigator.mediaDevices` that the element uses. Without `getDisplayMedia` it offers no sharing. */
export type MediaSources = Pick<MediaDevices, "getUserMedia"> & Partial<Pick<MediaDevices, "getDisplayMedia">>;

export const sources = ["microphone", "camera", "screen"] as const;
export type Source = (typeof sources)[number];

/** Which devices the user has turned on. */
export interface Choices {
  microphone: boolean;
  camera: boolean;
}

export class Devices {
  readonly tracks: Partial<Record<Source, MediaStreamTrack>> = {};
  /** What the user wants. A device that fails is set to false, so that its button tries again. */
  readonly on: Record<Source, boolean> = { microphone: false, camera: false, screen: false };
  readonly problems = new Map<Source, TextKey>();
  private readonly opening = new Set<Source>();
  private facingMode = "user";
  private closed = false;

  constructor(
    /** Undefined on a page that is not a secure context. */
    private readonly media: MediaSources | undefined,
    private readonly changed: () => void,
  ) {}

  get canShare(): boolean {
    return !!this.media?.getDisplayMedia;
  }

  /** The direction of the camera, if the device reports one. */
  get facing(): string | undefined {
    return this.tracks.camera?.getSettings().facingMode;
  }

  /** Opens the devices with one prompt. If that fails, it opens the device that works. It never rejects. */
  async start(choices: Choices): Promise<void> {
    Object.assign(this.on, choices);
    const error = await (choices.camera ? this.open("microphone", "camera") : this.open("microphone"));
    if (!error) return;
    const microphoneError = choices.camera ? await this.open("microphone") : error;
    this.fail("microphone", microphoneError);
    if (choices.camera && this.on.camera) this.fail("camera", microphoneError ? await this.open("camera") : error);
  }

  /** A muted microphone stays open. The camera is closed, so that its light goes off. */
  async set(source: Source, on: boolean): Promise<void> {
    this.on[source] = on;
    this.problems.delete(source);
    const track = this.tracks[source];
    if (track) track.enabled = on;
    if (!on && source !== "microphone") this.release(source);
    this.changed();
    if (on && !track && !this.opening.has(source)) this.fail(source, await this.open(source));
  }

  flip(): Promise<void> {
    this.facingMode = this.facing === "user" ? "environment" : "user";
    this.release("camera"); // many phones cannot open two cameras
    return this.set("camera", true);
  }

  dismissProblems(): void {
    this.problems.clear();
    this.changed();
  }

  close(): void {
    this.closed = true;
    for (const source of sources) this.release(source);
  }

  private release(source: Source) {
    this.tracks[source]?.stop();
    this.tracks[source] = undefined;
  }

  /** Resolves to the name of the error, if there is one. */
  private async open(...wanted: Source[]): Promise<string | undefined> {
    if (this.closed) return undefined;
    for (const source of wanted) this.opening.add(source);
    try {
      const video = wanted.includes("camera") && { facingMode: this.facingMode };
      const stream = await (wanted.includes("screen")
        ? this.media!.getDisplayMedia!({ video: true })
        : this.media!.getUserMedia({ audio: wanted.includes("microphone"), video }));
      for (const track of stream.getTracks()) {
        const source = wanted.find((s) => (s === "microphone") === (track.kind === "audio"));
        if (source) this.use(source, track);
        else track.stop();
      }
      this.changed();
      return undefined;
    } catch (error) {
      return (Object(error) as Error).name || "Error";
    } finally {
      for (const source of wanted) this.opening.delete(source);
    }
  }

  private use(source: Source, track: MediaStreamTrack) {
    this.release(source);
    this.tracks[source] = track;
    // During the browser's prompt the call may have ended, or the user may have turned the device off.
    track.enabled = this.on[source];
    if (this.closed || (!track.enabled && source !== "microphone")) this.release(source);
    track.addEventListener("ended", () => {
      if (this.tracks[source] !== track) return;
      this.release(source);
      if (source === "screen")
        void this.set(source, false); // the browser has its own button for this
      else this.fail(source, "NotFoundError");
    });
  }

  private fail(source: Source, error: string | undefined) {
    // The user may have opened the device since the error. A device that sends must never be shown as off.
    if (!error || this.tracks[source]) return;
    this.on[source] = false;
    const denied = error === "NotAllowedError" || error === "SecurityError";
    const missing = error === "NotFoundError" || error === "OverconstrainedError";
    if (!this.media) this.problems.set(source, "insecure");
    else if (source !== "screen")
      this.problems.set(source, `${source}${denied ? "Denied" : missing ? "Missing" : "Busy"}`);
    else if (!denied) this.problems.set(source, "sharingFailed"); // closing the picker counts as denied
    this.changed();
  }
}
