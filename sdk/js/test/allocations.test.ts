/**
 * Firefox takes more of the relay's allocations than other browsers: two for each URL, IP version and bundle.
 * One page has both ends of the 15 connections of a member of the largest group.
 * Run it with make server-test.
 */

import assert from "node:assert/strict";
import { createHmac } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:http";
import { after, test } from "node:test";
import { firefox } from "playwright-core";
import { addHost, sh, start } from "./internet.js";

const [domain, ipv4, ipv6] = ["calls.example.com", "203.0.113.10", "2001:db8::10"];
const secret = "a-secret-for-tests-of-at-least-32-bytes";
const urls = [
  `turn:${domain}:3478?transport=udp`,
  `turn:${domain}:3478?transport=tcp`,
  `turns:${domain}:443?transport=tcp`,
];

addHost("server", ipv4);
sh(`echo 0 >/proc/sys/net/ipv6/conf/internet/disable_ipv6
    ip netns exec server sh -c 'echo 0 >/proc/sys/net/ipv6/conf/eth0/disable_ipv6'
    ip address add 2001:db8::1/64 dev internet nodad
    ip -n server address add ${ipv6}/64 dev eth0 nodad
    printf '%s\\n' '127.0.0.1 localhost' '${ipv4} ${domain}' '${ipv6} ${domain}' >/run/hosts
    mount --bind /run/hosts /etc/hosts
    echo ${secret} >/run/secret`);

// Firefox verifies the certificate of a TURN server even if a test ignores the errors of HTTPS.
sh(`new="openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes"
    $new -subj /CN=authority -keyout /run/ca-key.pem -out /run/ca.pem
    $new -subj /CN=${domain} -CA /run/ca.pem -CAkey /run/ca-key.pem -keyout /run/key.pem -out /run/cert.pem \
      -addext subjectAltName=DNS:${domain} -addext basicConstraints=CA:FALSE
    policies=$(dirname $(readlink -f $(command -v firefox-esr)))/distribution
    mount -t tmpfs none $policies
    echo '{"policies": {"Certificates": {"Install": ["/run/ca.pem"]}}}' >$policies/policies.json`);

const flags = [
  "--auth jwt --token-audience ringfleet --token-secret-file /run/secret --turn-secret-file /run/secret",
  "--store /run/ringfleet.db",
  "--client-address :443 --client-tls-cert-file /run/cert.pem --client-tls-key-file /run/key.pem",
  `--relay-host ${domain} --relay-address :3478 --relay-tls-address :443`,
];
const server = start("server", `ringfleet ${flags.join(" ")}`);
await server.prints(/relays media/);
await once(createServer((_, response) => response.end("page")).listen(80, "127.0.0.1"), "listening");

const browser = await firefox.launch({
  channel: "moz-firefox",
  executablePath: sh("command -v firefox-esr").trim(),
  firefoxUserPrefs: { "permissions.default.camera": 1, "media.peerconnection.ice.obfuscate_host_addresses": false },
  timeout: 120_000,
});
after(() => browser.close());

function relayed(user: string, urls: string[], bundlePolicy: RTCBundlePolicy): RTCConfiguration {
  const username = `${Math.round(Date.now() / 1000) + 600}:${user}`;
  const credential = createHmac("sha1", secret).update(username).digest("base64");
  return { iceServers: [{ urls, username, credential }], iceTransportPolicy: "relay", bundlePolicy };
}

/** Runs in the page. All offers have their allocations before the first answer frees some, which is the worst case. */
async function connectAll([own, others]: RTCConfiguration[]) {
  const until = async (condition: () => boolean) => {
    while (!condition()) await new Promise((resolve) => setTimeout(resolve, 50));
  };
  const describe = async (connection: RTCPeerConnection) => {
    await connection.setLocalDescription();
    await until(() => connection.iceGatheringState === "complete");
    return connection.localDescription!;
  };
  const connections = Array.from({ length: 15 }, () => new RTCPeerConnection(own));
  for (const connection of connections) ["audio", "video"].forEach((kind) => connection.addTransceiver(kind));
  const offers = await Promise.all(connections.map(describe));
  const states = connections.map(async (connection, i) => {
    const other = new RTCPeerConnection(others);
    await other.setRemoteDescription(offers[i]!);
    await connection.setRemoteDescription(await describe(other));
    await until(() => ["connected", "failed"].includes(connection.iceConnectionState));
    return connection.iceConnectionState;
  });
  return { states: await Promise.all(states), allocations: offers.map(({ sdp }) => sdp.split("typ relay").length - 1) };
}

const cases = [
  ["with max-bundle", urls, "max-bundle"],
  ["with the default policy", urls, "balanced"],
  ["over port 443 alone", urls.slice(2), "max-bundle"],
] as const;
for (const [i, [name, allowed, policy]] of cases.entries())
  test(`a relayed Firefox with IPv4 and IPv6 connects 15 members ${name}`, { timeout: 120_000 }, async (t) => {
    const page = await browser.newPage();
    t.after(() => page.close());
    await page.goto("http://127.0.0.1/");
    const sides = [relayed(`alice${i}`, allowed, policy), relayed(`others${i}`, urls.slice(0, 1), "max-bundle")];
    const { states, allocations } = await page.evaluate(connectAll, sides);
    t.diagnostic(`allocations of each connection: ${allocations.join(" ")}`);
    assert.doesNotMatch(server.output, /user_allocations|too_many_connections/);
    assert.deepEqual(states, Array(15).fill("connected"), server.output);
  });
