/** Each place where a user begins shows the page of docs/apps/web-element.md, which ui.test.ts runs. */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { blocksOf } from "./manual.js";

const read = (file: string) => readFileSync(new URL(`../../../../${file}`, import.meta.url), "utf8");
const pagesOf = (file: string) => blocksOf(file).flatMap(({ language, code }) => (language === "html" ? code : []));
const page = pagesOf("docs/apps/web-element.md")[0]!;

test("the README, the manual and the demo page show the same first page", () => {
  for (const file of ["README.md", "docs/apps/javascript.md"]) assert.deepEqual(pagesOf(file), [page], file);
  const shown = /<pre>(.*)<\/pre>/s.exec(read("internal/node/pages/phones/index.html"))![1]!;
  assert.equal(shown.replaceAll("&lt;", "<").replaceAll("&gt;", ">"), page);
});

test("the page for a production server differs only in its address and its login", () => {
  const template = read("internal/command/initcmd/templates/next-steps.txt");
  const printed = /<!doctype.*<\/script>\n/s.exec(template)![0].replace(/^ {2}/gm, "");
  assert.deepEqual(pagesOf("docs/operators/server.md"), [printed.replace("{{.Domain}}", "calls.example.com")]);
  const common = (html: string) => html.replace(/(const (?:url|login) =).*/g, "$1");
  assert.equal(common(printed), common(page));
});
