/**
 * Checks that programs which were written for an earlier version of the package work with this one. `make compat` runs
 * it:
 *
 *   node scripts/compat.js types OLD_SOURCE           entries, files, exported names and their types
 *   node scripts/compat.js program OLD_SOURCE NODE    test/earlier with the earlier package and with this one
 *   node scripts/compat.js old-sdk OLD_SOURCE NODE    the earlier tests with the earlier SDK, against a node
 *   node scripts/compat.js new-sdk OLD_SOURCE NODE    the earlier tests with this SDK, against a node
 */

import { execFileSync } from "node:child_process";
import { cpSync, existsSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { build } from "esbuild";
import ts from "typescript";

const root = fileURLToPath(new URL("..", import.meta.url));
const [check, oldSource, node] = process.argv.slice(2);
const oldRoot = ["sdk/js", "js"].map((path) => join(oldSource, path)).find(existsSync);
const hasCalls = existsSync(join(oldRoot, "test/call-node.test.ts")); // commit 8a54bfb has only invitations
const hasGroups = existsSync(join(oldRoot, "test/members.test.ts"));
const folder = mkdtempSync(join(tmpdir(), "ringfleet-compat-"));

const fail = (text) => {
  console.error(text);
  process.exitCode = 1;
};

/** Copies a package without what was built or installed, and returns the copy's folder. */
const copy = (from, name) => {
  const to = join(folder, name);
  cpSync(from, to, {
    recursive: true,
    filter: (file) => !/^\/?(node_modules|dist|build)\b/.test(file.slice(from.length)),
  });
  symlinkSync(join(root, "node_modules"), join(to, "node_modules"));
  return to;
};

/** The files that a package.json names, by the path of their keys. */
const targets = (value, path = "") =>
  typeof value === "string"
    ? [[path, value]]
    : Object.entries(value ?? {}).flatMap(([k, v]) => targets(v, `${path} ${k}`));

const options = { strict: true, module: ts.ModuleKind.NodeNext, types: [], skipLibCheck: true };

/**
 * Interfaces that may gain members, like a class, because only the package creates their values. The map stores the
 * members that each had in the earlier version.
 */
const growing = new Map(
  ["CallBase", "CallEvents", "Client", "ClientEvents", "InvitationBase", "RtmClient", "RtmChannel"].map((name) => [
    name,
    undefined,
  ]),
);

/**
 * A transformer that records the members of these interfaces in the earlier package, and removes all other members in
 * the current package.
 */
const withoutNewMembers = (context) => {
  const visit = (node) => {
    if (!ts.isInterfaceDeclaration(node) || !growing.has(node.name.text))
      return ts.visitEachChild(node, visit, context);
    const earlier = growing.get(node.name.text) ?? node.members.map((m) => m.name.text);
    growing.set(node.name.text, earlier);
    const members = node.members.filter((m) => earlier.includes(m.name.text));
    const { modifiers, name, typeParameters, heritageClauses } = node;
    return ts.factory.updateInterfaceDeclaration(node, modifiers, name, typeParameters, heritageClauses, members);
  };
  return visit;
};

/**
 * Writes the declarations of a package. Returns the package's folder, and the files that programs can reach through its
 * package.json.
 */
const declared = (from, name) => {
  const dir = copy(from, name);
  const sources = ts.sys.readDirectory(join(dir, "src"), [".ts"]);
  const output = { declaration: true, emitDeclarationOnly: true, stripInternal: true, noCheck: true };
  ts.createProgram(sources, { ...options, ...output, rootDir: join(dir, "src"), outDir: join(dir, "dist/esm") }).emit(
    undefined,
    // Private members would make the two versions of each class incompatible.
    (file, text) => ts.sys.writeFile(file, text.replace(/^\s*(private (?!constructor)|#private).*$/gm, "")),
    undefined,
    true,
    { afterDeclarations: [withoutNewMembers] },
  );
  const { exports, main, module, types, unpkg, jsdelivr, files } = JSON.parse(
    readFileSync(join(dir, "package.json"), "utf8"),
  );
  return { dir, files, targets: new Map(targets({ exports, main, module, types, unpkg, jsdelivr })) };
};

const checkTypes = () => {
  const [before, now] = [declared(oldRoot, "before"), declared(root, "now")];
  // `npm run package` checks that these files exist. Script tags name some of them, so they keep their paths.
  for (const [key, file] of before.targets)
    if (now.targets.get(key) !== file) fail(`package.json has lost${key}: ${file}`);
  for (const name of before.files) if (!now.files.includes(name)) fail(`the package has lost the folder ${name}`);
  if (process.exitCode) return;

  const entries = [...before.targets.keys()].filter((key) => key.endsWith(" import types"));
  const fileOf = (version, key) => join(version.dir, version.targets.get(key));
  const program = ts.createProgram(
    entries.flatMap((key) => [fileOf(before, key), fileOf(now, key)]),
    options,
  );
  const checker = program.getTypeChecker();
  const exportsOf = (file) => {
    const symbols = checker.getExportsOfModule(checker.getSymbolAtLocation(program.getSourceFile(file)));
    return new Map(symbols.map((s) => [s.name, s.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(s) : s]));
  };
  let count = 0;
  for (const key of entries) {
    const current = exportsOf(fileOf(now, key));
    for (const [name, was] of exportsOf(fileOf(before, key))) {
      const problem = compare(checker, was, current.get(name));
      if (problem) fail(`${name} of the entry ${key.split(" ")[2]}: ${problem}`);
      count++;
    }
  }
  if (count < 50) fail(`the earlier package exports ${count} names, want 50 or more`);
  console.log(`compared ${count} names of ${entries.length} entries`);
};

/** Returns why an exported symbol cannot replace its earlier version; undefined if it can. */
const compare = (checker, was, is) => {
  const { Value, Type, Class } = ts.SymbolFlags;
  if (!is || (was.flags & Value && !(is.flags & Value)) || (was.flags & Type && !(is.flags & Type)))
    return "it is gone";
  if (was.flags & Value && !checker.isTypeAssignableTo(checker.getTypeOfSymbol(is), checker.getTypeOfSymbol(was)))
    return "its type has changed";
  if (!(was.flags & Type)) return undefined;
  const [before, now] = [checker.getDeclaredTypeOfSymbol(was), checker.getDeclaredTypeOfSymbol(is)];
  const lost = before.getProperties().find(({ name }) => !name.startsWith("__@") && !now.getProperty(name));
  if (lost) return `it has lost ${lost.name}`;
  if (was.flags & Class || was.declarations[0].typeParameters) return undefined; // the values that use it are compared
  // A program may read a value of this type, or make one.
  if (!checker.isTypeAssignableTo(now, before)) return "a program that reads it breaks";
  return checker.isTypeAssignableTo(before, now) ? undefined : "a program that makes one breaks";
};

/**
 * Results that the SDK and node of commit 8a54bfb got wrong. Each entry has the test file, the text that the test
 * expects, and the correct text.
 */
const corrected = {
  sdk: [
    ["crossing", 'reason: "CALLER_CANCELED" }', 'reason: "ANSWERED_ELSEWHERE" }'], // a joined call is no missed call
    ["group", 'assert.equal(group.add("dave"), undefined);', ""], // a conference takes more users
    ["group", 'assert.throws(() => inviteGroup(client, ["bob", "alice"]), /invite itself/);', ""], // the caller is left out
  ],
  node: [
    // Missed calls do not depend on the API.
    [
      "missed",
      "await assert.rejects(missed.calls(), /keeps no calls/);",
      "assert.deepEqual(await missed.calls(), []);",
    ],
  ],
};

/** Races in the earlier tests, in the form of `corrected`. */
const races = [
  // The client can reconnect between two polls of `until`.
  [
    "busy",
    'await until(() => bob.client.connection === "reconnecting");',
    'assert.equal(await new Promise((resolve) => bob.client.on("connection", resolve)), "reconnecting");',
  ],
];

/** Builds both packages, and compiles and runs test/earlier with each, against a node of its own. */
const runProgram = async () => {
  const outfile = join(folder, "tools/build/test/node.mjs");
  await build({ absWorkingDir: root, entryPoints: ["test/node.ts"], outfile, format: "esm" });
  process.env.TEST_NODE = node;
  const { TestNode, freePort } = await import(pathToFileURL(outfile));
  for (const [name, source] of Object.entries({ before: oldRoot, now: root })) {
    // Inside a package its own name is resolved through `exports`, as for an application that has installed it.
    const cwd = copy(source, name);
    const run = (...args) => execFileSync(process.execPath, args, { cwd, stdio: "inherit", timeout: 240_000 });
    run("scripts/build.js");
    cpSync(join(root, "test/earlier/program.ts"), join(cwd, "program.ts"));
    const compilerOptions = { strict: true, module: "nodenext", target: "es2022", types: ["node"], skipLibCheck: true };
    writeFileSync(join(cwd, "tsconfig.json"), JSON.stringify({ compilerOptions, files: ["program.ts"] }));
    run("node_modules/typescript/bin/tsc");
    const server = await TestNode.start("--api-address", `127.0.0.1:${await freePort()}`);
    try {
      run("program.js", server.url);
    } finally {
      await server.kill();
    }
  }
};

/** Runs the earlier version's tests that use the public interface and a real node. */
const runTests = async (sdk) => {
  const dir = copy(oldRoot, "js");
  cpSync(join(sdk, "src"), join(dir, "src"), { recursive: true });
  const edits = hasCalls ? [] : [...(sdk === root ? corrected.sdk : corrected.node), ...races];
  for (const [name, wrong, right] of edits) {
    const file = join(dir, `test/${name}.test.ts`);
    writeFileSync(file, readFileSync(file, "utf8").replace(wrong, right));
  }
  const names = ["node", "crossing", "group", "busy", "missed", "losses"];
  if (hasCalls) names.push("call-node", "rtm-node", "sessions", "deprecated");
  if (hasGroups) names.push("members", "call-log");
  await build({
    absWorkingDir: dir,
    entryPoints: names.map((name) => `test/${name}.test.ts`),
    outdir: "build/test",
    bundle: true,
    format: "esm",
    platform: "node",
    packages: "external",
  });
  const flags = ["--test", "--test-reporter=spec", "--test-force-exit", "--test-concurrency=2"];
  execFileSync(process.execPath, [...flags, ...names.map((name) => `build/test/${name}.test.js`)], {
    cwd: dir,
    env: { ...process.env, TEST_NODE: node },
    stdio: "inherit",
  });
};

try {
  if (check === "types") checkTypes();
  else if (check === "program") await runProgram();
  else await runTests(check === "old-sdk" ? oldRoot : root);
} catch (error) {
  fail(String(error.message).split("\n")[0]);
} finally {
  rmSync(folder, { recursive: true, force: true });
}
