/** What the browser tests of group calls share. */

import { once } from "node:events";
import { connect, createServer } from "node:net";
import type { AddressInfo } from "node:net";
import { pipeline } from "node:stream";
import type { Locator } from "playwright-core";
import type { TestNode } from "./node.js";
import { until } from "./phone.js";

/** Returns a URL that leads to the first node, and to the second node once the first has refused a connection. */
export async function failOver(first: TestNode, second: TestNode): Promise<string> {
  let { port } = first;
  const server = createServer((socket) => {
    const node = connect(port, "127.0.0.1").on("error", ({ code }: NodeJS.ErrnoException) => {
      if (code === "ECONNREFUSED") port = second.port;
    });
    pipeline(socket, node, socket, () => undefined);
  }).unref();
  await once(server.listen(0, "127.0.0.1"), "listening");
  return `ws://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** Waits until exactly `count` of the videos have a stream, and each of them shows a new frame. */
export function plays(videos: Locator, count: number): Promise<void> {
  const advance = async (all: HTMLVideoElement[], wanted: number) => {
    const frames = () => all.filter((v) => v.srcObject).map((v) => v.getVideoPlaybackQuality().totalVideoFrames);
    const before = frames();
    await new Promise((resolve) => setTimeout(resolve, 400));
    return before.length === wanted && frames().filter((n, i) => n > before[i]!).length === wanted;
  };
  return until(() => videos.evaluateAll(advance, count), `${count} videos play at ${videos.page().url()}`);
}
