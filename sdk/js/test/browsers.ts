/** The system's browsers. TEST_BROWSER=firefox selects Firefox for the tests that can run in both. */

import { spawnSync } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { chromium, firefox } from "playwright-core";
import type { Browser } from "playwright-core";

export const inFirefox = process.env.TEST_BROWSER === "firefox";

export const launchBrowser: typeof launchChromium = inFirefox ? launchFirefox : launchChromium;

export function pathOf(program: string): string {
  const { stdout } = spawnSync("sh", ["-c", `command -v ${program}`], { encoding: "utf8" });
  if (!stdout) throw new Error(`these tests need a browser: apt-get install ${program}`);
  return stdout.trim();
}

/** Runs in a page before its scripts. */
function delayDevices(ms: number) {
  if (!isSecureContext) return;
  const { prototype } = MediaDevices;
  const after = setTimeout.bind(window); // a test may replace the page's timers
  for (const name of ["getUserMedia", "getDisplayMedia"] as const) {
    const open = Reflect.get(prototype, name);
    prototype[name] = async function (constraints) {
      const [stream] = await Promise.all([open.call(this, constraints), new Promise((done) => after(done, ms))]);
      return stream;
    };
  }
}

/** Lets the devices of all pages take at least `ms` to open, like real devices. Fake devices open at once. */
export function withSlowDevices(browser: Browser, ms = 300): Browser {
  const newContext = browser.newContext.bind(browser); // newPage calls it, too
  browser.newContext = async (options) => {
    const context = await newContext(options);
    await context.addInitScript(delayDevices, ms);
    return context;
  };
  return browser;
}

interface LaunchOptions {
  backForwardCache?: boolean;
  /** Whether the browser has fake devices. */
  camera?: boolean;
  /** How long these devices take to open. */
  openMs?: number;
  autoplay?: boolean;
  /** The title of the tab that `getDisplayMedia` really captures, with its sound. It does not work with `camera`. */
  sharedTab?: string;
}

/** With these flags Chromium reaches this machine only. */
export const localOnly = [
  "--disable-background-networking",
  "--disable-component-update",
  "--host-resolver-rules=MAP stranger.test 127.0.0.1 , MAP * ~NOTFOUND , EXCLUDE 127.0.0.1",
];

/** Starts the system's Chromium. */
export async function launchChromium(options: LaunchOptions = {}): Promise<Browser> {
  const { backForwardCache, camera, openMs, autoplay = true, sharedTab } = options;
  const browser = await chromium.launch({
    executablePath: pathOf("chromium"),
    chromiumSandbox: false, // root cannot have it, nor can most containers
    args: [
      ...localOnly,
      "--allow-loopback-in-peer-connection",
      `--autoplay-policy=${autoplay ? "no-user-gesture-required" : "document-user-activation-required"}`,
      "--disable-features=WebRtcHideLocalIpsWithMdns", // mDNS would send multicast packets
      ...(camera ? ["--use-fake-device-for-media-stream=fps=5", "--use-fake-ui-for-media-stream"] : []),
      ...(sharedTab ? [`--auto-select-tab-capture-source-by-title=${sharedTab}`] : []),
    ],
    // Playwright sets these flags. With the second, a captured tab delivers only zeros.
    ignoreDefaultArgs: [
      ...(backForwardCache ? ["--disable-back-forward-cache"] : []),
      ...(sharedTab ? ["--mute-audio"] : []),
    ],
    timeout: 120_000,
  });
  return withSlowDevices(browser, openMs);
}

/**
 * Starts the system's Firefox, and controls it through WebDriver BiDi. Firefox has many services of its own, so every
 * request for another machine goes to a proxy that refuses it, and no name is looked up.
 */
export async function launchFirefox({ camera = false, openMs }: LaunchOptions = {}): Promise<Browser> {
  const proxy = createServer((_, response) => response.writeHead(403).end()).unref();
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  const { port } = proxy.address() as AddressInfo;
  const browser = await firefox.launch({
    channel: "moz-firefox",
    executablePath: pathOf("firefox-esr"),
    firefoxUserPrefs: {
      "network.proxy.type": 1,
      "network.proxy.http": "127.0.0.1",
      "network.proxy.http_port": port,
      "network.proxy.ssl": "127.0.0.1",
      "network.proxy.ssl_port": port,
      "network.proxy.no_proxies_on": "stranger.test",
      "network.proxy.allow_bypass": false,
      "network.proxy.failover_direct": false,
      "network.dns.forceResolve": "127.0.0.1",
      "network.dns.native_https_query": false,
      "network.trr.mode": 5,
      "network.captive-portal-service.enabled": false,
      "network.connectivity-service.enabled": false,
      // Firefox delays each WebSocket to a host after failures, so one blocked client would delay all others of a test.
      "network.websocket.delay-failed-reconnects": false,
      "dom.push.connection.enabled": false,
      "media.peerconnection.ice.loopback": true,
      "media.peerconnection.ice.force_interface": "lo",
      "media.peerconnection.ice.obfuscate_host_addresses": false, // mDNS would send multicast packets
      "permissions.default.camera": 1, // without it a page gets only the address of the default route
      "media.navigator.streams.fake": camera,
      "media.navigator.permission.disabled": true,
      "media.navigator.video.default_fps": 5,
      "media.autoplay.default": 0,
      "media.devices.unfocused.enabled": true, // a click of a test does not focus the window, and devices wait for that
    },
    timeout: 120_000,
  });
  return withSlowDevices(browser, openMs).on("disconnected", () => proxy.close());
}
