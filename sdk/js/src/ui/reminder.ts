/**
 * Notices that the user speaks into a muted microphone. Neither the sound nor the result leaves the page.
 *
 * @module
 */

import { savedSetting, saveSetting } from "./choices.js";
import { frameMs, speechDetector } from "./speech.js";

/** The reminder stays for this long after the last speech, so that it does not flicker between sentences. */
const lingerFrames = 3_000 / frameMs;

/** Calls `run` for each frame until the context is closed. A hidden tab's timers would fire only once a second. */
function eachFrame(context: AudioContext, run: () => void, lastTime = 0) {
  // The event comes late, so the next frame counts from the time that was planned. Lost frames are not made up for.
  const time = Math.max(lastTime + frameMs / 1_000, context.currentTime + frameMs / 2_000);
  const silence = new ConstantSourceNode(context, { offset: 0 });
  silence.connect(context.destination);
  silence.start();
  silence.stop(time);
  silence.onended = () => {
    silence.disconnect();
    if (context.state === "closed") return;
    eachFrame(context, run, time);
    run();
  };
}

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
  let stopped = false;
  eachFrame(context, () => {
    if (stopped) return;
    analyser.getFloatTimeDomainData(frame);
    heard(isSpeech(frame));
  });
  return () => {
    stopped = true;
    copy.stop();
    source.disconnect();
    context.close().catch(() => undefined);
  };
}

export class MuteReminder {
  /** Whether the reminder has appeared during this mute. */
  appeared = false;
  /** Whether the user wants reminders. */
  enabled = savedSetting("reminder") !== "off";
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
    this.restart();
  }

  /** Turns the reminder on or off, also for later calls. */
  enable(enabled: boolean): void {
    this.enabled = enabled;
    saveSetting("reminder", enabled ? "" : "off");
    this.restart();
    this.changed();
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

  private restart() {
    this.reset();
    if (!this.microphone || !this.enabled || typeof AudioContext === "undefined") return;
    this.stop = listen(this.microphone, (speech) => this.hear(speech));
  }

  private reset() {
    this.stop?.();
    this.stop = undefined;
    this.framesLeft = 0;
    this.appeared = false;
  }
}
