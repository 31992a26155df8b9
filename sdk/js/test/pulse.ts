/** A private PulseAudio daemon. Its microphone hears what a test plays, and its speaker leads nowhere. */

import { execFileSync, spawn, spawnSync } from "node:child_process";
import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Readable } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";

/** The sample rate of espeak-ng. */
const rate = 22_050;
const wavHeaderBytes = 44;

export const pause = (seconds: number): number[] => new Array<number>(seconds * rate).fill(0);

export function speech(text: string): number[] {
  const data = execFileSync("espeak-ng", ["--stdout", text], { maxBuffer: 2 ** 26 }).subarray(wavHeaderBytes);
  return Array.from({ length: data.length >> 1 }, (_, i) => data.readInt16LE(2 * i) / 2);
}

/** Starts the daemon. Browsers that this process launches afterwards use it. */
export async function startPulse() {
  for (const program of ["pulseaudio", "pactl", "espeak-ng"])
    if (spawnSync(program, ["--version"]).error)
      throw new Error(`${program} is missing; on Debian: apt-get install pulseaudio espeak-ng`);
  const folder = mkdtempSync(join(tmpdir(), "ringfleet-pulse-"));
  const modules = [
    "null-sink sink_name=speaker rate=48000 norewinds=1",
    "null-sink sink_name=room rate=48000 norewinds=1",
    "remap-source source_name=microphone master=room.monitor", // Chromium opens no monitor
    `native-protocol-unix auth-anonymous=1 socket=${folder}/socket`,
  ].map((module) => `--load=module-${module}`);
  const daemon = spawn("pulseaudio", ["-n", "--exit-idle-time=120", "--use-pid-file=no", ...modules], {
    env: { PATH: process.env.PATH, HOME: folder, XDG_RUNTIME_DIR: folder },
    stdio: "ignore",
  });
  process.env.PULSE_SERVER = `unix:${folder}/socket`;
  while (spawnSync("pactl", ["set-default-source", "microphone"]).status !== 0) {
    if (daemon.exitCode !== null) throw new Error("PulseAudio does not start");
    await sleep(100);
  }
  execFileSync("pactl", ["set-default-sink", "speaker"]);

  let player: ChildProcess | undefined;
  return {
    /** Plays 16-bit samples in a loop, with white noise of the given amplitude. */
    play(samples: number[], noise: number) {
      const sound = Int16Array.from(samples, (sample) => Math.round(sample + noise * (2 * Math.random() - 1)));
      player?.kill();
      player = spawn("pacat", ["--device=room", "--latency-msec=500", `--rate=${rate}`, "--channels=1"]);
      const loop: Readable = new Readable({ read: () => void loop.push(Buffer.from(sound.buffer)) });
      loop.pipe(player.stdin!).on("error", () => undefined); // the player was killed
    },
    /** Does what the mute key of a laptop does. */
    mute: (muted: boolean) => void execFileSync("pactl", ["set-source-mute", "microphone", muted ? "1" : "0"]),
    async stop() {
      player?.kill();
      if (daemon.kill()) await once(daemon, "exit");
      rmSync(folder, { recursive: true });
    },
  };
}
