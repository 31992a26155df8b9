/**
 * Plays one track. Videos are muted and sound has its own player, so a browser that blocks sound still shows video.
 *
 * @module
 */

import { h } from "./dom.js";

/** Where the sound goes. An empty `speaker` is the default device. */
export interface Output {
  silent: boolean;
  speaker: string;
  /** Called if the browser rejects the speaker. */
  failed: (speaker: string, error: unknown) => void;
}

export class Player {
  readonly element: HTMLMediaElement;
  /** Whether the browser waits for a click before it plays. */
  blocked = false;
  private track: MediaStreamTrack | undefined;
  private speaker = "";

  constructor(
    kind: "audio" | "video",
    part: string,
    private readonly changed: () => void,
  ) {
    const element = (this.element = h(kind, {
      part,
      class: part,
      playsinline: "",
      "aria-hidden": "true",
      tabindex: "-1",
    }));
    element.muted = kind === "video";
    element.addEventListener("loadeddata", changed);
    if (element instanceof HTMLVideoElement)
      element.onresize = () => element.classList.toggle("portrait", element.videoHeight > element.videoWidth);
  }

  /** Returns whether the track has delivered data. Until then the element is hidden. */
  update(track: MediaStreamTrack | undefined): boolean {
    const { element } = this;
    if (track !== this.track) {
      this.track = track;
      this.blocked = false;
      element.srcObject = track ? new MediaStream([track]) : null;
    }
    if (!this.blocked) this.play();
    element.hidden = !track || element.readyState < element.HAVE_METADATA;
    return !element.hidden;
  }

  setOutput({ silent, speaker, failed }: Output): void {
    this.element.muted = silent;
    if (speaker === this.speaker) return;
    this.speaker = speaker;
    this.element.setSinkId(speaker).catch((error: unknown) => failed(speaker, error));
  }

  play(): void {
    this.blocked = false;
    if (!this.track || !this.element.paused) return;
    this.element.play().catch((error: unknown) => {
      if ((error as Error).name !== "NotAllowedError") return; // another track has replaced this track
      this.blocked = true;
      this.changed();
    });
  }
}
