/**
 * Writes the client for the page that a node in development mode serves. It is committed, so that Go users need no
 * Node.js. With --check it writes nothing, and fails if the file is not current.
 */

import { readFileSync, writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";

const file = fileURLToPath(new URL("../../../internal/node/pages/phones/ringfleet.js", import.meta.url));

const { outputFiles } = await build({
  stdin: {
    contents: 'export * from "./index.js"; export * from "./webrtc.js"; export * from "./ui.js";',
    resolveDir: fileURLToPath(new URL("../src", import.meta.url)),
  },
  bundle: true,
  minify: true,
  write: false,
  format: "esm",
  target: "es2022",
  define: { sessionStorage: "undefined", localStorage: "undefined" }, // the page stores nothing in the browser
  banner: { js: "// Code generated from sdk/js/src by `npm run page` in sdk/js/. DO NOT EDIT." },
});
const [{ text }] = outputFiles;
if (!process.argv.includes("--check")) {
  writeFileSync(file, text);
} else if (readFileSync(file, "utf8") !== text) {
  console.error(
    "internal/node/pages/phones/ringfleet.js is not current: run `npm run page` in sdk/js/, and commit what it changes",
  );
  process.exitCode = 1;
}
