/** Writes dist/: ES modules, CommonJS, each with its types, and bundles for script tags. */

import { execFileSync } from "node:child_process";
import { rmSync, writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";

const root = fileURLToPath(new URL("..", import.meta.url));
const tsc = fileURLToPath(import.meta.resolve("typescript/bin/tsc"));

rmSync(`${root}dist`, { recursive: true, force: true });
for (const [name, ...options] of [
  ["esm", "--module", "ES2022", "--moduleResolution", "bundler", "--skipLibCheck"],
  // Skip the type check, because the first pass has checked the same types, and an install from git waits for this
  // build.
  ["cjs", "--module", "CommonJS", "--moduleResolution", "bundler", "--noCheck"],
]) {
  execFileSync(process.execPath, [tsc, "-p", "tsconfig.build.json", "--outDir", `dist/${name}`, ...options], {
    cwd: root,
    stdio: "inherit",
  });
}
writeFileSync(`${root}dist/cjs/package.json`, '{ "type": "commonjs" }\n');

const bundle = (name, entry, more) =>
  build({
    absWorkingDir: root,
    entryPoints: { [name]: entry },
    outdir: "dist",
    bundle: true,
    minify: true,
    format: "iife",
    target: "es2019",
    banner: { js: "/* ringfleet, Apache-2.0 */" },
    ...more,
  });
await bundle("ringfleet", "src/index.ts", { globalName: "ringfleet" });
await bundle("webrtc", "src/webrtc.ts", { globalName: "ringfleetWebRTC" });
await bundle("rtm", "src/rtm.global.ts");
await bundle("service-worker", "src/service-worker.ts", { globalName: "ringfleet" });
await bundle("web-push", "src/web-push.ts", { globalName: "ringfleetWebPush" });
