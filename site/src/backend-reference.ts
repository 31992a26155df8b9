/** The reference of the back end's API, from the OpenAPI file that `go generate ./messages` derives from api.proto. */

import { mkdirSync, writeFileSync } from "node:fs";
import { join, posix } from "node:path";
import { slug } from "github-slugger";
import { readFile } from "./pages.js";

interface Schema {
  $ref?: string;
  allOf?: [Schema];
  type?: string;
  format?: string;
  description?: string;
  enum?: string[];
  items?: Schema;
  properties?: Record<string, Schema>;
  additionalProperties?: Schema;
}

interface Body {
  content: { "application/json": { schema: { $ref: string } } };
}

interface Operation {
  operationId: string;
  tags: string[];
  description: string;
  requestBody: Body;
  responses: { 200: Body };
}

interface Service {
  name: string;
  description: string;
}

const source = "internal/api/apiserver/openapi.json";
const api = JSON.parse(readFile(source)) as {
  info: { description: string };
  tags: Service[];
  paths: Record<string, { post: Operation }>;
  components: { schemas: Record<string, Schema>; securitySchemes: { token: { description: string } } };
};
const { schemas, securitySchemes } = api.components;
const operations = Object.entries(api.paths).map(([path, { post }]) => ({ path, ...post }));

const operationsOf = (service: Service) => operations.filter(({ tags }) => tags.includes(service.name));
const nameOf = (body: Body) => posix.basename(body.content["application/json"].schema.$ref);
const code = (text: string) => `\`${text}\``;

function table(head: string[], rows: string[][]): string {
  const cell = (text: string) => text.replaceAll("|", "\\|").replaceAll("\n", " ");
  return [head, head.map(() => "---"), ...rows].map((row) => `| ${row.map(cell).join(" | ")} |`).join("\n");
}

function typeOf(schema: Schema): string {
  if (schema.allOf) return typeOf(schema.allOf[0]);
  if (schema.items) return `list of ${typeOf(schema.items)}`;
  if (schema.additionalProperties) return `map of ${typeOf(schema.additionalProperties)}`;
  if (schema.$ref) {
    const name = posix.basename(schema.$ref);
    return `[${name}](types.md#${slug(name)})`;
  }
  const type = schema.type ?? "any";
  return schema.format ? `${type} (${schema.format})` : type;
}

function describe(schema: Schema): string {
  const values = schema.enum ? `\n\nValues: ${schema.enum.map(code).join(", ")}.` : "";
  return (schema.description ?? "") + values;
}

function definition(name: string): string {
  const schema = schemas[name]!;
  if (schema.enum) return describe(schema);
  const rows = Object.entries(schema.properties ?? {}).map(([key, field]) => [
    code(key),
    typeOf(field),
    describe(field),
  ]);
  const fields = rows.length > 0 ? table(["field", "type", "description"], rows) : "It has no fields.";
  return `${describe(schema)}\n\n${fields}`;
}

function indexPage(): string[] {
  const rows = api.tags.map((service) => {
    const page = `${slug(service.name)}.md`;
    const links = operationsOf(service).map(({ operationId }) => `[${operationId}](${page}#${slug(operationId)})`);
    return [`[${service.name}](${page})`, links.join(", ")];
  });
  return [
    "# Back-end API",
    api.info.description.replace(/^This file is generated.*/m, ""),
    `[The API](../../docs/backends/api.md) has examples. These pages show [the OpenAPI file](/${source}), which is ` +
      "generated from [api.proto](/messages/proto/ringfleet/api/v1/api.proto).",
    "## Services",
    table(["service", "procedures"], rows),
    "The services share their [types](types.md). A failed request returns an [ApiError](types.md#apierror).",
    "## Bearer token",
    securitySchemes.token.description,
  ];
}

function servicePage(service: Service): string[] {
  const sections = operationsOf(service).flatMap((operation) => [
    `## ${operation.operationId}`,
    `    POST ${operation.path}`,
    operation.description,
    `**Request.** ${definition(nameOf(operation.requestBody))}`,
    `**Response.** ${definition(nameOf(operation.responses[200]))}`,
  ]);
  return [`# ${service.name}`, service.description, ...sections];
}

function typesPage(): string[] {
  const bodies = operations.flatMap(({ requestBody, responses }) => [nameOf(requestBody), nameOf(responses[200])]);
  const names = Object.keys(schemas).filter((name) => !bodies.includes(name));
  return ["# Types of the API", ...names.flatMap((name) => [`## ${name}`, definition(name)])];
}

export function writeBackendReference(out: string): void {
  const write = (name: string, blocks: string[]) => {
    writeFileSync(join(out, `${name}.md`), blocks.join("\n\n"));
  };
  mkdirSync(out, { recursive: true });
  write("index", indexPage());
  write("types", typesPage());
  for (const service of api.tags) write(slug(service.name), servicePage(service));
}
