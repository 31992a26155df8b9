/**
 * Each SDK gives media.test.ts a phone that is controlled by lines of text.
 *
 * The phone is joinable, accepts every call, uses `connect` with the node's servers, and sends a tone of 440 Hz. It takes
 * the commands `call USER`, `hold`, `resume` and `hangup`. It prints `ready` after the login, `hears N` several times a
 * second with the frequency that it receives (0 for silence), and `ended` after each call.
 */

import { execFileSync, spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import type { Page } from "playwright-core";
import { stop } from "../servers.js";

export interface Platform {
  /** Whether the toolchain can use wss://. */
  secure: boolean;
  /** Runs in an earlier process, which has a network. */
  build(): void;
  start(site: Site): Promise<Phone>;
}

export interface Site {
  url: string;
  user: string;
  /** The PEM file of the authority that has signed the node's certificate. */
  caFile: string;
  output(line: string): void;
  /** Opens a blank page in Chromium that has the functions of tones.ts as globals. */
  openPage(): Promise<Page>;
}

export interface Phone {
  command(line: string): void;
  stop(): Promise<void>;
}

export const root = fileURLToPath(new URL("../../../../..", import.meta.url));

/** Runs a program in the root of the repository. */
export function run(program: string, ...args: string[]): void {
  execFileSync(program, args, { cwd: root, stdio: "inherit" });
}

export function spawnPhone(program: string, args: string[], output: (line: string) => void): Phone {
  const child = spawn(program, args, { cwd: root, stdio: ["pipe", "pipe", "inherit"] });
  createInterface(child.stdout).on("line", output);
  child.stdin.on("error", () => undefined); // a page may still write to a phone that was stopped
  return { command: (line) => void child.stdin.write(`${line}\n`), stop: () => stop(child) };
}
