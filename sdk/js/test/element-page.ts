/** Pages with <ringfleet-call> for ui.test.ts, and the checks that apply to every state. */

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import axeCore from "axe-core";
import type { Page } from "playwright-core";
import type { ScreenState } from "../src/ui.js";
import { codeBelow } from "./manual.js";

declare const axe: typeof axeCore;

/** What a test can see and break in a page. */
export interface Probe {
  tracks: MediaStreamTrack[];
  connections: RTCPeerConnection[];
  tones: AudioContext[];
  /** The names of the errors with which the devices fail. */
  errors: { audio?: string; video?: string };
  /** The name of a device that another program uses. */
  busy?: string;
  /** The devices open when this promise has resolved. */
  prompt?: Promise<void>;
  allow?: () => void;
  /** The constraints of each request for devices. */
  requests: MediaStreamConstraints[];
  permissions: Partial<Record<string, PermissionState>>;
  /** Plugs a microphone or camera in or out, by its name. It stays so after a reload. */
  plug(name: string, plugged: boolean): void;
}

export const manualPage = codeBelow("docs/apps/web-element.md", "A page that makes and takes calls")[0]!;

/** Serves the manual's page and the files, under a policy that allows only the page's own script inline. */
export async function startSite(files: Map<string, string>) {
  const hash = createHash("sha256")
    .update(/<script>(.*)<\/script>/s.exec(manualPage)![1]!)
    .digest("base64");
  const policy = `default-src 'self'; script-src 'self' 'sha256-${hash}'; connect-src ws: http:; require-trusted-types-for 'script'`;
  files.set("/", manualPage);
  for (const file of ["dist/ringfleet.js", "dist/ui.js", "dist/webrtc.js"])
    files.set(`/node_modules/ringfleet/${file}`, readFileSync(new URL(`../../${file}`, import.meta.url), "utf8"));
  const server = createServer(({ url = "" }, response) => {
    const type = { js: "text/javascript", css: "text/css" }[url.split(".")[1] ?? ""] ?? "text/html";
    response.writeHead(200, { "Content-Type": type, "Content-Security-Policy": policy }).end(files.get(url));
  }).unref();
  server.on("upgrade", (_, socket) => socket.on("error", () => undefined).end("HTTP/1.1 502 Bad Gateway\r\n\r\n"));
  await once(server.listen(0, "127.0.0.1"), "listening");
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
}

