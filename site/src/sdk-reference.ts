/** The reference of the TypeScript SDK, with one page for each entry point of the package. */

import { join } from "node:path";
import { Application, type TypeDocOptions } from "typedoc";
import type { PluginOptions } from "typedoc-plugin-markdown";
import { readFile, root } from "./pages.js";

export async function writeSdkReference(out: string): Promise<void> {
  const { exports } = JSON.parse(readFile("sdk/js/package.json")) as { exports: object };
  const entries = Object.keys(exports).filter((entry) => entry !== "./package.json");
  const options: TypeDocOptions & PluginOptions = {
    name: "TypeScript SDK",
    entryPoints: entries.map((entry) => join(root, "sdk/js/src", entry === "." ? "index.ts" : `${entry}.ts`)),
    tsconfig: join(root, "sdk/js/tsconfig.build.json"),
    plugin: ["typedoc-plugin-markdown"],
    out,
    router: "module",
    entryFileName: "index",
    readme: "none",
    skipErrorChecking: true, // `make js` checks the types
    disableSources: true,
    excludeExternals: true,
    excludeInternal: true,
    groupOrder: ["Variables", "Functions", "Classes", "Interfaces", "Constructors", "Properties", "*"],
    hideBreadcrumbs: true,
    hidePageHeader: true,
    // TypeDoc numbers equal names differently from GitHub, so its links need anchors of their own.
    useHTMLAnchors: true,
    anchorPrefix: "api-",
    useCodeBlocks: true,
    expandParameters: true,
    indexFormat: "table",
    parametersFormat: "table",
    classPropertiesFormat: "table",
    interfacePropertiesFormat: "table",
    typeAliasPropertiesFormat: "table",
    enumMembersFormat: "table",
    typeDeclarationFormat: "table",
    tableColumnSettings: { hideInherited: true, hideModifiers: true, hideOverrides: true },
  };
  const app = await Application.bootstrapWithPlugins(options);
  const project = await app.convert();
  if (!project?.children) throw new Error("TypeDoc cannot read the SDK");
  // Each module gets the name by which an app imports it.
  for (const module of project.children) {
    module.name = module.name === "index" ? "ringfleet" : `ringfleet/${module.name}`;
  }
  for (const group of project.groups ?? []) group.children.sort((a, b) => a.name.localeCompare(b.name));
  await app.generateOutputs(project);
  if (app.logger.hasErrors()) throw new Error("TypeDoc cannot write the reference");
}
