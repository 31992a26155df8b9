/** The code blocks of the manual, for the tests that run them. */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { build, buildSync } from "esbuild";

export interface Block {
  /** The last heading before the block. */
  readonly heading: string;
  readonly language: string;
  readonly code: string;
}

/** Returns all fenced blocks of a page, also those that are indented or name no language. */
export function blocksOf(page: string): Block[] {
  const text = readFileSync(new URL(`../../../../${page}`, import.meta.url), "utf8");
  const blocks: Block[] = [];
  let heading = "";
  for (const [, title, , language = "", code = ""] of text.matchAll(
    /^#+ ([^\n]*)|^ *(```|~~~)([^\n]*)\n(.*?)^ *\2/gms,
  )) {
    if (title) heading = title;
    else blocks.push({ heading, language, code });
  }
  return blocks;
}

/** Returns the code of the blocks below a heading. */
export const codeBelow = (page: string, heading: string): string[] =>
  blocksOf(page)
    .filter((block) => block.heading === heading)
    .map((block) => block.code);

/** Replaces a part of a snippet, such as an address. It fails if the snippet lacks that part. */
export function replaced(code: string, part: string, replacement: string): string {
  assert.ok(code.includes(part), `the snippet lacks ${part}`);
  return code.replace(part, () => replacement);
}

/** Bundles a snippet with the SDK's sources, as an ES module. */
export async function bundleSnippet(contents: string, loader: "ts" | "tsx" = "ts"): Promise<string> {
  const source = (name: string) => fileURLToPath(new URL(`../../src/${name}.ts`, import.meta.url));
  const entries = ["webrtc", "livekit", "ui", "web-push", "service-worker", "server", "react"];
  const { outputFiles } = await build({
    stdin: { contents, loader, resolveDir: fileURLToPath(new URL(".", import.meta.url)) },
    alias: { ringfleet: source("index"), ...Object.fromEntries(entries.map((e) => [`ringfleet/${e}`, source(e)])) },
    external: ["node:*"],
    jsx: "automatic",
    bundle: true,
    write: false,
    format: "esm",
  });
  return outputFiles[0]!.text;
}

/** Returns a file for a script tag, for a test that runs without a build of the package. */
export function scriptOf(name: "ringfleet" | "ui"): string {
  const [entry, globalName] = name === "ui" ? ["ui", "ringfleetUI"] : ["index", "ringfleet"];
  const entryPoints = [fileURLToPath(new URL(`../../src/${entry}.ts`, import.meta.url))];
  return buildSync({ entryPoints, globalName, bundle: true, write: false }).outputFiles[0]!.text;
}

/** Returns the HTML and the script of the first call in docs/apps/video.md, for a node and a user. */
export function videoPage(url: string, user: string): { html: string; script: string } {
  const [html = "", script = ""] = codeBelow("docs/apps/video.md", "A video call");
  return {
    html,
    script: replaced(script, '"ws://localhost:8080", { user: "alice"', `"${url}", { user: "${user}"`),
  };
}
