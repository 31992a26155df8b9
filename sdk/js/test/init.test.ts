/**
 * One production server, set up with nothing but the output of ringfleet init: its ports, its unit's command, and its
 * lines for a back end and a page. Each test builds on the tests before it. Run them with make server-test.
 */

import assert from "node:assert/strict";
import { once } from "node:events";
import { appendFileSync, readFileSync, writeFileSync } from "node:fs";
import { after, test } from "node:test";
import { connect } from "node:tls";
import { fileURLToPath } from "node:url";
import { buildSync } from "esbuild";
import type { Page } from "playwright-core";
import {
  addHome,
  addHost,
  backbone,
  filterOutgoing,
  firewall,
  openBrowser,
  run,
  seeEachOther,
  sh,
  start,
} from "./internet.js";
import { scriptOf } from "./manual.js";
import { until } from "./phone.js";
import { allocate } from "./turn.js";

const [domain, address, folder] = ["calls.example.com", "203.0.113.10", "/run/server"];
const check = `ringctl check ${domain} --key ${folder}/backend/key.pem`;
const checkOnServer = `${check} --token ${folder}/operator-token`;
// Browsers refresh their permissions after four minutes, when their credentials have long expired.
const talkMs = process.env.FULL ? 360_000 : 0;

const accountSecret = Buffer.from("the key of an external account binding at pebble").toString("base64url");

addHost("server", address);
addHome("alice", 21);
addHome("bob", 22, { onlyHTTPS: true });
sh("mount -t tmpfs none /var/lib && mkdir /var/lib/ringfleet"); // as the unit's StateDirectory does
const authority = await startAuthority();

let printed: string;
let server: ReturnType<typeof start>;
let firstCertificate: string;
let firstPath: string;
const pages: Page[] = [];
after(() => Promise.all(pages.map((page) => page.context().browser()!.close())));

/** Starts pebble and a DNS server. Its certificates are so short that the node renews them after a minute. */
async function startAuthority() {
  const dns = `-dnsserver ${backbone}:53 -defaultIPv4 ${address} -defaultIPv6= -http01= -https01= -tlsalpn01= -doh=`;
  await start(undefined, `pebble-challtestsrv ${dns}`).prints(/management/);
  sh(`openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=pebble \
        -addext subjectAltName=IP:${backbone} -keyout /run/pebble-key.pem -out /run/roots.pem`);
  const pebble = {
    listenAddress: `${backbone}:14000`,
    managementListenAddress: `${backbone}:15000`,
    certificate: "/run/roots.pem",
    privateKey: "/run/pebble-key.pem",
    tlsPort: 443,
    externalAccountBindingRequired: true,
    externalAccountMACKeys: { ours: accountSecret },
    retryAfter: { authz: 1, order: 1 },
    profiles: { default: { validityPeriod: 350 } },
  };
  writeFileSync("/run/pebble.json", JSON.stringify({ pebble }));
  // Each renewal must pass a challenge, too.
  Object.assign(process.env, { PEBBLE_VA_NOSLEEP: "1", PEBBLE_AUTHZREUSE: "0", PEBBLE_WFE_NONCEREJECT: "0" });
  const program = start(undefined, `pebble -config /run/pebble.json -dnsserver ${backbone}:53`);
  await program.prints(/ACME directory available/);
  const curl = "curl -sSf --retry 6 --retry-connrefused --cacert /run/roots.pem";
  appendFileSync("/run/roots.pem", sh(`${curl} https://${backbone}:15000/roots/0`));
  process.env.SSL_CERT_FILE = process.env.NODE_EXTRA_CA_CERTS = "/run/roots.pem";
  return program;
}

/** Opens the ports that init has printed, but for one. */
function openPorts(except?: string) {
  const rules = [...printed.matchAll(/^ {2}(TCP|UDP|TCP and UDP) ([\d-]+) /gm)]
    .filter(([, , ports]) => ports !== except)
    .flatMap(([, kinds, ports]) => kinds!.split(" and ").map((kind) => `${kind.toLowerCase()} dport ${ports} accept;`));
  const base = "type filter hook input priority 0; policy drop; iif lo accept; ct state established accept;";
  firewall("server", `chain incoming { ${base} ${rules.join(" ")} }`);
}

