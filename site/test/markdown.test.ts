import assert from "node:assert/strict";
import { test } from "node:test";
import { createMarkdownRenderer } from "vitepress";
import { createSSRApp } from "vue";
import { renderToString } from "vue/server-renderer";
import { markdown } from "../src/markdown.js";
import { pagesDir, repository } from "../src/pages.js";

const md = await createMarkdownRenderer(pagesDir, markdown, "/base/");

for (const [source, expected] of Object.entries({
  "a {{x}} b": "a {{x}} b",
  "`{{{x}}}`": "<code>{{{x}}}</code>",
  "    {{x}}": "{{x}}",
  "call <user> now": "call &lt;user&gt; now",
  "<user> calls {{x}}": "&lt;user&gt; calls {{x}}",
  "GET /users/{id}": "/users/{id}",
  "a<!-- hidden -->b": "ab",
  "## 1. The caller's `--a_b`": 'id="1-the-callers---a_b"',
  "[a](../README.md#top)": 'href="/base/README.html#top"',
  "[a](../go.mod#L3)": `href="${repository}/blob/main/go.mod#L3"`,
  "[a](../cmd)": `href="${repository}/tree/main/cmd"`,
})) {
  test(`renders ${source}`, async () => {
    const template = md.render(source, { relativePath: "docs/page.md" });
    const html = await renderToString(createSSRApp({ template }));
    assert.ok(html.includes(expected), html);
  });
}
