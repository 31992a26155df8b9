/** Makes VitePress read Markdown that was written for GitHub. */

import { slug } from "github-slugger";
import type { MarkdownEnv, MarkdownOptions, MarkdownRenderer } from "vitepress";
import { resolveLink } from "./pages.js";

function resolveLinks(md: MarkdownRenderer) {
  md.core.ruler.push("resolve_links", (state) => {
    const { relativePath } = state.env as MarkdownEnv;
    for (const token of state.tokens.flatMap((block) => block.children ?? [])) {
      if (token.type === "link_open") token.attrSet("href", resolveLink(relativePath, token.attrGet("href")!));
    }
  });
}

/** VitePress compiles a page as a Vue template, in which {{x}} would be an expression and <user> a component. */
function keepText(md: MarkdownRenderer) {
  const { rules } = md.renderer;
  const unknownTag = /<(?!\/?(a|br|details|img|kbd|sub|summary|sup)[\s/>])/g;
  rules.html_block = rules.html_inline = (tokens, i) =>
    tokens[i]!.content.replace(/<!--.*?-->/gs, "").replace(unknownTag, "&lt;");
  for (const name of ["text", "code_inline", "html_block", "html_inline"]) {
    const render = rules[name]!;
    rules[name] = (...args) => render(...args).replace(/\{(?=\{)/g, "&#123;");
  }
}

function renderBlocks(md: MarkdownRenderer) {
  const { rules } = md.renderer;
  const fence = rules.fence!;
  rules.code_block = fence; // the theme has no style for indented code
  rules.fence = (tokens, i, ...rest) => {
    const { info, content } = tokens[i]!;
    if (info.trim() !== "mermaid") return fence(tokens, i, ...rest);
    return `<MermaidDiagram source="${encodeURIComponent(content)}" />`;
  };
}

/** Marks the cells that hold sentences, so that the style sheet can keep their columns wide enough. */
function markLongCells(md: MarkdownRenderer) {
  md.renderer.rules.td_open = (tokens, i, options, _env, renderer) => {
    const text = tokens[i + 1]!.children!.map(({ content }) => content).join("");
    if (text.length > 80) tokens[i]!.attrSet("class", "long");
    return renderer.renderToken(tokens, i, options);
  };
}

export const markdown: MarkdownOptions = {
  anchor: { slugify: slug },
  attrs: { disable: true }, // it would remove {braces} at the end of a paragraph
  config(md) {
    md.use(resolveLinks).use(keepText).use(renderBlocks).use(markLongCells);
  },
};