function startServer(flags = "") {
  const [, command] = /^ExecStart=(.*)/m.exec(readFileSync(`${folder}/ringfleet.service`, "utf8"))!;
  server = start("server", `${command} --turn-credential-ttl 30s${flags}`);
}

async function certificate(port: number) {
  const socket = connect({ host: domain, servername: domain, port, ca: readFileSync("/run/roots.pem") });
  await once(socket, "secureConnect");
  const { serialNumber } = socket.getPeerCertificate();
  socket.destroy();
  return serialNumber;
}

/** Bundles the printed lines that import a module, between other code. */
function bundle(module: string, before: string, after: string) {
  const lines = printed.split("\n\n").find((block) => block.includes(`"${module}"`))!;
  const contents = [before, lines, after]
    .join("\n")
    .replace(/"ringfleet(?:\/(\w+))?"/g, (_, entry = "index") => `"./${entry}.js"`);
  const stdin = { contents, resolveDir: fileURLToPath(new URL("../src", import.meta.url)) };
  const options = { bundle: true, write: false, format: "esm", ignoreAnnotations: true } as const;
  return buildSync({ stdin, external: ["node:*"], ...options }).outputFiles[0]!.text;
}

/** Runs the lines for a back end, and returns the value of an expression after them. */
async function backend(id: string, expression: string) {
  const before = `process.chdir("${folder}/backend"); const user = { id: "${id}" };`;
  writeFileSync(`/run/${id}.mjs`, bundle("ringfleet/server", before, `process.stdout.write(${expression});`));
  return run(undefined, `node /run/${id}.mjs`);
}

async function openApp(user: string) {
  const trustedKey = sh(`curl -sSf --cacert /run/roots.pem https://${backbone}:15000/intermediates/0 |
    openssl x509 -pubkey -noout | openssl pkey -pubin -outform der | openssl dgst -sha256 -binary | base64`).trim();
  const page = await openBrowser(user, { trustedKey });
  const watch = `window.connections = [];
    window.RTCPeerConnection = class extends RTCPeerConnection { index = connections.push(this); };`;
  const html = printed.split("\n\n").find((block) => block.includes("<ringfleet-call>"))!;
  const files: Record<string, { contentType: string; body: string }> = {
    "/": { contentType: "text/html", body: `${html}<script>${watch} window.ready = element;</script>` },
    "/node_modules/ringfleet/dist/ringfleet.js": { contentType: "text/javascript", body: scriptOf("ringfleet") },
    "/node_modules/ringfleet/dist/ui.js": { contentType: "text/javascript", body: scriptOf("ui") },
    "/token": { contentType: "text/plain", body: await backend(user, "token") },
  };
  await page.route("https://app.example.com/**", (route) =>
    route.fulfill(files[new URL(route.request().url()).pathname] ?? { status: 404 }),
  );
  await page.goto("https://app.example.com/");
  await page.waitForFunction('ready.client.connection === "connected"');
  return page;
}

/** Lets alice call bob. Each page collects the warnings of that call, and counts the reports about its sound. */
async function startCall(video: boolean) {
  const [alice, bob] = pages as [Page, Page];
  await alice.evaluate(`void ready.dial("bob", { video: ${video} })`);
  await bob.getByText("alice").first().waitFor();
  await bob.getByRole("button", { name: "Accept", exact: true }).click();
  const watch = `{
    const call = ready.client.calls.at(-1);
    const { reportStats } = call;
    Object.assign(window, { call, warnings: new Set(), reports: 0 });
    call.reportStats = (stats, user) => {
      // A busy machine really does play late, so only packet loss may warn here. sound.test.ts covers the rest.
      reportStats({ ...stats, concealed: 0, roundTripMs: Math.min(stats.roundTripMs, 500) }, user);
      if (stats.received) reports++;
      if (call.qualityReason) warnings.add(call.qualityReason);
    };
    undefined;
  }`;
  for (const page of pages) await page.evaluate(watch);
}

