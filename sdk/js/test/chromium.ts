import { spawnSync } from "node:child_process";
import { chromium } from "playwright-core";
import type { Browser } from "playwright-core";

/** Starts the system's Chromium, which reaches this machine only. With `camera` it has fake devices. */
export function launchChromium({ backForwardCache = false, camera = false } = {}): Promise<Browser> {
  const { stdout } = spawnSync("sh", ["-c", "command -v chromium"], { encoding: "utf8" });
  if (!stdout) throw new Error("these tests need Chromium: apt-get install chromium");
  return chromium.launch({
    executablePath: stdout.trim(),
    chromiumSandbox: false, // root cannot have it, nor can most containers
    args: [
      "--disable-background-networking",
      "--disable-component-update",
      "--host-resolver-rules=MAP stranger.test 127.0.0.1 , MAP * ~NOTFOUND , EXCLUDE 127.0.0.1",
      "--allow-loopback-in-peer-connection",
      "--disable-features=WebRtcHideLocalIpsWithMdns", // mDNS would send multicast packets
      ...(camera ? ["--use-fake-device-for-media-stream=fps=5", "--use-fake-ui-for-media-stream"] : []),
    ],
    ignoreDefaultArgs: backForwardCache ? ["--disable-back-forward-cache"] : [], // Playwright turns it off
    timeout: 120_000,
  });
}
