/** Bundles the adapter of the conformance suite as build/adapter/sdk.js. */

import { fileURLToPath } from "node:url";
import { build } from "esbuild";

await build({
  absWorkingDir: fileURLToPath(new URL("..", import.meta.url)),
  entryPoints: ["test/adapter/main.ts"],
  outfile: "build/adapter/sdk.js",
  bundle: true,
  packages: "external",
  platform: "node",
  format: "esm",
  logLevel: "warning",
});
