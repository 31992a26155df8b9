/** Serves the built site below its base path, and opens it in the system's Chromium. */

import { spawnSync } from "node:child_process";
import { chromium, type Page } from "playwright-core";
import { preview } from "vite";
import { base } from "../src/pages.js";

export const outDir = ".vitepress/dist";

export async function startBrowser() {
  const { stdout } = spawnSync("sh", ["-c", "command -v chromium"], { encoding: "utf8" });
  if (!stdout) throw new Error("these tests need a browser: apt-get install chromium");
  const browser = await chromium.launch({
    executablePath: stdout.trim(),
    chromiumSandbox: false, // root cannot have it, nor can most containers
    args: [
      "--disable-background-networking",
      "--disable-component-update",
      "--host-resolver-rules=MAP * ~NOTFOUND , EXCLUDE 127.0.0.1",
    ],
    timeout: 300_000,
  });
  const headers = { "Cache-Control": "max-age=600" }; // as on GitHub Pages
  const server = await preview({
    base,
    appType: "mpa",
    build: { outDir },
    preview: { host: "127.0.0.1", port: 0, headers },
  });
  const close = async () => {
    await browser.close();
    await server.close();
  };
  return { browser, home: server.resolvedUrls!.local[0]!, close };
}

/** Loads a page, and waits until its scripts run and each diagram is drawn or has failed. */
export async function open(page: Page, url: string): Promise<void> {
  await page.goto(url);
  await page.waitForFunction(
    () => "__vue_app__" in document.querySelector("#app")! && !document.querySelector(".diagram:empty"),
  );
}
