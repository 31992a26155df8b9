/** Runs the Dart SDK and its binding as JavaScript, over a fake flutter_webrtc that forwards to Chromium's WebRTC. */

import { join } from "node:path";
import { root, run, type Platform } from "./platform.js";

const script = join(root, "sdk/dart/build/phone.js");

const platform: Platform = {
  secure: true,
  build() {
    const options = ["--packages=sdk/dart/fakes/package_config.json", "--no-source-maps", "--output", script];
    run("scripts/with-dart", "dart", "compile", "js", ...options, "sdk/dart/webrtc/test/phone.dart");
  },
  async start(site) {
    const page = await site.openPage();
    const report = (error: unknown) => site.output(`error ${String(error)}`);
    page.on("pageerror", report);
    await page.exposeFunction("output", (line: string) => site.output(line));
    await page.addScriptTag({
      content: `Object.assign(globalThis, ${JSON.stringify({ url: site.url, user: site.user })}, {
        microphone: () => tone(440),
        play: (stream) => listen(stream, (hz) => output("hears " + hz)),
      });`,
    });
    await page.addScriptTag({ path: script });
    return {
      command: (line) => void page.evaluate(`command(${JSON.stringify(line)})`).catch(report),
      stop: () => page.close(),
    };
  },
};

export default platform;