/** Runs in a page before its scripts. It defines `probe`, and sends the manual's address to the test's node. */
export function installProbe({ node, width }: { node: string; width: number }): void {
  if (!isSecureContext) return; // Firefox runs this in the blank page of a new tab, too
  const devices = navigator.mediaDevices;
  const [open, list] = [devices.getUserMedia.bind(devices), devices.enumerateDevices.bind(devices)];
  // The fake devices of browsers cannot be unplugged, so these names stand in front of them. The first is the default.
  const names = { audio: ["Built-in microphone", "USB headset"], video: ["Front camera", "Back camera"] };
  const present = (kind: "audio" | "video") => names[kind].filter((name) => sessionStorage.getItem(name) !== "false");
  const probe: Probe = {
    tracks: [],
    connections: [],
    tones: [],
    errors: {},
    requests: [],
    permissions: {},
    plug(name, plugged) {
      sessionStorage.setItem(name, `${plugged}`);
      for (const track of probe.tracks.filter(({ label, readyState }) => label === name && readyState === "live")) {
        track.stop();
        track.dispatchEvent(new Event("ended"));
      }
      devices.dispatchEvent(new Event("devicechange"));
    },
  };
  const choose = (kind: "audio" | "video", wanted: MediaTrackConstraints | true) => {
    const { deviceId, facingMode } = wanted as { deviceId?: { exact: string }; facingMode?: string };
    if (probe.errors[kind]) throw new DOMException("", probe.errors[kind]);
    if (!present(kind).length) throw new DOMException("", "NotFoundError");
    if (deviceId && !present(kind).includes(deviceId.exact)) throw new DOMException("", "OverconstrainedError");
    if (deviceId && deviceId.exact === probe.busy) throw new DOMException("", "NotReadableError");
    return deviceId?.exact ?? present(kind)[facingMode === "environment" ? 1 : 0]!;
  };
  navigator.permissions.query = ({ name }) =>
    Promise.resolve({ state: probe.permissions[name] ?? "prompt" } as PermissionStatus);
  devices.enumerateDevices = async () => [
    ...(await list()).filter(({ kind }) => kind === "audiooutput"),
    ...(["audio", "video"] as const).flatMap((kind) =>
      present(kind).map((label) => ({ kind: `${kind}input`, label, deviceId: label }) as MediaDeviceInfo),
    ),
  ];
  devices.getDisplayMedia = () => devices.getUserMedia({ video: true });
  devices.getUserMedia = async ({ audio, video }: MediaStreamConstraints = {}) => {
    probe.requests.push({ audio, video });
    await probe.prompt;
    const [microphone, camera] = [audio && choose("audio", audio), video && choose("video", video)];
    // Small pictures and unprocessed sound save processor time.
    const stream = await open({ audio: !!audio && { echoCancellation: false }, video: !!video && { width } });
    for (const track of stream.getTracks()) {
      Object.defineProperty(track, "label", { value: track.kind === "audio" ? microphone : camera });
      // With its own target, the event `ended` does not depend on how a browser treats a stopped track.
      const events = new EventTarget();
      track.addEventListener = events.addEventListener.bind(events);
      track.dispatchEvent = events.dispatchEvent.bind(events);
      if (track.kind === "video")
        track.getSettings = () => ({ facingMode: camera === "Back camera" ? "environment" : "user" });
      probe.tracks.push(track);
    }
    return stream;
  };
  const realFetch = fetch.bind(window);
  const recorded = <T extends object>(Class: new () => T, list: T[]) =>
    new Proxy(Class, { construct: (_, args: []) => list[list.push(new Class(...args)) - 1]! });
  Object.assign(window, {
    probe,
    RTCPeerConnection: recorded(RTCPeerConnection, probe.connections),
    AudioContext: class extends AudioContext {
      constructor(options?: AudioContextOptions) {
        super(options);
        // `connect` watches the microphone with such a context, which may stay open for the whole call.
        if (options?.latencyHint !== "playback") probe.tones.push(this);
      }
    },
    // After a failed connection the SDK asks for the status, and the pages' address of the node has no server here.
    fetch: (url: RequestInfo | URL, options?: RequestInit) =>
      typeof url === "string" && url.startsWith("http://localhost:8080")
        ? Promise.resolve(new Response("", { status: 502 }))
        : realFetch(url, options),
    WebSocket: class extends WebSocket {
      constructor(url: string, protocol: string) {
        // With this item, the next connection goes to the site, which answers as a proxy without a node does.
        const target = sessionStorage.getItem("badGateway") ? `ws://${location.host}` : node;
        sessionStorage.removeItem("badGateway");
        super(url.replace("ws://localhost:8080", target), protocol);
      }
    },
  });
}

export const reaches = (page: Page, state: ScreenState) =>
  page.locator(`ringfleet-call[state=${state}]`).waitFor({ state: "attached" });

export const part = (page: Page, name: string) => page.locator(`[part=${name}]`);

export const shows = (page: Page, text: string) =>
  page.locator("[part=panel], [part=prompt], [part=setup]").getByText(text).first().waitFor();

