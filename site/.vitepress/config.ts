import { defineConfig } from "vitepress";
import { markdown } from "../src/markdown.js";
import { nav, sidebar } from "../src/navigation.js";
import { base, pagesDir, repository } from "../src/pages.js";

/**
 * Ranks the guides above the pages for specialists. VitePress sends the source of this function and of `processTerm` to
 * the browser, so they cannot use anything else in this file.
 */
function boostDocument(id: string): number {
  if (/\/(reference|contributors)\/|CHANGELOG/.test(id)) return 0.3;
  return /\/(clients|conformance)\//.test(id) ? 0.6 : 1;
}

/** Lets a singular and its plural find each other. */
function processTerm(term: string): string {
  return term.toLowerCase().replace(/(\w\w[^s])s$/, "$1");
}

export default defineConfig({
  title: "ringfleet",
  description: "A self-hosted service that adds calling to an app",
  base,
  srcDir: pagesDir,
  head: [["link", { rel: "icon", href: `${base}icon.svg` }]],
  markdown,
  metaChunk: true, // or each page would contain all sidebars
  ignoreDeadLinks: true, // the test of the site checks the links, and their anchors too
  vite: { build: { chunkSizeWarningLimit: 2000 } }, // the search index and Mermaid load only on demand
  themeConfig: {
    logo: "/icon.svg",
    nav,
    socialLinks: [{ icon: "github", link: repository }],
    sidebar,
    outline: [2, 3],
    search: {
      provider: "local",
      options: {
        detailedView: true,
        disableQueryPersistence: true,
        miniSearch: {
          options: { processTerm },
          searchOptions: {
            combineWith: "AND",
            boostDocument,
            boost: { title: 6, titles: 2, text: 1 },
            fuzzy: (term) => (term.length > 6 ? 1 : false), // or "zone" would find "one" and "none"
          },
        },
      },
    },
  },
});
