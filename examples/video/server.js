// The app's own server. It serves the page, and signs tokens for ringfleet.
// README.md lists the environment variables.
import { readFile } from "node:fs/promises";
import { createServer } from "node:http";
import { signToken } from "ringfleet/server";

const { PORT = 3000, RINGFLEET_URL = "ws://localhost:8080", TOKEN_SECRET_FILE } = process.env;
const tokenSecret = TOKEN_SECRET_FILE && (await readFile(TOKEN_SECRET_FILE, "utf8")).trim();

// REPLACE THIS with your app's login, such as a session cookie. Here everybody is who they claim to be.
/** @param {URL} url */
function userOf(url) {
  const user = url.searchParams.get("user") ?? "";
  return /^[\w.@-]{1,64}$/.test(user) ? user : undefined;
}

/** @type {Record<string, string>} */
const types = { html: "text/html; charset=utf-8", css: "text/css", js: "text/javascript" };

// Returns a file of public/, or of the package for /ringfleet/NAME.js. An app with a bundler needs neither.
/** @param {string} path */
async function staticFile(path) {
  const [, inPackage, name, type] = /^\/(ringfleet\/)?([\w-]+\.(html|css|js))$/.exec(path) ?? [];
  if (!name) return undefined;
  const folder = inPackage ? import.meta.resolve("ringfleet") : new URL("public/", import.meta.url);
  const body = await readFile(new URL(name, folder)).catch(() => undefined);
  return body && { body, type: types[type] };
}

const server = createServer(async (request, response) => {
  /** @type {(status: number, type: string, body: string | Buffer) => unknown} */
  const reply = (status, type, body) =>
    response.writeHead(status, { "Content-Type": type, "Cache-Control": "no-store" }).end(body);
  if (!request.url || !URL.canParse(request.url, "http://localhost")) return reply(400, "text/plain", "Bad request.");
  const url = new URL(request.url, "http://localhost");
  if (url.pathname === "/api/login") {
    const user = userOf(url);
    if (!user) return reply(401, "text/plain", "A name has 1 to 64 letters, digits or .@-_");
    // A node in development mode needs no token.
    const token = tokenSecret && (await signToken(user, { secret: tokenSecret }));
    return reply(200, "application/json", JSON.stringify({ urls: RINGFLEET_URL.split(","), token }));
  }
  const file = await staticFile(url.pathname === "/" ? "/index.html" : url.pathname);
  return file ? reply(200, file.type, file.body) : reply(404, "text/plain", "Not found.");
});

// Only on this machine, because userOf checks nothing.
server.listen(Number(PORT), "127.0.0.1", () => {
  const { port } = /** @type {import("node:net").AddressInfo} */ (server.address());
  console.log(`Open http://localhost:${port} in two tabs.`);
});
