/** The phone in Firefox, whose WebRTC has another implementation of ICE than all other phones. */

import { launchFirefox } from "../browsers.js";
import { startInPage } from "./chromium.js";
import type { Platform } from "./platform.js";

export default {
  secure: false,
  build: () => undefined,
  async start(site) {
    const browser = await launchFirefox({ network: "media" });
    const page = await browser.newPage();
    await page.goto((await site.openPage()).url());
    return { ...(await startInPage(page, site, 440)), stop: () => browser.close() };
  },
} satisfies Platform;
