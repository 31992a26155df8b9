/**
 * The phone of one SDK talks to Chromium. scripts/media-test runs this file in a network namespace, and names the SDK in
 * the variable PLATFORM.
 */

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import type { TestContext } from "node:test";
import type { Browser } from "playwright-core";
import { launchChromium } from "./browsers.js";
import { startInPage } from "./media/chromium.js";
import type { Phone, Platform, Site } from "./media/platform.js";
import { listen, tone } from "./media/tones.js";
import { TestNode } from "./node.js";
import { until } from "./phone.js";
import { startTurn } from "./servers.js";

/** The address that scripts/media-test gives the namespace. WebRTC libraries ignore loopback. */
const address = "10.99.0.1";
const credentialSeconds = 20;

const name = process.env.PLATFORM!;
const folder = mkdtempSync(join(tmpdir(), "ringfleet-media-"));
const blank = createServer((_, response) =>
  response.setHeader("Content-Type", "text/html").end(`<script>${tone.toString()}\n${listen.toString()}</script>`),
);
let platform: Platform;
let browser: Browser;

before(async () => {
  platform = ((await import(`./media/${name}.js`)) as { default: Platform }).default;
  const certify = (file: string, more = "") => {
    const key = `-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout ${file}.key`;
    const command = `req -x509 ${key} -subj /CN=${file} -out ${file}.pem ${more}`;
    execFileSync("openssl", command.trim().split(" "), { cwd: folder, stdio: "pipe" });
  };
  certify("ca");
  certify("node", "-CA ca.pem -CAkey ca.key -addext basicConstraints=CA:FALSE -addext subjectAltName=IP:127.0.0.1");
  await once(blank.listen(0, "127.0.0.1"), "listening");
  browser = await launchChromium({ camera: true });
});

after(async () => {
  await browser.close();
  blank.close();
  rmSync(folder, { recursive: true });
});

/** Starts a node, the SDK's phone and Chromium's phone. */
async function world(t: TestContext, ...flags: string[]) {
  const tls = ["--client-tls-cert-file", join(folder, "node.pem"), "--client-tls-key-file", join(folder, "node.key")];
  const node = await TestNode.start("--log-level", "warn", ...flags, ...(platform.secure ? tls : []));
  const context = await browser.newContext({ ignoreHTTPSErrors: true, permissions: ["microphone"] });
  const phones: Phone[] = [];
  t.after(async () => {
    await Promise.all(phones.map((phone) => phone.stop()));
    await Promise.all([context.close(), node.kill()]);
  });

  const openPage = async () => {
    const page = await context.newPage();
    page.on("pageerror", (error) => t.diagnostic(error.stack ?? error.message));
    await page.goto(`http://127.0.0.1:${(blank.address() as AddressInfo).port}/`);
    return page;
  };

  const login = async (user: string, start: (site: Site) => Promise<Phone>) => {
    const lines: string[] = [];
    const heard: number[] = [];
    const output = (line: string) => {
      if (process.env.VERBOSE || !/^(hears|ready|ended)/.test(line)) console.log(user, line);
      if (line.startsWith("hears ")) heard.push(Number(line.slice(6)));
      else lines.push(line);
    };
    const url = platform.secure ? node.url.replace("ws", "wss") : node.url;
    const phone = await start({ url, user, caFile: join(folder, "ca.pem"), output, openPage });
    phones.push(phone);
    const says = async (line: string) => {
      await until(() => lines.includes(line), `${user} says ${line}`);
      lines.length = 0;
    };
    const hears = (hz: number) => {
      heard.length = 0;
      return until(() => heard.slice(-3).filter((h) => Math.abs(h - hz) < 30).length === 3, `${user} hears ${hz} Hz`);
    };
    await says("ready");
    return { user, command: (line: string) => phone.command(line), says, hears };
  };

  const page = await openPage();
  const [phone, tab] = await Promise.all([
    login("phone", (site) => platform.start(site)),
    login("tab", (site) => startInPage(page, site, 880)),
  ]);
  const remoteSdp = () => page.evaluate<string>("connection.remoteDescription.sdp");
  const talk = () => Promise.all([phone.hears(880), tab.hears(440)]);
  return { node, phone, tab, page, remoteSdp, talk };
}

test(`${name} calls and is called, holds, and follows a reload`, async (t) => {
  const { phone, tab, page, talk } = await world(t);
  for (const caller of [phone, tab]) {
    const callee = caller === phone ? tab : phone;
    caller.command(`call ${callee.user}`);
    await talk();
    caller.command("hold");
    await tab.hears(0);
    caller.command("resume");
    await talk();
    await page.reload();
    await tab.says("ready");
    await talk();
    callee.command("hangup");
    await Promise.all([phone.says("ended"), tab.says("ended")]);
  }
});

for (const role of ["caller", "callee"])
  test(`${name} as the ${role} uses only the relay, and renews its credential for an ICE restart`, async (t) => {
    const turn = await startTurn(t, folder, address);
    const flags = [...turn.flags, "--ice-relay-only", "--turn-credential-ttl", `${credentialSeconds}s`];
    const { node, phone, tab, page, remoteSdp, talk } = await world(t, ...flags);
    tab.command("passive");
    if (role === "caller") phone.command("call tab");
    else tab.command("call phone");
    await talk();

    const expiry = Date.now() + (credentialSeconds + 2) * 1000; // the node and coturn count whole seconds
    await until(() => Date.now() > expiry);
    await talk();
    const first = await remoteSdp();
    await turn.restart();
    await tab.hears(0);
    // The callee answers the restart of the tab. The caller has to notice the loss and make the offer.
    if (role === "callee") await page.evaluate("restart()");
    const ufrag = (sdp: string) => /a=ice-ufrag:.*/.exec(sdp)![0];
    await until(async () => ufrag(await remoteSdp()) !== ufrag(first));
    await talk();
    assert.deepEqual(new Set((first + (await remoteSdp())).match(/ typ \w+/g)), new Set([" typ relay"]));

    phone.command("hangup");
    await until(async () => {
      const metrics = await (await fetch(`http://127.0.0.1:${node.admin}/metrics`)).text();
      const counts = ['reports_total{path="relayed"}', "round_trip_seconds_count", "loss_ratio_count"];
      return counts.every((count) => metrics.includes(`ringfleet_media_${count} 2\n`));
    }, "both sides have reported their statistics");
  });
