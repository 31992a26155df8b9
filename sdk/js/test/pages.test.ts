/** The pages that a node serves, in a real browser: the phones of development mode, and the operators' page. */

import assert from "node:assert/strict";
import { mkdtempSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import type { TestContext } from "node:test";
import type { Browser, Locator, Page } from "playwright-core";
import { isSeated } from "../src/calls/members.js";
import type { RingfleetCallElement } from "../src/ui.js";
import { inFirefox, launchBrowser } from "./browsers.js";
import { freePort, TestNode } from "./node.js";
import { until } from "./phone.js";
import { connect, talker } from "./talker.js";

const timeout = 90_000;
const markup = "<img src=x onerror=alert(1)>";
/** A user id of the maximal length. */
const strange = markup.padEnd(255, "x");

/** Time limits that are long enough for a slow test. */
const patient = ["--grace", "5m", "--accept-window", "5m"];

let browser: Browser;
before(async () => {
  browser = await launchBrowser();
});
after(() => browser.close());

interface Options {
  width?: number;
  /**
   * How long a call rings on the phones' page, in ms. The default is the longest that a node allows, for slow tests.
   */
  ringTime?: number;
}

/** Opens a page in a browser of its own. Whatever goes wrong in it is added to `problems`. */
const open = async (
  url: string,
  problems: string[],
  { width = 1280, ringTime = 600_000 }: Options = {},
): Promise<Page> => {
  const context = await browser.newContext({ viewport: { width, height: 800 }, reducedMotion: "reduce" });
  context.setDefaultTimeout(timeout);
  const page = await context.newPage();
  page.on("pageerror", (error) => problems.push(String(error)));
  page.on("dialog", (dialog) => {
    problems.push(`dialog: ${dialog.message()}`);
    void dialog.dismiss();
  });
  await page.route("**/page/phones.js", async (route) => {
    const response = await route.fetch();
    const script = (await response.text())
      .replace(/ringTime = \d+/, `ringTime = ${ringTime}`)
      .replace(/endTime = \d+/, "endTime = 600000");
    await route.fulfill({ response, body: script });
  });
  // Use a few frames per second and no tone, to leave processor time for the test.
  await page.route("**/page/media.js", async (route) => {
    const response = await route.fetch();
    const script = (await response.text())
      .replace(/frameTime = \d+/, "frameTime = 400")
      .replace("tone.start()", "audio.suspend()");
    await route.fulfill({ response, body: script });
  });
  await page.goto(url);
  return page;
};

const phone = (page: Page, user: string) =>
  page.locator(".phone").filter({ has: page.locator(".user", { hasText: user }) });
const click = (where: Locator, name: string) => where.getByRole("button", { name }).click();
/** Waits until a text is there. */
const shows = (where: Locator, text: string) => where.getByText(text, { exact: true }).first().waitFor();
/** Waits until a phone has decoded a frame of the other side's video. */
const plays = (side: Locator) =>
  until(() =>
    side
      .locator("[part=remote-video]")
      .evaluate((v: HTMLVideoElement) => v.videoWidth > 0 && v.readyState >= v.HAVE_CURRENT_DATA),
  );
/** Hangs up on one side, and waits until both sides show that. */
const hangUp = async (side: Locator, other: Locator) => {
  await click(side, "Hang up");
  await shows(side, "You hung up");
  const name = (await other.locator("[part=name]").textContent())!;
  await other
    .locator("[part=status]", { hasText: name.slice(0, 20) })
    .filter({ hasText: "hung up" })
    .waitFor();
  for (const one of [side, other]) await click(one, "Close");
};
/** Whether the page's content fits its width. */
const fits = (page: Page) => page.evaluate(() => document.documentElement.scrollWidth <= window.innerWidth);

/** The figure of the operators' page that has this text. */
const total = (page: Page, text: string) => page.locator("#totals li", { hasText: text });
/** The row of a node on the operators' page. */
const rowOf = (page: Page, node: string) => page.locator("#nodes tr", { hasText: node });

/** The status of an idle node of an older version, which lacks the newer fields. */
const olderStatus = { ready: true, devices: 0, invitations: {}, calls: { callers: 0, callees: 0 }, recent: {} };

/** Opens the operators' page of a node, and replaces the status of the cluster with that of one node "a". */
async function openWithStatus(t: TestContext, status: object, time?: string): Promise<Page> {
  const node = await TestNode.start();
  t.after(() => node.kill());
  const problems: string[] = [];
  const page = await open(`http://127.0.0.1:${node.admin}/`, problems);
  t.after(() => page.context().close());
  t.after(() => assert.deepEqual(problems, []));
  const nodes = [{ node: "a", status: { node: "a", ...olderStatus, ...status } }];
  await page.route("**/status/nodes", (route) => route.fulfill({ json: { node: "a", time, nodes } }));
  await page.reload();
  await page.locator("#cluster-state").waitFor();
  return page;
}

// In Firefox a key press fails while another test has windows open.
describe("pages", { concurrency: inFirefox ? 1 : 2, timeout: 600_000 }, () => {
  test("phones call each other", async (t) => {
    const node = await TestNode.start(...patient);
    t.after(() => node.kill());
    for (const width of [1280, 360]) {
      const problems: string[] = [];
      const page = await open(`http://127.0.0.1:${node.port}/`, problems, { width });
      const [alice, bob, log] = [phone(page, "alice"), phone(page, "bob"), page.locator("#log")];
      await alice.getByRole("textbox").fill(markup);
      await click(alice, "Call bob");
      await shows(bob, `“${markup}”`);
      await click(bob, "Accept");
      for (const side of [alice, bob]) await plays(side); // this browser has no camera, so the pictures are generated
      assert.ok(await fits(page), `a call is wider than ${width}`);
      await alice.getByRole("button", { name: "Transfer" }).waitFor();
      const tools = alice.locator(".tools .face").filter({ visible: true });
      const widths = await tools.evaluateAll((all) => all.map(({ clientWidth }) => clientWidth));
      assert.equal(new Set(widths).size, 1, `the buttons beside the picture have the widths ${widths.join()}`);
      await hangUp(alice, bob);

      await click(bob, "Call alice");
      await click(alice, "Decline");
      for (const side of [alice, bob]) {
        await shows(side, "Declined");
        await click(side, "Close");
      }

      await click(alice, "Call bob");
      await shows(bob, "alice: Incoming video call");
      const network = alice.getByRole("switch", { name: "Network" });
      await network.uncheck();
      await shows(alice, "reconnecting");
      await click(bob, "Accept");
      await shows(bob, "Connecting…");
      await network.check();
      await plays(bob);
      await network.uncheck();
      await shows(bob, "alice is reconnecting…");
      await network.check();
      await hangUp(bob, alice);

      await alice.getByRole("button", { name: "Call bob" }).press("Enter");
      await shows(bob, "alice: Incoming video call");
      await alice.locator("[part=panel]:focus").waitFor();
      await alice.getByRole("button", { name: "Hang up" }).press("Enter");
      await shows(alice, "Canceled");
      await shows(bob, "Missed call");

      for (const text of ["alice: accepted", "bob: refused", "alice: canceled", "accepted: do you confirm?"])
        await shows(log, text);
      for (const text of ["WebRTC offer", "WebRTC answer", "hang up"]) await shows(log, text);
      await log.locator("summary", { hasText: "send to bob" }).first().click();
      assert.ok((await log.locator("pre:visible").textContent())?.includes(markup));
      assert.ok(await fits(page), `the page is wider than ${width}`);
      assert.deepEqual(problems, []);
      await page.context().close();
    }
  });

  test("a phone calls both others, one is not to be disturbed, and two calls cross", async (t) => {
    const node = await TestNode.start(...patient);
    t.after(() => node.kill());
    const problems: string[] = [];
    const page = await open(`http://127.0.0.1:${node.port}/`, problems, { width: 360 });
    const [alice, bob, carol] = [phone(page, "alice"), phone(page, "bob"), phone(page, "carol")];
    for (const side of [alice, bob, carol]) await shows(side, "connected");
    await alice.getByRole("textbox").fill("a leak");
    await click(alice, "Call both");
    for (const side of [bob, carol]) await shows(side, "“a leak”");
    for (const text of ["bob: Ringing…", "carol: Ringing…"]) await shows(alice, text);
    await click(carol, "Accept");
    await shows(bob, "Answered elsewhere");
    await click(bob, "Close");
    await click(bob, "Call carol");
    await shows(bob, "Busy");
    await click(bob, "Close");
    await hangUp(carol, alice);

    await bob.getByRole("switch", { name: "Do not disturb" }).check();
    await click(alice, "Call both");
    await shows(alice, "bob: Busy");
    await shows(bob, "called meanwhile: alice");
    await click(carol, "Decline");
    for (const text of ["No answer", "bob: Busy", "carol: Declined"]) await shows(alice, text);
    for (const side of [alice, carol]) await click(side, "Close");
    await bob.getByRole("switch", { name: "Do not disturb" }).uncheck();

    await click(page.locator("#wire"), "alice and bob call each other");
    for (const side of [alice, bob]) await plays(side);
    await hangUp(alice, bob);
    await shows(page.locator("#log"), "bob: the crossing calls were merged");
    assert.ok(await fits(page), "the page is wider than the screen");
    assert.deepEqual(problems, []);
  });

  test("a call runs out", async (t) => {
    const node = await TestNode.start();
    t.after(() => node.kill());
    const problems: string[] = [];
    const endOfCall = async (ringTime: number) => {
      const page = await open(`http://127.0.0.1:${node.port}/`, problems, { ringTime });
      await shows(phone(page, "bob"), "connected");
      await click(phone(page, "alice"), "Call bob");
      const end = await phone(page, "alice")
        .getByText(/^(No answer|Not reachable)$/)
        .first()
        .textContent();
      await page.context().close();
      return end;
    };
    // On a slow machine a short call runs out before it rings, and bob then counts as not reachable.
    let end = await endOfCall(1000);
    for (const ringTime of [5000, 25_000]) if (end === "Not reachable") end = await endOfCall(ringTime);
    assert.equal(end, "No answer");
    assert.deepEqual(problems, []);
  });

  test("another browser joins by the link, whatever its user is called", async (t) => {
    const node = await TestNode.start(...patient);
    t.after(() => node.kill());
    const problems: string[] = [];
    const page = await open(`http://127.0.0.1:${node.port}/?key=a%2Bb`, problems);
    await shows(phone(page, "alice"), "connected");
    const link = (await page.locator("#link").getAttribute("href"))!;
    assert.equal(new URL(link).search, "?key=a%2Bb");
    for (const [user, url] of [
      ["dave", `${link}&name=${encodeURIComponent(`Zoë ${markup}`)}`],
      [strange, link.replace("dave", encodeURIComponent(strange))],
    ] as const) {
      const other = await open(url, problems, { width: 390 });
      await click(phone(other, user), "Call alice");
      await shows(phone(page, "alice"), user === "dave" ? `Zoë ${markup}` : user);
      await click(phone(page, "alice"), "Accept");
      await plays(phone(other, user));
      await hangUp(phone(other, user), phone(page, "alice"));
      for (const p of [page, other]) {
        assert.ok(await fits(p), "the page is wider than the screen");
        assert.equal(await p.locator("img:not([src='page/icon.svg'])").count(), 0);
      }
    }
    const nobody = await open(`http://127.0.0.1:${node.port}/#${"x".repeat(256)}`, problems);
    await nobody.getByText("No phone: ").waitFor();
    assert.deepEqual(problems, []);
  });

  test("echo answers without media, and with media while a page has its phone", async (t) => {
    const api = `127.0.0.1:${await freePort()}`;
    const node = await TestNode.start(...patient, "--echo", "--api-address", api);
    t.after(() => node.kill());
    const problems: string[] = [];
    const alice = phone(await open(`http://127.0.0.1:${node.port}/#alice`, problems), "alice");
    const screen = alice.locator("ringfleet-call");
    /** Sends a text in alice's call, and waits until it comes back. */
    const echoes = () =>
      screen.evaluate(
        ({ call }: RingfleetCallElement) =>
          new Promise<void>((resolve) => {
            call!.on("message", (text) => text === "hello" && resolve());
            void call!.send("hello");
          }),
      );
    const isBuiltInOnline = async () => {
      const query = new URLSearchParams({ encoding: "json", message: '{"user":"echo"}' });
      const response = await fetch(`http://${api}/ringfleet.api.v1.UserService/GetUser?${query.toString()}`);
      const { user } = (await response.json()) as { user: { devices?: { device: string; connected?: true }[] } };
      return !!user.devices?.some(({ device, connected }) => device === "built-in" && connected);
    };

    await click(alice, "Call echo");
    await until(() => screen.evaluate(({ call }: RingfleetCallElement) => call?.members[0]?.microphone === "missing"));
    await echoes();
    assert.match((await screen.getAttribute("state"))!, /^(connecting|no-media)$/);

    const tab = await open(`http://127.0.0.1:${node.port}/#echo`, problems);
    await shows(alice, "echo hung up");
    await until(async () => !(await isBuiltInOnline()));
    await click(alice, "Close");
    await click(alice, "Call echo");
    for (const side of [alice, phone(tab, "echo")]) await plays(side);
    await echoes();
    await hangUp(alice, phone(tab, "echo"));
    await tab.context().close();
    await until(isBuiltInOnline);
    assert.deepEqual(problems, []);
    await alice.page().context().close();
  });

  test("the phones say what is true now, and a click acts on what the user has seen", async (t) => {
    const node = await TestNode.start(...patient, "--device-policy", "single");
    t.after(() => node.kill());
    const problems: string[] = [];
    const page = await open(`http://127.0.0.1:${node.port}/`, problems);
    const [alice, bob, carol] = [phone(page, "alice"), phone(page, "bob"), phone(page, "carol")];
    const presence = (name: string) => alice.locator(`[data-contact=${name}]`);

    // The contacts follow while the user types, and a space in the address is no part of a name.
    await alice.getByRole("textbox").fill("lunch?");
    const dave = await open(`http://127.0.0.1:${node.port}/#dave%20`, problems);
    await shows(presence("dave"), "online");
    await dave.context().close();
    const network = alice.getByRole("switch", { name: "Network" });
    await network.uncheck();
    await shows(presence("bob"), "…");
    await network.check();
    await shows(presence("bob"), "online");

    await click(alice, "Call bob");
    await click(bob, "Accept");
    assert.ok(await page.locator("#cross").isDisabled(), "a second call would put this call on hold");
    await click(alice, "Hang up");
    await shows(alice, "You hung up");
    // The second click of a double click lands on the contact that has appeared below the button.
    const calls = alice.evaluate(
      (root) =>
        new Promise<number>((resolve) => {
          const screen = root.querySelector("ringfleet-call")!;
          screen.addEventListener("statechange", () => {
            root.querySelector("[data-contact=carol]")!.dispatchEvent(new MouseEvent("click", { detail: 1 }));
            resolve(screen.client!.calls.length);
          });
          root.classList.add("watched");
        }),
    );
    await page.locator(".watched").waitFor();
    await click(alice, "Close");
    assert.equal(await calls, 0);

    const quiet = carol.getByRole("switch", { name: "Do not disturb" });
    await quiet.check();
    const other = await open(`http://127.0.0.1:${node.port}/#carol`, problems);
    await shows(carol, "carol is on another page now.");
    assert.equal(await quiet.isChecked(), false, "do-not-disturb has ended with the session");

    const nobody = await open(`http://127.0.0.1:${node.port}/#böb`, problems);
    await nobody.getByText("No phone: ").waitFor();
    assert.deepEqual(problems, []);
    for (const each of [page, other, nobody]) await each.context().close();
  });

  test("operators see a store that fails", async (t) => {
    const node = await TestNode.start("--store", `postgres://user:sesame@127.0.0.1:${await freePort()}/db`);
    t.after(() => node.kill());
    const problems: string[] = [];
    const page = await open(`http://127.0.0.1:${node.admin}/`, problems, { width: 360 });
    await page.locator("#warnings").getByText("The store fails").waitFor();
    await shows(page.locator("#state"), "the node is ready, with warnings");
    assert.doesNotMatch(await page.content(), /sesame/);
    assert.ok(await fits(page), "the page is wider than 360");
    assert.deepEqual(problems, []);
  });

  test("operators see the nodes, with a token where one is needed", async (t) => {
    const folder = mkdtempSync(join(tmpdir(), "ringfleet-pages-"));
    const [right, other] = ["s".repeat(32), "m".repeat(32)];
    const tokens = `grafana metrics ${other}\noperator status,users ${right}\n`;
    writeFileSync(join(folder, "tokens"), tokens, { mode: 0o600 });
    const [gossip, others] = [`127.0.0.1:${await freePort()}`, `127.0.0.1:${await freePort()}`];
    const node = await TestNode.start(
      "--name",
      "a",
      "--gossip-address",
      gossip,
      "--admin-tokens-file",
      join(folder, "tokens"),
    );
    t.after(() => node.kill());
    const second = await TestNode.start("--name", "b", "--gossip-address", others, "--join", gossip);
    t.after(() => second.kill());
    const problems: string[] = [];

    const calls = await open(`http://127.0.0.1:${node.port}/#${encodeURIComponent(markup)}`, problems, {
      ringTime: 1000,
    });
    await click(phone(calls, markup), "Call carol");
    await phone(calls, markup)
      .getByText(/^(No answer|Not reachable)$/)
      .waitFor();

    for (const width of [1280, 360]) {
      const page = await open(`http://127.0.0.1:${node.admin}/`, problems, { width });
      const login = async (token: string) => {
        await page.getByLabel("Token").fill(token);
        await click(page.locator("#login"), "Show the cluster");
      };
      for (const wrong of ["no token", "x".repeat(32), other]) {
        await login(wrong);
        await page.locator("#refused:not(:empty)").waitFor();
        assert.equal(await page.locator("#cluster-state").isVisible(), false);
      }
      await login(right);
      await shows(page.locator("#state"), "2 of 2 nodes are ready");
      assert.equal(await page.locator("#failures").isVisible(), false, "an unanswered call is listed as a failure");
      await page.getByLabel("User or invitation").fill("carol");
      await click(page.locator("#why"), "Explain");
      await page.locator("#explanation summary", { hasText: "It did not ring" }).getByText(`from ${markup}`).waitFor();
      assert.equal(
        await page.locator("#totals li", { hasText: "devices online" }).locator("strong").textContent(),
        "1",
      );
      assert.ok(await fits(page), `the page is wider than ${width}`);
      assert.equal(await page.locator("img:not([src='page/icon.svg'])").count(), 0);
      const kept = await page.evaluate(() => [
        location.href,
        document.cookie,
        localStorage.length + sessionStorage.length,
      ]);
      assert.deepEqual(kept, [`http://127.0.0.1:${node.admin}/`, "", 0]);
      if (width === 360) {
        await second.kill();
        await shows(page.locator("#state"), "1 of 2 nodes are ready");
        await page.locator("#nodes").getByText("lost at").waitFor();
      }
      await page.reload();
      await page.getByLabel("Token").waitFor(); // the page does not store it
    }
    assert.deepEqual(problems, []);
  });

  test("operators see a call of three as one call, and the end of a drain", async (t) => {
    const api = `127.0.0.1:${await freePort()}`;
    const nodes = await TestNode.clusterOf([["--api-address", api, ...patient], patient]);
    for (const node of nodes) t.after(() => node.kill());
    const login = async (user: string, node: number) => {
      const person = await talker(nodes[node]!, user, { groups: true });
      t.after(() => void person.client.logout());
      return person;
    };
    const [alice, bob, carol] = [await login("alice", 0), await login("bob", 1), await login("carol", 1)];
    const [call, ofBob] = await connect(alice, bob);
    await until(() => call.canAdd);
    void call.add("carol");
    const ofCarol = await carol.next();
    await ofCarol.accept();
    await until(() => [ofBob, ofCarol].every(({ members }) => members.filter(isSeated).length === 2));

    const problems: string[] = [];
    const page = await open(`http://127.0.0.1:${nodes[0]!.admin}/`, problems);
    t.after(() => page.context().close());
    await shows(total(page, "calls in progress"), "1");
    await shows(total(page, "invitations finished"), "2");
    for (const node of ["node-0", "node-1"]) await shows(rowOf(page, node).locator("[data-label=Calls]"), "1");

    const drain = await fetch(`http://${api}/ringfleet.api.v1.ClusterService/DrainNode`, {
      method: "POST",
      headers: { "Content-Type": "application/json" },
      body: JSON.stringify({ node: "node-1" }),
    });
    assert.equal(drain.status, 200);
    await rowOf(page, "node-1")
      .getByText(/^drained;/)
      .waitFor();
    assert.deepEqual(problems, []);
  });

  test("operators see a lost node after a reload, and that figures are incomplete or old", async (t) => {
    const nodes = await TestNode.cluster(3);
    for (const node of nodes) t.after(() => node.kill());
    const problems: string[] = [];
    await nodes[2]!.kill();
    const page = await open(`http://127.0.0.1:${nodes[0]!.admin}/`, problems);
    t.after(() => page.context().close());
    await rowOf(page, "node-2")
      .getByText(/gone since|lost at/)
      .waitFor();
    await page.reload();
    await rowOf(page, "node-2").getByText("lost at").waitFor();
    await shows(page.locator("#state"), "2 of 3 nodes are ready");
    for (const text of ["invitations finished", "of them accepted"]) await shows(total(page, text), "incomplete");

    await nodes[0]!.kill();
    await page.locator("#stale").getByText("These figures are from").waitFor();
    assert.ok(Number(await page.locator("main").evaluate((main) => getComputedStyle(main).opacity)) < 1);
    assert.deepEqual(problems, []);
  });

  test("operators get no advice to restart an older node that still has devices", async (t) => {
    const reason = "ringfleet: the node was drained; restart it to serve again";
    const calls = { callers: 1, callees: 2 };
    const page = await openWithStatus(t, { ready: false, reason, devices: 3, calls });
    assert.equal(await page.locator("#nodes [data-label=State]").textContent(), "draining, 3 devices left");
    assert.equal(await total(page, "calls in progress").locator("strong").textContent(), "1");
  });

  test("operators' figures follow the nodes' clock, and 100 % means all", async (t) => {
    const time = "2020-01-01T12:00:00Z";
    const periods = [{ start: time, outcomes: { accepted: 999, refused: 1 } }];
    const faults = [{ time, invitation: "1", reason: "CALLEE_LOST", seconds: 1 }];
    const page = await openWithStatus(t, { recent: { periods, faults } }, time);
    assert.equal(await total(page, "of them accepted").locator("strong").textContent(), "99 %");

    await page.locator("#failures button").focus();
    for (let i = 0; i < 2; i++) await page.waitForResponse("**/status/nodes");
    assert.equal(await page.locator("#failures button:focus").count(), 1, "a refresh has replaced the button");
  });

  test("operators may paste spaces into Why, and never see the answer to an earlier question", async (t) => {
    const page = await openWithStatus(t, {});
    const ask = async (text: string) => {
      await page.getByLabel("User or invitation").fill(text);
      await click(page.locator("#why"), "Explain");
    };
    const explanation = page.locator("#explanation");
    await ask("bob ");
    assert.match((await explanation.locator("h3").first().textContent())!, /^bob at \d/);
    await ask(" ");
    await explanation.getByText("enter a user").waitFor();
    await page.route("**/explain?*", () => undefined);
    await ask("carol");
    assert.equal(await explanation.textContent(), "Asking the nodes…");
  });

  test("neither page is there with --pages=false", async (t) => {
    const node = await TestNode.start("--pages=false");
    t.after(() => node.kill());
    for (const port of [node.port, node.admin]) assert.equal((await fetch(`http://127.0.0.1:${port}/`)).status, 404);
  });
});
