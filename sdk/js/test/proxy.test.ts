/**
 * A server that is already in use: it is behind a NAT, nginx has port 443, and another program has port 9090. Each test
 * builds on the tests before it. Run them with make server-test.
 */

import assert from "node:assert/strict";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { test } from "node:test";
import { addHome, addHost, backbone, firewall, run, sh, start } from "./internet.js";

const [domain, address, ownAddress] = ["calls.example.com", "203.0.113.10", "192.168.10.2"];
const folder = "/run/server";
const check = `ringctl check ${domain} --key ${folder}/backend/key.pem`;
const certificate = "--cert /run/cert.pem --key /run/key.pem";

// The NAT forwards every port, but only for packets from outside.
addHome("server", 10);
firewall(
  "server-nat",
  `chain source { type nat hook postrouting priority 100; oifname eth0 snat to ${address}; }
   chain target { type nat hook prerouting priority -100; iifname eth0 dnat to ${ownAddress}; }`,
);
addHome("alice", 21);
addHost("backend", "203.0.113.30");
const dns = `-dnsserver ${backbone}:53 -defaultIPv4 ${address} -defaultIPv6= -http01= -https01= -tlsalpn01= -doh=`;
await start(undefined, `pebble-challtestsrv ${dns}`).prints(/management/);

sh(`mount -t tmpfs none /var/lib && mkdir /var/lib/ringfleet /var/lib/nginx
    mount -t tmpfs none /var/log/nginx
    mount -t tmpfs none /etc/nginx/conf.d
    mount -t tmpfs none /etc/nginx/sites-enabled
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 90 -subj /CN=own \
      -addext subjectAltName=DNS:${domain},DNS:www.example.com -keyout /run/key.pem -out /run/cert.pem`);
process.env.SSL_CERT_FILE = "/run/cert.pem";

let printed: string;
let server: ReturnType<typeof start>;

/** Starts Debian's nginx with its own configuration, and with a site that the operator already has. */
async function startNginx() {
  const site = `server { listen 443 ssl; return 200 "the other site";
    ssl_certificate /run/cert.pem; ssl_certificate_key /run/key.pem; }`;
  writeFileSync("/etc/nginx/sites-enabled/other", site);
  // Only root exists in a user namespace.
  writeFileSync("/run/nginx.conf", readFileSync("/etc/nginx/nginx.conf", "utf8").replace(/^user .*/m, "user root;"));
  sh("mount --bind /run/nginx.conf /etc/nginx/nginx.conf && ip netns exec server nginx </dev/null >/dev/null 2>&1");
  await start("server", 'node -e require("net").createServer().listen(9090,()=>console.log("up"))').prints(/up/);
}

function startServer(from: string) {
  const [, command] = /^ExecStart=(.*)/m.exec(readFileSync(`${from}/ringfleet.service`, "utf8"))!;
  server = start("server", command!);
  return server.prints(/serves clients/);
}

const curl = (host: string, rest: string) => run(host, `curl -sS --cacert /run/cert.pem ${rest}`);

test("with an own certificate, the server passes the check and its API has TLS", async () => {
  await run("server", `ringfleet init --domain ${domain} --folder /run/own ${certificate}`);
  assert.equal(await run("server", "ringfleet config check --config /run/own/node/settings"), "configuration OK\n");
  await startServer("/run/own");
  const output = await run("alice", `ringctl check ${domain} --key /run/own/backend/key.pem`);
  assert.match(output, /^ok +relay +turns:.*:443/m);
  await run("backend", `ringctl cluster --api https://${domain}:9190 --token /run/own/operator-token`);
  assert.equal(await server.stop(), 0, server.output);
  sh("rm /var/lib/ringfleet/ringfleet.db*"); // the next server is another deployment
});

test("init notices nginx", async () => {
  await startNginx();
  const output = await run("server", `ringfleet init --domain ${domain} --folder ${folder}`);
  assert.match(output, /WARNING: Another program listens on TCP port 443[^]*remove \/run\/server\/node\/settings/);
  const failure = await run("server", `ringfleet --config ${folder}/node/settings`, 1);
  assert.match(failure, /server\.md#behind-nginx/);
  sh(`rm ${folder}/node/settings`);
});

test("the printed steps put the server behind nginx", async () => {
  printed = await run("server", `ringfleet init --domain ${domain} --folder ${folder} --behind-proxy ${certificate}`);
  assert.doesNotMatch(printed, /WARNING|differ/);
  for (const [, command] of printed.matchAll(/^ {2}sudo ((?:ln|nginx) .*)/gm)) await run("server", command!);
  await startServer(folder);
  // The old workers of nginx, which lack the site, take connections until the new ones listen on the API's port.
  await curl("backend", `--retry 60 --retry-delay 1 --retry-connrefused https://${domain}:9190/`);
  while (sh("pgrep -fc '^nginx: worker process'") !== sh("nproc")) await new Promise((done) => setTimeout(done, 50));

  const output = await run("alice", `${check} --origin https://app.example.com`);
  for (const step of ["call", "relay +turn:.*udp", "relay +turn:.*tcp"])
    assert.match(output, new RegExp(`ok +${step}`));
  assert.equal(await curl("alice", "https://www.example.com/"), "the other site");
});

test("the API works through nginx", async () => {
  const flags = `--api https://${domain}:9190 --token ${folder}/operator-token`;
  assert.match(await run("backend", `ringctl cluster ${flags}`), /node/);
  writeFileSync("/run/header", `Authorization: Bearer ${readFileSync(`${folder}/backend/api-token`, "utf8").trim()}`);
  const request = `--http1.1 -H @/run/header --json {} https://${domain}:9190/ringfleet.api.v1.HistoryService/ListHistory`;
  let history = await curl("backend", request);
  const deadline = Date.now() + 60_000; // the node writes the record after the call
  while (!history.includes("ringctl-check-") && Date.now() < deadline) history = await curl("backend", request);
  assert.match(history, /ringctl-check-/);
});

test("on the server, the check names the missing hairpinning", async () => {
  const [, command] = /^ {2}sudo (ringctl check .*)/m.exec(printed)!;
  assert.match(command!, /--admin http:\/\/127\.0\.0\.1:9091$/);
  assert.match(await run("server", `${command} --wait 0s`, 1), /FAIL +address .*hairpinning/);
});

test("with the name in /etc/hosts, init asks for the public address, and the relay announces it", async () => {
  assert.equal(await server.stop(), 0, server.output);
  mkdirSync("/run/hosts");
  writeFileSync("/run/hosts/file", `127.0.0.1 localhost\n127.0.1.1 ${domain}\n`);
  const init = `ringfleet init --domain ${domain} --folder ${folder} --behind-proxy ${certificate}`;
  sh(`mount --bind /run/hosts/file /etc/hosts && rm ${folder}/node/settings`);
  assert.match(await run("server", init), /WARNING: The relay cannot find its public address[^]*--public-ip/);
  await startServer(folder);
  assert.match(server.output, /WARN msg="relay-host resolves to no public address/);
  assert.equal(await server.stop(), 0, server.output);

  sh(`rm ${folder}/node/settings`);
  assert.doesNotMatch(await run("server", `${init} --public-ip ${address}`), /WARNING/);
  await startServer(folder);
  await server.prints(/relays media .* of 203\.0\.113\.10\n/);
});
