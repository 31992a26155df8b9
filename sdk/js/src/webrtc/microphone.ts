/**
 * Reports an open microphone that gives no sound (docs/apps/quality.md, "A silent microphone").
 *
 * @module
 */

import type { Call, MicrophoneSilence } from "../calls/call.js";
import { isSeated } from "../calls/members.js";
import { analyse, levelReader } from "./levels.js";
import type { Analyser } from "./levels.js";
import type { Report } from "./stats.js";

const readingMs = 2_000;
const readingsUntilSilent = 5;
const readingsUntilUngated = 3;
/** A user whose sound begins later in the call, for example after a reload, may have said hello already. */
const greetingMs = 30_000;

/** The browser's filters ring below this level after their input has become zero. */
const minSignal = 1e-7;
/** The noise of a room lies between these levels. The statistics may round weaker noise to zero. */
const [minNoise, minSpeech] = [0.0001, 0.03];

export interface Microphone {
  readonly track: MediaStreamTrack;
  getStats(): Promise<Report>;
}

export interface Sounds {
  own(): Microphone | undefined;
  /** Returns the statistics of the other members' sound. */
  others(): Promise<Report[]>;
}

/**
 * Judges the levels of one track. A headset with a noise gate delivers zeros while its owner listens, like a dead
 * microphone. So zeros count only if the track has passed on the room's noise before, or has never given any signal
 * although its user is expected to speak.
 */
class Signal {
  private readonly readLevel = levelReader("media-source");
  private analyser: Analyser | undefined;
  private noiseReadings = 0;
  private ungated = false;
  heard = false;
  zeroReadings = 0;

  constructor(
    readonly track: MediaStreamTrack,
    /** Whether the call has begun with this track. */
    readonly first: boolean,
  ) {}

  get missing() {
    return this.zeroReadings >= readingsUntilSilent;
  }

  /** Firefox's statistics have no level, and Chromium's round a very quiet room to zero. Web Audio decides then. */
  measure(report: Report) {
    const level = this.readLevel([report]);
    if (level) return level;
    if (this.analyser) return this.analyser.read() ?? level;
    this.analyser = analyse(this.track);
    return this.analyser ? undefined : level;
  }

  addSound(level: number) {
    if (this.zeroReadings) this.ungated = false; // the zeros may have come from a gate after all
    this.noiseReadings = level >= minNoise && level < minSpeech ? this.noiseReadings + 1 : 0;
    this.ungated ||= this.noiseReadings >= readingsUntilUngated;
    this.heard = true;
    this.zeroReadings = 0;
  }

  addZeros(speechExpected: boolean) {
    const suspect = this.heard ? this.ungated : speechExpected;
    this.zeroReadings = suspect || this.missing ? this.zeroReadings + 1 : 0;
    this.noiseReadings = 0;
  }

  closeAnalyser() {
    this.analyser?.close();
    this.analyser = undefined;
  }
}

/** Watches the microphone while the call's media is connected. Returns the function that stops watching. */
export function watchMicrophone(call: Call, sounds: Sounds, after: (ms: number, run: () => void) => () => void) {
  const readOthers = levelReader("inbound-rtp");
  let signal: Signal | undefined;
  let reported: MicrophoneSilence | undefined;
  let cancelPoll: (() => void) | undefined;

  /** Only a change is reported, so that the app's own reports stay. */
  const report = (silence: MicrophoneSilence | undefined) => {
    if (silence !== reported) call.reportMicrophoneSilence((reported = silence));
  };

  /**
   * Everybody says hello in a call of two, also after a transfer. Otherwise a user may only listen, for as long as
   * another user speaks.
   */
  const expectsSpeech = async ({ first }: Signal) => {
    const isGroup = call.open || call.members.filter(isSeated).length > 1;
    if (first && !isGroup) return true;
    const level = readOthers(await sounds.others());
    return level !== undefined && level < minSpeech;
  };

  const reset = (silence?: MicrophoneSilence) => {
    if (signal) signal.zeroReadings = 0;
    signal?.closeAnalyser();
    report(silence);
  };

  const check = async () => {
    const own = sounds.own();
    const open = own?.track.enabled && own.track.readyState !== "ended";
    if (!open || own.track.muted) {
      reset(open ? "system-muted" : undefined);
      return;
    }
    if (signal?.track !== own.track) {
      reset();
      signal = new Signal(own.track, !signal && call.talkMs < greetingMs);
    }
    const [current, poll] = [signal, cancelPoll];
    const stats = await own.getStats();
    const speechExpected = !current.heard && (await expectsSpeech(current));
    if (poll !== cancelPoll) return; // the watch has paused, or the next check has begun
    const level = current.measure(stats);
    if (level !== undefined) {
      if (level < minSignal) current.addZeros(speechExpected);
      else current.addSound(level);
    }
    report(current.missing ? "no-signal" : undefined);
  };

  const poll = () => {
    cancelPoll = after(readingMs, poll);
    check().catch(() => undefined); // a call works without statistics
  };

  const pause = () => {
    cancelPoll?.();
    cancelPoll = undefined;
    reset();
  };

  const follow = () => {
    const silentOnPurpose = call.muted || call.held || call.peerHeld;
    if (call.state !== "active" || call.media !== "connected" || silentOnPurpose) pause();
    else if (!cancelPoll) poll();
  };

  const unlisten = call.on("change", follow);
  follow();
  return () => {
    unlisten();
    pause();
  };
}
