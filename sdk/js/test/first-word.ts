/**
 * Measures the time from the click on Accept until two elements in Chromium both play the other's sound. `make bench` runs
 * it. Usage: node build/test/first-word.js [--runs N] [--beside COMMIT] [--trace]
 */

import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import type { Page } from "playwright-core";
import type { RingfleetCallElement } from "../src/ui.js";
import { launchChromium } from "./browsers.js";
import { installProbe, reaches, startSite } from "./element-page.js";
import type { Probe } from "./element-page.js";
import { Far } from "./far.js";

declare const element: RingfleetCallElement;
declare const probe: Probe;

const { values: options } = parseArgs({
  options: { runs: { type: "string", default: "7" }, beside: { type: "string" }, trace: { type: "boolean" } },
});
const root = fileURLToPath(new URL("../..", import.meta.url));
/** A person needs some time to answer. */
const ringMs = 2_000;
const microphoneMs = 500;
const turnHookMs = 300;
const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));
const median = (values: number[]) => [...values].sort((a, b) => a - b)[values.length >> 1]!;

/** Returns a site with the manual's page and the SDK of a commit. */
async function siteOf(commit: string) {
  const folder = mkdtempSync(join(tmpdir(), "ringfleet-beside-"));
  execFileSync("tar", ["-xC", folder], {
    input: execFileSync("git", ["archive", commit], { cwd: root, maxBuffer: 2 ** 28 }),
  });
  symlinkSync(join(root, "node_modules"), join(folder, "node_modules"));
  execFileSync(process.execPath, ["scripts/build.js"], { cwd: folder });
  const files = new Map<string, string>();
  const site = await startSite(files);
  for (const file of ["dist/ringfleet.js", "dist/ui.js"])
    files.set(`/node_modules/ringfleet/${file}`, readFileSync(join(folder, file), "utf8"));
  rmSync(folder, { recursive: true });
  return site;
}

/** Resolves to the time at which the page plays the first sound that it has received. */
const hears = (page: Page) =>
  page.evaluate(async () => {
    const plays = (receiver: RTCRtpReceiver) =>
      receiver.track.kind === "audio" && receiver.getSynchronizationSources().length > 0;
    for (const deadline = Date.now() + 30_000; !probe.connections.some((c) => c.getReceivers().some(plays));) {
      if (Date.now() > deadline) throw new Error("no sound has arrived");
      await new Promise((resolve) => setTimeout(resolve, 5));
    }
    return Date.now();
  });

const browser = await launchChromium({ camera: true, openMs: microphoneMs });
let users = 0;

async function measure(far: Far, site: string) {
  const open = async (device: string) => {
    const page = await browser.newPage();
    await page.addInitScript(installProbe, { node: far.url(device), width: 160 });
    await page.goto(`${site}#user-${++users}`);
    await page.evaluate(() => element.client!.login());
    return page;
  };
  const caller = await open("caller");
  const callee = await open("callee");
  far.frames.length = 0;
  await caller.evaluate((user) => void element.dial(user, { video: true }), `user-${users}`);
  await reaches(callee, "incoming");
  await sleep(ringMs);
  const clickedAt = await callee.locator("button.accept").evaluate((button: HTMLElement) => {
    const now = Date.now();
    button.click();
    return now;
  });
  const ms = Math.max(...(await Promise.all([hears(caller), hears(callee)]))) - clickedAt;
  await sleep(1_000);
  await caller.evaluate(() => element.client!.calls[0]!.hangUp());
  await sleep(500);
  const frames = far.frames.filter(({ body }) => !body.ping && !body.pong);
  if (options.trace)
    for (const { at, device, up, body } of frames)
      console.log(
        at - clickedAt,
        device,
        up ? ">" : "<",
        JSON.stringify(body)
          .replace(/"invitationId":"\w+",/g, "")
          .slice(0, 160),
      );
  await Promise.all([caller.close(), callee.close()]);
  return { ms, frames: frames.length };
}

const sdks = new Map([["this checkout", await startSite(new Map())]]);
if (options.beside) sdks.set(options.beside, await siteOf(options.beside));
console.log(
  "| path | round trip | SDK | Accept until both hear: median (range) | frames of both devices |\n|---|---|---|---|---|",
);
for (const [path, roundTripMs] of [
  ["relayed", 100],
  ["direct", 100],
  ["direct", 0],
] as const) {
  const far = await Far.start(roundTripMs, path === "relayed" ? "only" : "optional");
  far.delayHook = () => sleep(turnHookMs);
  const rows = Array.from(sdks, ([name, site]) => ({ name, site, times: [] as number[], frames: [] as number[] }));
  try {
    for (let run = 0; run < Number(options.runs); run++)
      for (const row of rows) {
        const { ms, frames } = await measure(far, row.site);
        row.times.push(ms);
        row.frames.push(frames);
      }
  } finally {
    await far.close();
  }
  for (const { name, times, frames } of rows) {
    const time = `${median(times)} ms (${Math.min(...times)} to ${Math.max(...times)})`;
    console.log(`| ${path} | ${roundTripMs} ms | ${name} | ${time} | ${median(frames)} |`);
  }
}
await browser.close();
