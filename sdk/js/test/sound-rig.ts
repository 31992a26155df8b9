/** Audio calls between two clients in one page, over a link that a test can disturb. */

import { createSocket } from "node:dgram";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import type { TestContext } from "node:test";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";
import type { Browser } from "playwright-core";
import { inFirefox } from "./browsers.js";
import type { TestNode } from "./node.js";
import type { TalkOptions } from "./sound-page.js";

/** Forwards packets on loopback. During a gap it drops them like UDP, or delivers them afterwards like TCP. */
function startLink(t: TestContext) {
  let waiting: (() => void)[] | undefined;
  let closed = false;
  const pass = (send: () => void) => {
    if (waiting) waiting.push(send);
    else if (!closed) send();
  };
  const open = async () => {
    const socket = createSocket("udp4").on("error", () => undefined);
    t.after(() => {
      closed = true;
      socket.close();
    });
    await once(socket.bind(0, "127.0.0.1"), "listening");
    return socket;
  };
  const detour = async (target: number) => {
    const [front, back] = [await open(), await open()];
    let origin = 0;
    front.on("message", (packet, { port }) => {
      origin = port;
      pass(() => back.send(packet, target, "127.0.0.1"));
    });
    back.on("message", (packet) => pass(() => front.send(packet, origin, "127.0.0.1")));
    return front.address().port;
  };
  const gap = async (ms: number, packets: "lost" | "late") => {
    const held = (waiting = []);
    await new Promise((resolve) => setTimeout(resolve, ms));
    waiting = undefined;
    if (packets === "late") held.forEach(pass);
  };
  return { detour, gap };
}

let calls = 0;

/** Resolves once the media of a new call is connected. */
export async function startTalk(t: TestContext, browser: Browser, node: TestNode, options: TalkOptions = {}) {
  const entryPoints = [fileURLToPath(new URL("sound-page.js", import.meta.url))];
  const { outputFiles } = await build({ entryPoints, bundle: true, write: false });
  const site = createServer((_, response) => response.setHeader("content-type", "text/html").end("<p>")).unref();
  await once(site.listen(0, "127.0.0.1"), "listening");
  const page = await browser.newPage(inFirefox ? {} : { permissions: ["microphone"] });
  t.after(() => page.close().finally(() => site.close()));
  page.setDefaultTimeout(90_000);
  await page.goto(`http://127.0.0.1:${(site.address() as AddressInfo).port}`);
  const { detour, gap } = startLink(t);
  await page.exposeFunction("detour", detour);
  await page.addScriptTag({ content: outputFiles[0]!.text });
  await page.evaluate((args) => window.talk(...args), [node.url, ++calls, options] as const);
  const until = (condition: string) => page.waitForFunction(condition, undefined, { polling: 200 });
  await until('caller.media === "connected" && window.callee?.media === "connected"');
  return {
    page,
    gap,
    until,
    /** Returns each reason that either side has had. */
    warnings: () => page.evaluate(() => Array.from(window.warnings)),
    /** Waits until both sides know this about the caller's microphone. */
    bothSee: (silence?: string) =>
      until(`[caller, callee.members[0]].every((each) => each.microphoneSilence === ${JSON.stringify(silence)})`),
  };
}
