/**
 * The ring tones. They are computed, so a page needs no file and no `media-src` for them.
 *
 * @module
 */

/** A note's start in seconds, its length in seconds, and its frequency in Hz. */
type Note = [number, number, number];

const melody = (start: number) => [659, 831, 988, 831].map((hz, i): Note => [start + i * 0.16, 0.45, hz]);

const patterns = {
  incoming: { seconds: 3, volume: 0.2, notes: [...melody(0), ...melody(0.9)] },
  outgoing: { seconds: 4, volume: 0.08, notes: [[0, 1.2, 425]] },
  waiting: {
    seconds: 5,
    volume: 0.08,
    notes: [
      [0, 0.2, 523],
      [0.3, 0.2, 523],
    ],
  },
} satisfies Record<string, { seconds: number; volume: number; notes: Note[] }>;

export type Pattern = keyof typeof patterns;

const sampleRate = 24_000;
/** Browsers do not report that they block an AudioContext. It counts as blocked if it has not started in this time. */
const startMs = 500;

function synthesize(pattern: Pattern) {
  const { seconds, volume, notes } = patterns[pattern];
  const buffer = new AudioBuffer({ length: seconds * sampleRate, sampleRate });
  const samples = buffer.getChannelData(0);
  for (const [start, length, hz] of notes)
    for (let i = 0; i < length * sampleRate; i++) {
      const time = i / sampleRate;
      const envelope = Math.min(time * 100, 1, (length - time) * 3);
      samples[Math.round(start * sampleRate) + i]! += volume * envelope * Math.sin(2 * Math.PI * hz * time);
    }
  return buffer;
}

export class Tone {
  private pattern: Pattern | undefined;
  private speaker = "";
  /** Present if the tone goes to a chosen speaker. Only Chromium lets a context itself choose one. */
  private player: HTMLAudioElement | undefined;
  private context: AudioContext | undefined;
  private startedAt = 0;

  get blocked(): boolean {
    const waits = this.context?.state === "suspended" || !!this.player?.paused;
    return waits && performance.now() - this.startedAt > startMs;
  }

  /** Repeats a pattern until the next call. Undefined is silence. An empty `speaker` is the default device. */
  play(pattern: Pattern | undefined, speaker: string): void {
    if (pattern === this.pattern && speaker === this.speaker) return;
    this.pattern = pattern;
    this.speaker = speaker;
    this.player?.pause();
    this.player = undefined;
    this.context?.close().catch(() => undefined);
    this.context = undefined;
    if (!pattern || typeof AudioContext === "undefined") return;
    this.context = new AudioContext();
    this.startedAt = performance.now();
    const source = new AudioBufferSourceNode(this.context, { buffer: synthesize(pattern), loop: true });
    source.start();
    if (speaker) void this.sendTo(speaker, source, this.context);
    else source.connect(this.context.destination);
  }

  /** Call it during a click. */
  unblock(): void {
    this.startedAt = performance.now();
    this.context?.resume().catch(() => undefined);
    this.player?.play().catch(() => undefined);
  }

  /** The default device replaces a speaker that is gone or not allowed, because the user must not miss a ring. */
  private async sendTo(speaker: string, source: AudioNode, context: AudioContext) {
    const output = context.createMediaStreamDestination();
    const player = Object.assign(new Audio(), { srcObject: output.stream });
    try {
      await player.setSinkId(speaker);
    } catch {
      if (context === this.context) source.connect(context.destination);
      return;
    }
    if (context !== this.context) return;
    source.connect(output);
    this.player = player;
    this.unblock();
  }
}
