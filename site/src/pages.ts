/**
 * Where the files of the repository are on the site. A file is a path from the repository's root, and a page is a path
 * below `pagesDir`. npm runs all scripts in site/.
 */

import { existsSync, readFileSync, statSync } from "node:fs";
import { join, posix, resolve } from "node:path";

export const repository = "https://github.com/ringfleet/ringfleet";
export const base = process.env.SITE_BASE ?? "/ringfleet/";
export const root = resolve("..");
/** The input of VitePress. The dot hides the folder from Go and from the checks of the repository. */
export const pagesDir = resolve(".pages");

export const readFile = (file: string) => readFileSync(join(root, file), "utf8");
export const readPage = (page: string) => readFileSync(join(pagesDir, page), "utf8");
/** The README of a folder is its index. The README at the root keeps its name, because the site has a home page. */
export const pageOf = (file: string) => file.replace(/\/README\.md$/, "/index.md");
export const isPage = (page: string) => page.endsWith(".md") && existsSync(join(pagesDir, page));

/** Resolves a link in a page to a path on the site. The link leads to GitHub if its target is not a page. */
export function resolveLink(from: string, href: string): string {
  if (/^(#|[a-z]+:)/.test(href)) return href;
  const [path = "", hash = ""] = href.split(/(?=#)/);
  const file = posix.join(path.startsWith("/") ? "." : posix.dirname(from), path);
  if (isPage(pageOf(file))) return `/${pageOf(file)}${hash}`;
  const target = join(root, file);
  if (!existsSync(target)) return href; // the test of the site reports all broken links at once
  return `${repository}/${statSync(target).isDirectory() ? "tree" : "blob"}/main/${file}${hash}`;
}
