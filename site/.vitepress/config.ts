import { defineConfig } from "vitepress";
import { markdown } from "../src/markdown.js";
import { nav, sidebar } from "../src/navigation.js";
import { base, pagesDir, repository } from "../src/pages.js";
import { miniSearch } from "../src/search.js";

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
        miniSearch,
      },
    },
  },
});
