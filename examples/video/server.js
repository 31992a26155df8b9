// The app's own server. It serves the page, signs tokens for ringfleet, and signs credentials for a TURN server.
// README.md lists the environment variables.
import { createHmac } from "node:crypto";
import { readFile } from "node:fs/promises";
import { createServer } from "node:http";
import { signToken } from "ringfleet/server";

const { PORT = 3000, RINGFLEET_URL = "ws://localhost:8080", TURN_URLS, ICE_POLICY = "all" } = process.env;
/** @param {string | undefined} file */
const readSecret = async (file) => file && (await readFile(file, "utf8")).trim();
const tokenSecret = await readSecret(process.env.TOKEN_SECRET_FILE);
const turnSecret = await readSecret(process.env.TURN_SECRET_FILE);
if (TURN_URLS && !turnSecret) throw new Error("TURN_URLS needs TURN_SECRET_FILE");

const inOneHour = () => Math.floor(Date.now() / 1000) + 3600;

// REPLACE THIS with your app's login, such as a session cookie. Here everybody is who they claim to be.
/** @param {URL} url */
function userOf(url) {
  const user = url.searchParams.get("user") ?? "";
  return /^[\w.@-]{1,64}$/.test(user) ? user : undefined;
}

// The configuration of an RTCPeerConnection. The TURN server has the same secret, so it can check the credential
// without asking this server. The time in the user name is when the credential expires.
/** @param {string} user */
function rtcConfiguration(user) {
  if (!TURN_URLS || !turnSecret) return {};
  const username = `${inOneHour()}:${user}`;
  const credential = createHmac("sha1", turnSecret).update(username).digest("base64");
  return { iceServers: [{ urls: TURN_URLS.split(","), username, credential }], iceTransportPolicy: ICE_POLICY };
}

/** @type {Map<string, (user: string) => object>} */
const api = new Map();
api.set("/api/login", async (user) => ({
  urls: RINGFLEET_URL.split(","),
  // A node in development mode needs no token.
  token: tokenSecret && (await signToken(user, { secret: tokenSecret })),
}));
api.set("/api/ice", rtcConfiguration);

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
  const handler = api.get(url.pathname);
  if (handler) {
    const user = userOf(url);
    if (!user) return reply(401, "text/plain", "A name has 1 to 64 letters, digits or .@-_");
    return reply(200, "application/json", JSON.stringify(await handler(user)));
  }
  const file = await staticFile(url.pathname === "/" ? "/index.html" : url.pathname);
  return file ? reply(200, file.type, file.body) : reply(404, "text/plain", "Not found.");
});

// Only on this machine, because userOf checks nothing.
server.listen(Number(PORT), "127.0.0.1", () => {
  const { port } = /** @type {import("node:net").AddressInfo} */ (server.address());
  console.log(`Open http://localhost:${port} in two tabs.`);
});