/** Moves to a button with the Tab key, and presses Enter. */
export async function press(page: Page, name: string): Promise<void> {
  const button = page.getByRole("button", { name, exact: true });
  const direction = (b: Element) => {
    const { activeElement } = b.getRootNode() as Document;
    if (activeElement === b) return "Enter";
    return activeElement && b.compareDocumentPosition(activeElement) & b.DOCUMENT_POSITION_FOLLOWING
      ? "Shift+Tab"
      : "Tab";
  };
  for (let presses = 0, key; key !== "Enter"; presses++) {
    assert.ok(presses < 20, `the keyboard does not reach ${name}`);
    key = await button.evaluate(direction);
    // A person reads a button that has just changed.
    if (key === "Enter") await button.and(page.locator(":not([data-unread])")).waitFor();
    await page.keyboard.press(key);
  }
}

/**
 * Runs in a page. Once a button is gone, it waits for `delayMs` and clicks the place where the button was. `hit`
 * resolves to the label of the button that is there now.
 */
export function clickOnChange(aim: Element, delayMs: number) {
  const root = aim.getRootNode() as ShadowRoot;
  const box = aim.getBoundingClientRect();
  const [x, y] = [box.x + box.width / 2, box.y + box.height / 2];
  const isThere = (button: Element) => {
    const { left, top, right, bottom } = button.getBoundingClientRect();
    return left < x && right > x && top < y && bottom > y;
  };
  const click = () => {
    const button = Array.from(root.querySelectorAll("button")).find(isThere);
    button?.dispatchEvent(new MouseEvent("click", { detail: 1, bubbles: true }));
    return button?.textContent;
  };
  const gone = new Promise<void>((resolve) =>
    new MutationObserver(() => aim.isConnected || resolve()).observe(root, { subtree: true, childList: true }),
  );
  return { hit: gone.then(() => new Promise((resolve) => setTimeout(() => resolve(click()), delayMs))) };
}

export const phoneSize = { width: 360, height: 640 };

/**
 * Waits for a state and a text. Then axe-core must find nothing, the buttons and the texts must fit the display, and
 * nothing but an open menu may overlap a button.
 */
export async function inspect(page: Page, state: ScreenState, text: string, shot: string = state): Promise<void> {
  await reaches(page, state);
  await shows(page, text);
  if (!(await page.evaluate("!!window.axe"))) await page.evaluate(axeCore.source);
  const findings = await page.evaluate(async () => {
    const { violations } = await axe.run({ preload: false, resultTypes: ["violations"] });
    const host = document.querySelector("ringfleet-overlay") ?? document.querySelector("ringfleet-call")!;
    const parts = host.shadowRoot!.querySelectorAll("button, select, p:not(.spoken p)");
    const outside = Array.from(parts).filter((element) => {
      const { left, top, right, bottom } = element.getBoundingClientRect();
      return left < 0 || top < 0 || right > innerWidth || bottom > innerHeight;
    });
    const overlap = (first: Element, second: Element) => {
      const [a, b] = [first.getBoundingClientRect(), second.getBoundingClientRect()];
      const width = Math.min(a.right, b.right) - Math.max(a.left, b.left);
      const height = Math.min(a.bottom, b.bottom) - Math.max(a.top, b.top);
      return width > 1 && height > 1 && !first.contains(second) && !second.contains(first);
    };
    const flat = Array.from(host.shadowRoot!.querySelectorAll(".panel :is(button, p, .notice, .banner):not(.menu *)"));
    const covered = flat
      .filter((each) => each.matches("button"))
      .flatMap((button) => flat.filter((each) => overlap(button, each)).map((each) => [each, button] as const));
    return [
      ...violations.map(({ id, nodes }) => `${id}: ${nodes[0]!.html}`),
      ...outside.map((e) => e.outerHTML),
      ...covered.map(([each, button]) => `"${each.textContent}" overlaps "${button.textContent}"`),
    ];
  });
  assert.deepEqual(findings, [], shot);
  if (!process.env.SHOTS) return;
  for (const [name, size] of Object.entries({ desktop: { width: 1024, height: 640 }, phone: page.viewportSize()! })) {
    await page.setViewportSize(size);
    await page.screenshot({ path: `${process.env.SHOTS}/${shot}-${name}.png` });
  }
}
