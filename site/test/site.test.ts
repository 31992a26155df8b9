/** Tests the built site in Chromium. */

import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { after, before, test } from "node:test";
import { readPage } from "../src/pages.js";
import { open, outDir, startBrowser } from "./browser.js";

const { browser, home, close } = await startBrowser();
after(close);

const page = await browser.newPage({ viewport: { width: 390, height: 844 } });
page.setDefaultTimeout(300_000); // a slow machine must not fail the test
const requests = new Set<string>();
const errors: string[] = [];
page.on("request", (request) => requests.add(request.url()));
page.on("pageerror", (error) => errors.push(`${page.url()}: ${error.message}`));
page.on("console", (message) => {
  if (message.type() === "error") errors.push(`${page.url()}: ${message.text()} ${message.location().url}`);
});

/** Runs in the page. */
function inspect() {
  const all = (selector: string) => [...document.querySelectorAll(selector)];
  return {
    ids: all("[id]").map(({ id }) => id),
    links: [...document.links].map(({ href }) => href),
    brokenImages: [...document.images].filter((image) => image.naturalWidth === 0).map(({ src }) => src),
    brokenDiagrams: all(".diagram:not(:has(svg))").map(({ textContent }) => textContent),
    diagrams: all(".diagram > svg").length,
    groups: all(".VPSidebar h2").map(({ textContent }) => textContent),
    width: document.documentElement.scrollWidth,
  };
}

const pages = new Map<string, ReturnType<typeof inspect>>();
before(async () => {
  for (const path of readdirSync(outDir, { recursive: true, encoding: "utf8" })) {
    if (!path.endsWith(".html") || path === "404.html") continue;
    await open(page, home + path);
    pages.set(path, await page.evaluate(inspect));
  }
});

function isBroken(link: string): boolean {
  const { origin, pathname, hash } = new URL(link);
  if (origin !== new URL(home).origin) return false;
  const target = pages.get((origin + pathname).replace(/\/$/, "/index.html").replace(home, ""));
  if (!target) return true;
  return hash !== "" && !target.ids.includes(decodeURIComponent(hash.slice(1)));
}

test("no link or anchor is broken", () => {
  const broken = new Map<string, string>();
  for (const [path, { links }] of pages) {
    for (const link of links.filter(isBroken)) broken.set(link, `${path} links to ${link}`);
  }
  assert.deepEqual([...broken.values()], []);
});

test("every picture renders", () => {
  for (const [path, { brokenImages, brokenDiagrams, diagrams }] of pages) {
    const broken = [...brokenImages, ...brokenDiagrams];
    assert.equal(broken.length, 0, `${path}: ${broken.join("\n")}`);
    const blocks = readPage(path.replace(/html$/, "md")).match(/^ *```mermaid/gm) ?? [];
    assert.equal(diagrams, blocks.length, path);
  }
});

test("no page scrolls sideways on a phone", () => {
  const wide = [...pages].filter(([, { width }]) => width > 390).map(([path]) => path);
  assert.deepEqual(wide, []);
});

test("each reader has a sidebar", () => {
  for (const [path, reader] of Object.entries({
    "docs/apps/calls.html": "App developers",
    "docs/backends/events.html": "Back-end developers",
    "docs/operators/security.html": "Operators",
    "docs/spec.html": "Authors of clients",
    "docs/contributors/releasing.html": "Contributors",
  })) {
    assert.equal(pages.get(path)?.groups[1], reader);
  }
});

test("the first screen of a phone has the picture and the way to the tutorial", async () => {
  await open(page, home);
  const button = page.locator(".VPHero").getByRole("link", { name: "Tutorial" });
  for (const part of [button, page.locator(".vp-doc img")]) {
    const { y, height } = (await part.boundingBox())!;
    assert.ok(y + height <= 844, `it ends at ${y + height} px`);
  }
  await button.click();
  await page.waitForURL(/docs\/tutorial\.html/);
});

test("the reference of Go has the methods of a node", () => {
  assert.ok(pages.get("reference/go/ringfleet.html")?.ids.includes("Node.Shutdown"));
});

test("a diagram changes its colours with the mode", async () => {
  await open(page, `${home}docs/overview.html`);
  const fill = () => getComputedStyle(document.querySelector(".diagram .node rect")!).fill;
  const light = await page.evaluate(fill);
  const drawing = await page.waitForSelector(".diagram svg");
  await page.emulateMedia({ colorScheme: "dark" });
  await drawing.waitForElementState("hidden");
  assert.notEqual(await page.evaluate(fill), light);
});

for (const [query, expected] of Object.entries({
  "missed call": /docs\/(apps\/recipes|backends\/call-log)\.html/,
  "webhook signature": /docs\/backends\/events\.html/,
  zone: /docs\/operators\/(cluster|deployment)\.html#zones/,
  "No audio": /docs\/operators\/support\.html/,
  "conference call": /docs\/apps\/groups\.html/,
  "concurrent calls limit": /docs\/backends\/limits\.html#a-number-of-calls/,
  "record a call": /docs\/operators\/livekit\.html#recording/,
  quickstart: /docs\/tutorial\.html/,
})) {
  test(`the first result for "${query}" is the right page`, async () => {
    await open(page, `${home}docs/`);
    await page.getByRole("button", { name: "Search" }).click();
    await page.locator("#localsearch-input").fill(query);
    await page.locator("a.result").first().click();
    await page.waitForURL(/#/);
    assert.match(page.url(), expected);
  });
}

// The last tests also cover the searches.
test("nothing loads from other hosts, or from outside the base path", () => {
  const foreign = [...requests].filter((url) => !url.startsWith(home));
  assert.deepEqual(foreign, []);
});

test("no script or request fails", () => {
  assert.deepEqual(errors, []);
});
