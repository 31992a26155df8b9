/** Checks the structure of src, which README.md describes. Imports of types count, too. */

import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";

const src = fileURLToPath(new URL("../../src", import.meta.url));

/** A folder may import the folders before it. */
const layers = [
  "platform",
  "wire",
  "invitations",
  "session",
  "push",
  "calls",
  "webrtc",
  "livekit",
  "api",
  "ui",
  "react",
  "react-native",
  "rtm",
  "server",
  "testing",
  ".",
];

const files = readdirSync(src, { recursive: true, encoding: "utf8" }).filter((file) => file.endsWith(".ts"));

const importsOf = (file: string) =>
  Array.from(readFileSync(join(src, file), "utf8").matchAll(/(?:from |import[ (])"(\..*)\.js"/g), ([, path]) =>
    join(dirname(file), `${path!}.ts`),
  );

test("a folder imports only lower layers", () => {
  const layerOf = (file: string) => layers.indexOf(dirname(file));
  for (const file of files) {
    assert.ok(layerOf(file) >= 0, `the folder of ${file} is not in the list of layers`);
    for (const other of importsOf(file)) assert.ok(layerOf(other) <= layerOf(file), `${file} imports ${other}`);
  }
});

test("no files import each other in a cycle", () => {
  const checked = new Set<string>();
  const visit = (file: string, path: string[]) => {
    assert.ok(!path.includes(file), [...path, file].join(" imports "));
    if (!checked.has(file)) for (const other of importsOf(file)) visit(other, [...path, file]);
    checked.add(file);
  };
  for (const file of files) visit(file, []);
});
