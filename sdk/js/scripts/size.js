/** Prints what each entry adds to a page, minified and compressed. */

import { fileURLToPath } from "node:url";
import { gzipSync } from "node:zlib";
import { build } from "esbuild";

const root = fileURLToPath(new URL("..", import.meta.url));

/** What a page imports from each entry. */
const entries = {
  index: "Client",
  rtm: "default",
  react: "useRingfleet",
  webrtc: "connect",
  livekit: "connectRoom",
  ui: "RingfleetCallElement",
};

for (const [entry, name] of Object.entries(entries)) {
  const { outputFiles } = await build({
    stdin: { contents: `export { ${name} } from "./dist/esm/${entry}.js";`, resolveDir: root },
    bundle: true,
    minify: true,
    write: false,
    format: "esm",
    target: "es2019",
    external: ["react"],
  });
  const [{ contents }] = outputFiles;
  const compressed = gzipSync(contents, { level: 9 }).length;
  console.log(`${entry}: ${contents.length} bytes minified, ${compressed} compressed`);
}
