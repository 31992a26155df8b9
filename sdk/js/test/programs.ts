/** Runs the manual's back ends and receivers as processes. */

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { after } from "node:test";
import type { TestContext } from "node:test";
import { fileURLToPath } from "node:url";
import { transformSync } from "esbuild";
import { freePort } from "./node.js";

export const root = fileURLToPath(new URL("../../../..", import.meta.url));

/** Makes a folder in which imports find what sdk/js/ has installed, and `ringfleet/server` as the tests compile it. */
export function appFolder(): string {
  const folder = mkdtempSync(join(root, "sdk/js/build/app-"));
  after(() => rmSync(folder, { recursive: true }));
  const installed = join(folder, "node_modules/ringfleet");
  mkdirSync(installed, { recursive: true });
  writeFileSync(join(folder, "package.json"), "{}"); // without it, "ringfleet" would be the enclosing package
  writeFileSync(join(installed, "package.json"), JSON.stringify({ exports: { "./server": "./server.mjs" } }));
  writeFileSync(join(installed, "server.mjs"), 'export * from "../../../src/server.js";');
  return folder;
}

/** Starts a program of the repository in the folder, and waits until it listens. `lines` returns what it has printed. */
export async function startProgram(
  t: TestContext,
  folder: string,
  source: string,
  env: Record<string, string>,
): Promise<{ port: number; lines: () => string[] }> {
  const code = readFileSync(join(root, source), "utf8");
  const file = basename(source).replace(/\.mts$/, ".mjs");
  writeFileSync(join(folder, file), source.endsWith(".mts") ? transformSync(code, { loader: "ts" }).code : code);
  const port = await freePort();
  const child = spawn(file.endsWith(".py") ? "python3" : process.execPath, [file], {
    cwd: folder,
    env: { PATH: process.env.PATH, PORT: String(port), ...env },
  });
  t.after(() => child.kill("SIGKILL"));
  let [output, errors] = ["", ""];
  child.stdout.setEncoding("utf8").on("data", (chunk: string) => (output += chunk));
  child.stderr.on("data", (chunk: Buffer) => (errors += chunk.toString()));
  const deadline = Date.now() + 60_000;
  while (!(await fetch(`http://127.0.0.1:${port}/`).catch(() => false))) {
    assert.ok(child.exitCode === null && Date.now() < deadline, `${source} does not start: ${errors}`);
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
  return { port, lines: () => output.split("\n").slice(0, -1) };
}
