/** The menu and the sidebars, which follow the links in docs/README.md, CONTRIBUTING.md and the references' indexes. */

import { posix } from "node:path";
import type { DefaultTheme } from "vitepress";
import { isPage, readPage, resolveLink } from "./pages.js";

interface Item {
  text: string;
  link: string;
}

interface Group {
  text: string;
  items: Item[];
}

const manual = "/docs/index.md";
const contributing = "/CONTRIBUTING.md";
const decisions = "/docs/contributors/adr/index.md";

const has = (group: Group, page: string) => group.items.some(({ link }) => link === page);
const entryOf = ({ text, items }: Group): Item => ({ text, link: items[0]!.link });

function itemOf(page: string): Item {
  const title = /^# (.+)/m.exec(readPage(page))?.[1] ?? page;
  return { text: title.replace(/[`\\]/g, ""), link: page };
}

/** Returns the pages that a text links to, each once. A link to a top-level folder stands for its README. */
function linkedPages(from: string, text = readPage(from)): string[] {
  const paths = [...text.matchAll(/\]\(([^)#]+)/g)].map((match) => match[1]!);
  const pages = paths.map((path) => resolveLink(from.slice(1), path.replace(/^\w+$/, "$&/README.md")));
  return [...new Set(pages.filter(isPage))];
}

/** Returns an index page, and the pages in its folder that it links to. */
function groupOf(index: string): Group {
  const pages = linkedPages(index).filter((page) => page.startsWith(posix.dirname(index)));
  return { text: itemOf(index).text, items: [{ text: "Index", link: index }, ...pages.map(itemOf)] };
}

const [introduction = "", ...sections] = readPage(manual).split(/^## /m);

const featured = [
  { text: "Overview", link: "/docs/overview.md" },
  { text: "Tutorial", link: "/docs/tutorial.md" },
];
const start: Group = { text: "Start", items: [...featured, { text: "README", link: "/README.md" }] };
for (const page of [...linkedPages(manual, introduction), manual]) {
  if (!has(start, page)) start.items.push(itemOf(page));
}

const users = sections.map((section): Group => {
  const pages = linkedPages(manual, section).filter((page) => page !== contributing && !has(start, page));
  return { text: section.slice(0, section.indexOf("\n")), items: pages.map(itemOf) };
});

const records = { ...groupOf(decisions), collapsed: true };
const isListed = (page: string) => [start, records, ...users].some((group) => has(group, page));
const contributors: Group = {
  text: "Contributors",
  items: [contributing, ...linkedPages(contributing).filter((page) => !isListed(page))].map(itemOf),
};

const references = ["sdk", "go", "backend"].map((folder) => groupOf(`/reference/${folder}/index.md`));
const menus: Group[] = [
  { text: "Guides", items: [...users, contributors].map(entryOf) },
  { text: "API reference", items: references.map(entryOf) },
];

export const nav: DefaultTheme.NavItem[] = [...featured, ...menus];

/** The keys are prefixes of paths, so the pages beside a README share its sidebar. */
export const sidebar: DefaultTheme.SidebarMulti = {};
for (const groups of [...[...users, ...references].map((group) => [group]), [contributors, records]]) {
  const items = groups.flatMap((group) => group.items);
  const folder = posix.dirname(items[0]!.link);
  for (const { link } of items) {
    const prefix = link.replace(/index\.md$/, "");
    // A page that several readers need belongs to the reader in whose folder it is.
    if (!sidebar[prefix] || posix.dirname(link) === folder) sidebar[prefix] = [start, ...groups];
  }
}
sidebar["/"] = [start, ...menus];
