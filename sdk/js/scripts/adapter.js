/**
 * Bundles the adapter of the conformance suite as build/adapter/sdk.js. With --broken it also bundles one file for each
 * broken client of sdk/conformance/broken.json.
 */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";

const root = fileURLToPath(new URL("..", import.meta.url));

const bundle = (name, plugins = []) =>
  build({
    absWorkingDir: root,
    entryPoints: ["test/adapter/main.ts"],
    outfile: `build/adapter/${name}.js`,
    bundle: true,
    packages: "external",
    platform: "node",
    format: "esm",
    logLevel: "error",
    plugins,
  });

/** Returns a plugin that replaces one text in one source file. */
function patch({ name, file, find, replace }) {
  const path = join(root, "src", file);
  const parts = readFileSync(path, "utf8").split(find);
  if (parts.length !== 2)
    throw new Error(`update "${name}" in sdk/conformance/broken.json: src/${file} must have "${find}" exactly once`);
  const load = (module) => (module.path === path ? { contents: parts.join(replace), loader: "ts" } : undefined);
  return { name, setup: ({ onLoad }) => onLoad({ filter: /\.ts$/ }, load) };
}

if (process.argv[2] === "--broken")
  for (const broken of JSON.parse(readFileSync(join(root, "../conformance/broken.json"), "utf8")))
    await bundle(broken.name, [patch(broken)]);
await bundle("sdk");
