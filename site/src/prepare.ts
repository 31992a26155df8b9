/**
 * Fills `pagesDir` with unchanged copies of the repository's Markdown and images, the home page and the API references.
 */

import { execFileSync } from "node:child_process";
import { cpSync, existsSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { writeBackendReference } from "./backend-reference.js";
import { writeHome } from "./home.js";
import { pageOf, pagesDir, readPage, root } from "./pages.js";
import { writeSdkReference } from "./sdk-reference.js";

function listFiles(...patterns: string[]): string[] {
  const args = ["ls-files", "-z", "--cached", "--others", "--exclude-standard", ...patterns];
  const files = execFileSync("git", args, { cwd: root, encoding: "utf8" }).split("\0");
  return files.filter((file) => file !== "" && existsSync(join(root, file)));
}

function writeGoReference(out: string): void {
  execFileSync("go", ["run", "./site/goreference", out], { cwd: root, stdio: "inherit" });
}

rmSync(pagesDir, { recursive: true, force: true });
for (const file of listFiles("*.md", "docs")) {
  cpSync(join(root, file), join(pagesDir, pageOf(file)));
}
cpSync(join(root, "internal/node/pages/phones/icon.svg"), join(pagesDir, "public/icon.svg"));

writeHome(join(pagesDir, "index.md"));
writeGoReference(join(pagesDir, "reference/go"));
await writeSdkReference(join(pagesDir, "reference/sdk"));
writeBackendReference(join(pagesDir, "reference/backend"));

// Comments in the code name pages of the manual by their paths, which become links here.
for (const name of readdirSync(join(pagesDir, "reference"), { recursive: true, encoding: "utf8" })) {
  if (!name.endsWith(".md")) continue;
  const page = join("reference", name);
  writeFileSync(join(pagesDir, page), readPage(page).replace(/(?<=[\s(])docs\/[\w/-]+\.md(#[\w-]+)?/g, "[$&](/$&)"));
}