const warnings = () => Promise.all(pages.map((page) => page.evaluate<string[]>("[...warnings]")));

/** The candidate through which bob's media flows. */
const pathOfBob = () =>
  pages[1]!.evaluate<string>(
    "connections.at(-1).getSenders()[0].transport.iceTransport.getSelectedCandidatePair().local.candidate",
  );

const why = (what: string) =>
  run("server", `ringctl why ${what} --api https://${domain}:9190 --token ${folder}/operator-token`);

test("init needs no other program", async () => {
  const ringfleet = sh("command -v ringfleet").trim();
  const flags = `--domain ${domain} --folder ${folder} --acme-url https://${backbone}:14000/dir`;
  writeFileSync("/run/account", accountSecret);
  const account = "--acme-account-id ours --acme-account-secret-file /run/account";
  printed = await run("server", `env -i ${ringfleet} init ${flags} ${account}`);
  assert.ok(printed.includes(`sudo ${checkOnServer}\n`), printed);
});

test("the log and the check explain an authority that is away", async () => {
  startServer(` --acme-url https://${backbone}:14001/dir`);
  await server.prints(/WARN msg="ACME: .*connection refused/);
  assert.match(await run("alice", `${check} --wait 0s`, 1), /FAIL +certificate .*search its log for ACME/);
  assert.match(await run("server", "curl -s 127.0.0.1:9090/metrics"), /expiry_timestamp_seconds\{use="clients"\} 0\n/);
  assert.equal(await server.stop(), 0, server.output);
});

test("the server gets a certificate, and passes the check from behind a NAT", async () => {
  openPorts();
  startServer();
  const output = await run("alice", `${check} --wait 2m --origin https://app.example.com`);
  assert.doesNotMatch(output, /^(warn|FAIL)(?! +store)/m);
  assert.match(output, /^warn +store +not checked/m);
  for (const url of ["stun:", "turn:.*tcp", "turns:.*:443"]) assert.match(output, new RegExp(`ok +relay +${url}`));
});

test("the server gets a certificate again after a crash has emptied its files", async () => {
  assert.equal(await server.stop(), 0, server.output);
  sh("find /var/lib/ringfleet/acme -type f -exec truncate --size 0 {} +");
  startServer();
  await server.prints(/ACME account is damaged[^]*ACME certificate obtained/);
  await run("alice", `${check} --wait 2m`);
});

test("a browser that may use only TCP 443 makes a video call through the relay", async () => {
  const [alice, bob] = await Promise.all([openApp("alice"), openApp("bob")]);
  pages.push(alice, bob);
  await startCall(true);
  await seeEachOther(alice, bob);
  firstCertificate = await certificate(443);
  firstPath = await pathOfBob();
  assert.match(firstPath, / 203\.0\.113\.10 \d+ typ /);
  for (const end = Date.now() + talkMs; Date.now() < end;) await seeEachOther(alice, bob);
  assert.equal(await pathOfBob(), firstPath, "the call has lost its relay, and has restarted ICE");
});

const turnSecret = () => readFileSync(`${folder}/node/turn-secret`, "utf8").trim();

test("the relay refuses wrong and expired credentials", async () => {
  assert.equal((await allocate(address, turnSecret())).result, 0);
  assert.notEqual((await allocate(address, "another secret")).result, 0);
  assert.notEqual((await allocate(address, turnSecret(), -600)).result, 0);
});

test("the relay reaches neither private hosts nor the server's own ports", async () => {
  sh("ip address add 10.9.0.1/32 dev internet && ip address add 100.64.0.1/32 dev internet");
  const socket = 'require("dgram").createSocket("udp4")';
  const listen = `node -e ${socket}.bind(7946,()=>console.log("listens")).on("message",(m)=>console.log(String(m)))`;
  const [others, own] = [start(undefined, listen), start("server", listen)];
  for (const listener of [others, own]) await listener.prints(/listens/);
  const relay = await allocate(address, turnSecret());
  const forbidden = ["10.9.0.1", "100.64.0.1", "127.0.0.1"];
  for (const peer of forbidden) assert.equal(await relay.send(peer, 7946, peer), 403, peer);
  await relay.send(address, 7946, address); // a permission has no port, so only the packet can be refused
  assert.equal(await relay.send(backbone, 7946, "public"), 0);
  await others.prints(/public/);
  // The server itself reaches all of these hosts, and its packets arrive after any that the relay has sent.
  for (const peer of [...forbidden, address]) {
    await run("server", `node -e ${socket}.send("direct",7946,"${peer}",()=>process.exit())`);
  }
  for (const listener of [others, own]) await listener.prints(/direct\ndirect\n/);
  assert.equal(others.output, "listens\npublic\ndirect\ndirect\n");
  assert.equal(own.output, "listens\ndirect\ndirect\n");
});

test("the check names the relay's ports if they are closed", async (t) => {
  openPorts("49152-65535");
  t.after(() => openPorts());
  assert.match(await run("alice", `${check} --wait 0s`, 1), /ok +call[^]*FAIL +relay +turn:.*ports/);
});

test("the certificate is renewed on all ports, and the call goes on", async () => {
  await server.prints(/ACME certificate obtained.* renewal=true/);
  for (const port of [443, 9190]) await until(async () => (await certificate(port)) !== firstCertificate);
  assert.equal(pages.length, 2);
  await seeEachOther(...pages);
  assert.equal(await pathOfBob(), firstPath, "the renewal has closed the connection to the relay");
});

test("a clean call gets no warning", async () => {
  for (const page of pages) await page.waitForFunction("reports >= 5");
  assert.deepEqual(await warnings(), [[], []]);
  const report = await why(await pages[0]!.evaluate<string>("call.id"));
  assert.match(report, /in progress/);
  assert.doesNotMatch(report, /broke up|delayed|Nobody heard/);
});

test("a restart needs no authority, and keeps the call and the history", async () => {
  await authority.stop();
  assert.equal(await server.stop(), 0, server.output);
  startServer();
  assert.match(await run("server", `${checkOnServer} --wait 2m`), /^ok +store/m);
  await seeEachOther(...pages);
  await pages[0]!.getByRole("button", { name: "Hang up" }).click();
  await until(async () =>
    (await backend("bob", 'JSON.stringify(await api.listHistory({ user: "bob" }))')).includes("alice"),
  );
});

test("packets that are lost in one direction are blamed on that stream", async (t) => {
  const [alice, bob] = pages as [Page, Page];
  await startCall(false);
  for (const page of pages) await page.waitForFunction("reports > 0");
  filterOutgoing("alice", "meta l4proto udp numgen inc mod 10 < 3 drop;");
  t.after(() => filterOutgoing("alice", "")); // the next test would lose its DNS queries
  await alice.waitForFunction('call.qualityReason === "outgoing-loss"');
  await bob.waitForFunction('call.qualityReason === "incoming-loss"');
  assert.deepEqual(await warnings(), [["outgoing-loss"], ["incoming-loss"]]);

  const id = await alice.evaluate<string>("call.hangUp().then(() => call.id)");
  let report = "";
  await until(async () => (report = await why(id)).includes("alice hung up"));
  assert.match(report, /The sound from alice to bob broke up/);
  assert.doesNotMatch(report, /The sound from bob to alice/);
  for (const user of ["alice", "bob"])
    assert.match(report, new RegExp(`The app of ${user} reported: .*a relayed path`));
});

test("a relay on a TLS port of its own works, and the check recommends port 443", async () => {
  assert.equal(await server.stop(), 0, server.output);
  firewall("server", "");
  startServer(" --relay-tls-address :5349");
  assert.match(await run("alice", `${check} --wait 2m`), /^ok +relay +turns:.*:5349.*\nwarn +relay .* port 443/m);
});
