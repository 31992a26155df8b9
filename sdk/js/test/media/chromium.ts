/** The phone in a browser. It is also the other side for the phones of all SDKs. */

import { build } from "esbuild";
import type { Page } from "playwright-core";
import { root } from "./platform.js";
import type { Phone, Platform, Site } from "./platform.js";

/** Runs page-phone.ts in a page, and again after each reload. */
export async function startInPage(page: Page, { url, user, output }: Site, hz: number): Promise<Phone> {
  const { outputFiles } = await build({
    stdin: {
      contents: `import { start } from "./page-phone.js"; start(...${JSON.stringify([url, user, hz])});`,
      resolveDir: `${root}sdk/js/build/test/media`,
    },
    bundle: true,
    write: false,
  });
  page.on("console", (message) => output(message.text()));
  const load = () => page.addScriptTag({ content: outputFiles[0]!.text });
  await load();
  page.on("load", () => void load());
  return { command: (line) => void page.evaluate(`command(${JSON.stringify(line)})`), stop: () => page.close() };
}

export default {
  secure: true,
  build: () => undefined,
  start: async (site) => startInPage(await site.openPage(), site, 440),
} satisfies Platform;
