/** A small internet of network namespaces. The test's own namespace is its backbone; scripts/server-test creates that. */

import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { chromium } from "playwright-core";
import type { Page } from "playwright-core";
import { withSlowDevices } from "./browsers.js";
import { until } from "./phone.js";

/** The address of the test itself, of the DNS server and of the certificate authority. */
export const backbone = "203.0.113.1";

export const sh = (script: string) => execFileSync("sh", ["-ec", script], { encoding: "utf8", stdio: "pipe" });

// A new link gets an IPv6 address a second or two later. Chromium then aborts its requests with ERR_NETWORK_CHANGED.
const noIPv6 = `sh -c 'f=/proc/sys/net/ipv6/conf/default/disable_ipv6; [ ! -e $f ] || echo 1 >$f'`;

assert.ok(process.env.ISOLATED && !sh("ip -o address"), "run this test with make server-test");
for (const name of Object.keys(process.env)) if (/_proxy$/i.test(name)) Reflect.deleteProperty(process.env, name);
sh(`mount -t tmpfs none /run
    echo nameserver ${backbone} >/run/resolv.conf
    # The file may be a link into /run, which is empty now.
    target=$(readlink -m /etc/resolv.conf)
    [ -e $target ] || install -D /dev/null $target
    mount --bind /run/resolv.conf $target
    ${noIPv6}
    ip link set lo up
    ip link add internet up type bridge
    ip address add ${backbone}/24 dev internet`);

/** Adds a machine with a public address. */
export function addHost(name: string, address: string) {
  sh(`ip netns add ${name}
      ip netns exec ${name} ${noIPv6}
      ip link add ${name} up master internet type veth peer name eth0 netns ${name}`);
  configure(name, address, backbone);
}

function configure(host: string, address: string, router: string) {
  sh(`ip -n ${host} address add ${address}/24 dev eth0
      for link in lo eth0; do ip -n ${host} link set $link up; done
      ip -n ${host} route add default via ${router}`);
}

/** Replaces the firewall of a machine. */
export function firewall(host: string, chains: string) {
  const input = `flush ruleset\ntable ip test {\n${chains}\n}\n`;
  writeFileSync("/run/firewall", input);
  sh(`ip netns exec ${host} nft -f /run/firewall`);
}

/** Adds a machine behind a NAT that chooses a new port for each destination. Two such machines have no direct path. */
export function addHome(name: string, number: number, { onlyHTTPS = false } = {}) {
  const router = `${name}-nat`;
  addHost(router, `203.0.113.${number}`);
  sh(`ip netns add ${name}
      ip netns exec ${name} ${noIPv6}
      ip -n ${router} link add lan up type veth peer name eth0 netns ${name}
      ip -n ${router} address add 192.168.${number}.1/24 dev lan
      ip netns exec ${router} sh -c 'echo 1 >/proc/sys/net/ipv4/ip_forward'`);
  configure(name, `192.168.${number}.2`, `192.168.${number}.1`);
  filterOutgoing(name, onlyHTTPS ? "udp dport 53 accept; tcp dport 443 accept; drop;" : "");
}

/** Replaces the rules for the packets that leave a home. Its connections stay. */
export function filterOutgoing(home: string, rules: string) {
  firewall(
    `${home}-nat`,
    `chain source { type nat hook postrouting priority 100; oifname eth0 masquerade fully-random; }
     chain through { type filter hook forward priority 0; iifname eth0 accept; ${rules} }`,
  );
}

/** Starts a command, whose words are separated by spaces, on a machine or on the backbone. */
export function start(host: string | undefined, command: string) {
  const child = spawn("env", [...(host ? ["ip", "netns", "exec", host] : []), ...command.split(" ")]);
  const program = {
    output: "",
    status: once(child, "close").then(([status]) => status as number | null),
    stop: () => (child.kill(), program.status),
    async prints(pattern: RegExp) {
      const deadline = Date.now() + 180_000;
      while (!pattern.test(program.output) && child.exitCode === null && Date.now() < deadline) {
        await new Promise((resolve) => setTimeout(resolve, 50));
      }
      assert.match(program.output, pattern);
      return pattern.exec(program.output)!;
    },
  };
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding("utf8").on("data", (text: string) => (program.output += text));
  }
  return program;
}

/** Runs a command to its end, and returns its output. */
export async function run(host: string | undefined, command: string, status = 0) {
  const program = start(host, command);
  assert.equal(await program.status, status, program.output);
  return program.output;
}

/** Opens Chromium with a fake camera on a machine. It trusts an authority whose key has the hash `trustedKey`. */
export async function openBrowser(host: string, { trustedKey = "" } = {}) {
  const executablePath = `/run/chromium-${host}`;
  writeFileSync(executablePath, `#!/bin/sh\nexec ip netns exec ${host} chromium "$@"\n`, { mode: 0o755 });
  const args = ["--use-fake-device-for-media-stream=fps=5", "--use-fake-ui-for-media-stream"];
  if (trustedKey) args.push(`--ignore-certificate-errors-spki-list=${trustedKey}`); // it also applies to TURN
  const browser = withSlowDevices(await chromium.launch({ executablePath, args, timeout: 120_000 }));
  const page = await browser.newPage({ permissions: ["camera", "microphone"] });
  page.setDefaultTimeout(60_000);
  return page;
}

/** Waits until the call element of each page has shown several new frames of the other side. */
export async function seeEachOther(...pages: Page[]) {
  for (const page of pages) {
    const video = page.locator('ringfleet-call[state="connected"] [part~="remote-video"]');
    const frames = () => video.evaluate((v: HTMLVideoElement) => v.getVideoPlaybackQuality().totalVideoFrames);
    const before = await frames();
    await until(async () => (await frames()) > before + 5);
  }
}
