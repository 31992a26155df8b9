/**
 * Packs the package as npm would publish it, installs it in an empty folder, and uses it there: from TypeScript under
 * strict with both module systems, and from pages that esbuild and webpack 4 bundle. It also runs the manual's
 * screen for React and its test there, with Vitest and with Jest.
 */

import { execFileSync } from "node:child_process";
import { cpSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

const root = fileURLToPath(new URL("..", import.meta.url));
const bin = (name) => join(root, "node_modules/.bin", name);
const folder = mkdtempSync(join(tmpdir(), "ringfleet-package-"));

const run = (cwd, command, ...args) => {
  console.log(`$ ${[command.replace(root, ""), ...args].join(" ")}`);
  execFileSync(command, args, { cwd, stdio: "inherit" });
};

/** Writes each block of a page that begins with the name of its file. */
function writeFilesOf(page) {
  const text = readFileSync(join(root, "../../docs", page), "utf8");
  for (const [, code, name] of text.matchAll(/^```tsx\n(\/\/ (\S+)\n.*?)^```/gms))
    writeFileSync(join(folder, name), code);
}

function testReactScreen() {
  const installed = (name) => join(folder, "node_modules/.bin", name);
  const patient = ["--testTimeout=300000"]; // a busy machine needs longer than the default of 5 s
  writeFilesOf("apps/react.md");
  writeFilesOf("apps/testing.md");
  const options = ["--strict", "--noEmit", "--skipLibCheck", "--module", "preserve", "--jsx", "react-jsx"];
  run(folder, bin("tsc"), ...options, "main.tsx", "Phone.test.tsx");
  run(folder, installed("vitest"), "run", ...patient, "Phone.test.tsx");

  const forVitest = readFileSync(join(folder, "Phone.test.tsx"), "utf8");
  const forJest = forVitest.replace('"vitest"', '"@jest/globals"').replace(/\bvi\b/g, "jest");
  writeFileSync(join(folder, "jest.tsx"), forJest);
  const toCommonJS = ["--bundle", "--packages=external", "--format=cjs", "--jsx=automatic"];
  run(folder, bin("esbuild"), "jest.tsx", ...toCommonJS, "--outfile=jest.test.js");
  run(folder, installed("jest"), "--env=jsdom", "--transform={}", ...patient, "jest.test.js");
}

try {
  run(root, "npm", "pack", "--silent", "--pack-destination", folder);
  const archive = join(folder, "ringfleet.tgz");
  cpSync(join(folder, `ringfleet-${process.env.npm_package_version}.tgz`), archive);
  run(root, bin("publint"), "run", archive, "--strict");
  run(root, bin("attw"), archive);

  cpSync(join(root, "test/consumer"), folder, { recursive: true });
  run(folder, "npm", "install", "--silent", "--no-audit", "--no-fund");
  if (!existsSync(join(folder, "node_modules/ringfleet/LICENSE"))) throw new Error("the package has no LICENSE");
  for (const page of ["apps/javascript.md", "apps/agora.md", "apps/video.md", "apps/web-element.md"]) {
    for (const [file] of readFileSync(join(root, "../../docs", page), "utf8").matchAll(/\bdist\/[\w./]+\w/g))
      if (!existsSync(join(folder, "node_modules/ringfleet", file)))
        throw new Error(`docs/${page} names ${file}, which is not in the package`);
  }
  for (const resolution of ["node16", "bundler"]) {
    const module = resolution === "bundler" ? "esnext" : resolution;
    // consumer.mts imports the ES modules, consumer.cts the CommonJS ones.
    const options = ["--strict", "--noEmit", "--module", module, "--moduleResolution", resolution];
    run(folder, bin("tsc"), ...options, "consumer.mts", ...(resolution === "node16" ? ["consumer.cts"] : []));
  }
  run(folder, process.execPath, "consumer.mjs");
  run(folder, process.execPath, "consumer.cjs");
  testReactScreen();
  run(folder, bin("esbuild"), "page.js", "--bundle", "--minify", "--outfile=esbuild.js");
  // Node.js has no MD4 by default, which webpack 4 uses.
  process.env.NODE_OPTIONS = "--openssl-legacy-provider";
  run(folder, join(folder, "node_modules/.bin/webpack"), "--mode", "production", "./page.js", "-o", "webpack");
  delete process.env.NODE_OPTIONS;
  for (const page of ["esbuild.js", "webpack/main.js"]) {
    run(folder, process.execPath, page);
    if (!readFileSync(join(folder, page), "utf8").includes("customElements.define"))
      throw new Error(`${page} lacks ringfleet/ui: check sideEffects in package.json`);
  }
} catch (error) {
  console.error(String(error.message).split("\n")[0]);
  process.exitCode = 1;
} finally {
  rmSync(folder, { recursive: true, force: true });
}
