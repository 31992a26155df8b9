/**
 * Notices that the user speaks into a muted microphone. Neither the sound nor the result leaves the page.
 *
 * @module
 */

import { frameMs, speechDetector } from "./speech.js";

/** The reminder stays for this long after the last speech, so that it does not flicker between sentences. */
const lingerFrames = 3_000 / frameMs;

/** Calls `heard` for each frame. Returns the function that stops listening. */
function listen(microphone: MediaStreamTrack, heard: (speech: boolean) => void) {
  const context = new AudioContext();
  // A disabled track delivers only zeros. The copy keeps the device open until it is stopped.
  const copy = microphone.clone();
  copy.enabled = true;
  const analyser = new AnalyserNode(context, { fftSize: 2 ** Math.round(Math.log2(context.sampleRate * 0.04)) });
  const source = context.createMediaStreamSource(new MediaStream([copy]));
  source.connect(analyser);
  const frame = new Float32Array(analyser.fftSize);
  const isSpeech = speechDetector(context.sampleRate);
  const timer = setInterval(() => {
    analyser.getFloatTimeDomainData(frame);
    heard(isSpeech(frame));
  }, frameMs);
  return () => {
    clearInterval(timer);
    copy.stop();
    source.disconnect();
    context.close().catch(() => undefined);
  };
}

export class MuteReminder {
  /** Whether the reminder has appeared during this mute. */
  appeared = false;
  private framesLeft = 0;
  private microphone: MediaStreamTrack | undefined;
  private stop: (() => void) | undefined;

  constructor(private readonly changed: () => void) {}

  get visible(): boolean {
    return this.framesLeft > 0;
  }

  /** Listens to a muted microphone. Undefined stops that. */
  follow(microphone: MediaStreamTrack | undefined): void {
    if (microphone === this.microphone) return;
    this.microphone = microphone;
    this.reset();
    if (microphone && typeof AudioContext !== "undefined")
      this.stop = listen(microphone, (speech) => this.hear(speech));
  }

  /** Hides the reminder until the next mute. */
  dismiss(): void {
    this.reset();
    this.changed();
  }

  private hear(speech: boolean) {
    const wasVisible = this.visible;
    this.framesLeft = speech ? lingerFrames : this.framesLeft - 1;
    this.appeared ||= speech;
    if (this.visible !== wasVisible) this.changed();
  }

  private reset() {
    this.stop?.();
    this.stop = undefined;
    this.framesLeft = 0;
    this.appeared = false;
  }
}
