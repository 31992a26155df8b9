/** Calls between two tabs of a real browser, through real nodes. */

import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import type { TestContext } from "node:test";
import type { Browser, Page } from "playwright-core";
import type { InviteOptions, Outcome } from "../src/index.js";
import { launchBrowser } from "./browsers.js";
import { Front } from "./front.js";
import { TestNode } from "./node.js";
import type { Phone, PhoneOptions } from "./page.js";
import { until } from "./phone.js";

let browser: Browser;
let front: Front;
let left: Page;
let right: Page;

const openTab = async () => {
  const tab = await browser.newPage();
  await tab.goto(front.url, { timeout: 120_000 });
  return tab;
};

before(async () => {
  browser = await launchBrowser();
  front = await Front.start();
  [left, right] = await Promise.all([openTab(), openTab()]);
});
after(async () => {
  await browser.close();
  front.close();
});

const methods = ["login", "logout", "invite", "is", "connection", "do", "endings"] as const;
type Method = (typeof methods)[number];

/** A client in a tab, controlled by the test; line is its name at the proxy. */
type Remote = { [M in Method]: (...args: Parameters<Phone[M]>) => Promise<Awaited<ReturnType<Phone[M]>>> } & {
  line: string;
};

/**
 * Starts a node whose time limits are long unless the flags set them. Returns functions that open clients for that
 * node.
 */
const startNode = async (t: TestContext, ...flags: string[]) => {
  const long = [
    "--grace",
    "20s",
    "--accept-window",
    "5m",
    "--no-response",
    "5m",
    "--expire",
    "10m",
    "--login-rate-per-user",
    "0",
  ];
  const node = await TestNode.start(...long, ...flags);
  t.after(() => node.kill());

  const phone = async (tab: Page, name: string, options: Partial<PhoneOptions> = {}): Promise<Remote> => {
    const line = `${node.port}.${name}`;
    const url = `${front.url}/v1/connect?${line}`;
    await tab.evaluate(([u, o]) => window.phones.set(u, new window.Phone(u, o)), [
      url,
      { user: name, ...options },
    ] as const);
    const remote = methods.map((method) => [
      method,
      (...args: unknown[]) =>
        tab.evaluate(([u, m, a]) => (window.phones.get(u)![m] as (...args: unknown[]) => unknown)(...a), [
          url,
          method,
          args,
        ] as const),
    ]);
    return { ...(Object.fromEntries(remote) as Remote), line };
  };
  /** A user in the left tab and one in the right, both logged in. */
  const pair = async (name: string, [one, other] = [left, right]): Promise<Pair> => {
    const [caller, callee] = await Promise.all([phone(one, `${name}-caller`), phone(other, `${name}-callee`)]);
    assert.deepEqual(await Promise.all([caller.login(), callee.login()]), ["", ""]);
    return { caller, callee, invite: (options?: InviteOptions) => caller.invite(`${name}-callee`, options) };
  };
  /** Like `pair`, but also sends an invitation and waits until the callee's client rings. */
  const ring = async (name: string, tabs?: [Page, Page]) => {
    const phones = await pair(name, tabs);
    await phones.invite();
    await ringing(phones);
    return phones;
  };
  return { node, phone, pair, ring };
};

interface Pair {
  readonly caller: Remote;
  readonly callee: Remote;
  invite(options?: InviteOptions): Promise<void>;
}

const ringing = ({ caller, callee }: Pair) => Promise.all([caller.is("ringing"), callee.is("ringing")]);
const endings = ({ caller, callee }: Pair) => Promise.all([caller.endings(), callee.endings()]);

/** A user's decision, and the outcome on both sides. */
const decisions = {
  accept: { outcome: "accepted", response: "yes" },
  refuse: { outcome: "refused", response: "no" },
  cancel: { outcome: "canceled", reason: "CALLER_CANCELED" },
} satisfies Record<string, Outcome>;
type Decision = keyof typeof decisions;

const decide = ({ caller, callee }: Pair, decision: Decision) =>
  decision === "cancel" ? caller.do("cancel") : callee.do(decision, decisions[decision].response);

/**
 * The frames of both sides after the login, in order. The list omits frames that a node may skip when an answer already
 * has the same information.
 */
const frames: Record<Decision, Record<"caller" | "callee", string[]>> = {
  accept: {
    caller: [
      "up send",
      "down answer send",
      "down local confirm",
      "up word confirmed",
      "down local ACCEPTED_BY_REMOTE",
      "up word localDone",
      "down local settled",
    ],
    callee: [
      "down remote INVITATION_RECEIVED",
      "up word seen",
      "up accept",
      "down answer accept",
      "down remote ACCEPTED",
      "up word remoteDone",
      "down remote settled",
    ],
  },
  refuse: {
    caller: ["up send", "down answer send", "down local REFUSED_BY_REMOTE", "up word localDone", "down local settled"],
    callee: [
      "down remote INVITATION_RECEIVED",
      "up word seen",
      "up refuse",
      "down answer refuse",
      "up word remoteDone",
      "down remote settled",
    ],
  },
  cancel: {
    caller: [
      "up send",
      "down answer send",
      "up cancel",
      "down answer cancel",
      "up word localDone",
      "down local settled",
    ],
    callee: [
      "down remote INVITATION_RECEIVED",
      "up word seen",
      "down remote CANCELED",
      "up word remoteDone",
      "down remote settled",
    ],
  },
};

const failed = (code: string, reason?: string) => ({ outcome: "failed", code, reason });

/** An outcome without its message and without its retry delay. */
const brief = (outcomes: Outcome[]) => outcomes.map((o) => (o.outcome === "failed" ? failed(o.code, o.reason) : o));

describe("in a browser", { concurrency: 4, timeout: 600_000 }, () => {
  test("the connection is cut at each frame of a call", async (t) => {
    const { pair } = await startNode(t);
    const cases = (Object.keys(frames) as Decision[]).flatMap((decision) =>
      (["caller", "callee"] as const).flatMap((side) =>
        frames[decision][side].map((frame) => ({ decision, side, frame })),
      ),
    );
    const results = await Promise.all(
      cases.map(async ({ decision, side, frame }, i) => {
        const phones = await pair(`cut${i}`);
        const { line, connection } = phones[side];
        front.lose(line, frame);
        await phones.invite();
        await ringing(phones);
        await decide(phones, decision);
        await endings(phones);
        await until(() => front.lost(line), `${decision}: the ${side} has a frame "${frame}"`);
        await connection("connected");
        return { decision, side, frame, endings: await endings(phones) };
      }),
    );
    assert.deepEqual(
      results,
      cases.map((c) => ({ ...c, endings: [[decisions[c.decision]], [decisions[c.decision]]] })),
    );
  });

  test("all endings while both are there", async (t) => {
    const { phone, pair, ring } = await startNode(t);
    const logout = async () => {
      const phones = await ring("logout");
      await phones.caller.logout();
      return endings(phones);
    };
    const expire = async () => {
      const phones = await pair("expire");
      await phones.invite({ expireMs: 1000 });
      return endings(phones);
    };
    const unanswered = async (callee: string) => {
      const caller = await phone(left, `calls-${callee}`);
      await caller.login();
      await caller.invite(callee, { noResponseMs: 1000 });
      return caller.endings();
    };
    const notLoggedIn = async () => {
      const caller = await phone(left, "early");
      await caller.invite("bob");
      return caller.endings();
    };
    await (await phone(right, "deaf", { deaf: true })).login();
    const [loggedOut, expired, ...others] = await Promise.all([
      logout(),
      expire(),
      unanswered("nobody"),
      unanswered("deaf"),
      notLoggedIn(),
    ]);
    const canceled = { outcome: "canceled", reason: "CALLER_LOGGED_OUT" };
    assert.deepEqual(loggedOut, [[canceled], [canceled]]);
    assert.deepEqual(expired.map(brief), [[failed("EXPIRE", "EXPIRED")], [failed("EXPIRE", "EXPIRED")]]);
    assert.deepEqual(others.map(brief), [
      [failed("REMOTE_OFFLINE", "CALLEE_OFFLINE")],
      [failed("REMOTE_NO_RESPONSE", "NO_RESPONSE")],
      [failed("NOT_LOGGED_IN")],
    ]);
  });

  test("all endings while one side is away", async (t) => {
    const [grace, accept, linger] = await Promise.all([
      startNode(t, "--grace", "2s"),
      startNode(t, "--accept-window", "2s", "--ping-interval", "1s"),
      startNode(t, "--linger", "2s"),
    ]);
    const callerGone = async () => {
      const phones = await grace.ring("gone");
      front.block(phones.caller.line);
      await phones.callee.endings();
      front.unblock(phones.caller.line);
      return endings(phones);
    };
    const calleeLost = async () => {
      const phones = await grace.ring("lost");
      front.lose(phones.callee.line, "down remote ACCEPTED", true);
      await phones.callee.do("accept");
      await phones.caller.endings();
      front.unblock(phones.callee.line);
      return endings(phones);
    };
    const callerOffline = async () => {
      const phones = await accept.ring("offline");
      front.block(phones.caller.line);
      await phones.callee.do("accept");
      await phones.callee.endings();
      front.unblock(phones.caller.line);
      return endings(phones);
    };
    const notConfirmed = async () => {
      const phones = await accept.ring("silent");
      front.silence(phones.caller.line);
      await phones.callee.do("accept");
      await phones.callee.endings();
      front.unblock(phones.caller.line);
      return endings(phones); // the caller finds out that its connection is dead, and makes another
    };
    const forgotten = async () => {
      const phones = await linger.ring("forgotten");
      front.block(phones.callee.line);
      await phones.caller.do("cancel");
      return endings(phones);
    };
    const results = await Promise.all([callerGone(), calleeLost(), callerOffline(), notConfirmed(), forgotten()]);
    const gone = { outcome: "canceled", reason: "CALLER_GONE" };
    assert.deepEqual(
      results.map((sides) => sides.map(brief)),
      [
        [[gone], [gone]],
        [[failed("EXPIRE", "CALLEE_LOST")], [failed("EXPIRE", "CALLEE_LOST")]],
        [[failed("EXPIRE", "CALLER_OFFLINE")], [failed("LOCAL_OFFLINE", "CALLER_OFFLINE")]],
        [[failed("EXPIRE", "ACCEPT_NOT_CONFIRMED")], [failed("ACCEPT_FAILURE", "ACCEPT_NOT_CONFIRMED")]],
        [[decisions.cancel], [failed("EXPIRE", "OUTCOME_FORGOTTEN")]],
      ],
    );
  });

  test("the node is killed while it rings, and starts again", async (t) => {
    const { node, ring } = await startNode(t);
    const cases = await Promise.all(
      (Object.keys(decisions) as Decision[]).flatMap((decision) =>
        ["while-down", "afterwards"].map(async (when) => ({
          decision,
          when,
          phones: await ring(`${decision}-${when}`),
        })),
      ),
    );
    const decideThose = (time: string) =>
      Promise.all(cases.filter(({ when }) => when === time).map(({ decision, phones }) => decide(phones, decision)));
    await node.kill();
    await Promise.all(
      cases.flatMap(({ phones }) => [
        phones.caller.connection("reconnecting"),
        phones.callee.connection("reconnecting"),
      ]),
    );
    await decideThose("while-down");
    await node.restart();
    await decideThose("afterwards");
    assert.deepEqual(
      await Promise.all(cases.map(({ phones }) => endings(phones))),
      cases.map(({ decision }) => [[decisions[decision]], [decisions[decision]]]),
    );
  });

  test("one user in two tabs: the newer login wins", async (t) => {
    const { phone, ring } = await startNode(t, "--device-policy", "single");
    const phones = await ring("single");
    const newer = await phone(left, "newer", { user: "single-callee" });
    assert.equal(await newer.login(), "");
    assert.equal(await phones.callee.connection("disconnected"), "REMOTE_LOGIN");
    await newer.is("ringing");
    await newer.do("accept", "yes");
    assert.deepEqual(await Promise.all([newer.endings(), phones.caller.endings()]), [
      [decisions.accept],
      [decisions.accept],
    ]);
    assert.deepEqual(
      (await phones.callee.endings()).map((o) => o.outcome),
      ["failed"],
    );
  });

  test("one user in two tabs: both ring", async (t) => {
    const { phone, ring } = await startNode(t);
    for (const [decision, reason] of [
      ["accept", "ANSWERED_ELSEWHERE"],
      ["refuse", "REJECTED_ELSEWHERE"],
    ] as const) {
      const second = await phone(left, `${decision}-second`, { user: `${decision}-callee` });
      assert.equal(await second.login(), "");
      const phones = await ring(decision);
      await second.is("ringing");
      await decide(phones, decision);
      assert.deepEqual(await endings(phones), [[decisions[decision]], [decisions[decision]]]);
      assert.deepEqual(await second.endings(), [{ outcome: "canceled", reason }]);
    }
  });

  test("a page is reloaded during a call", async (t) => {
    const { phone, ring } = await startNode(t);
    const tabs: [Page, Page] = [await openTab(), await openTab()];
    const { caller } = await ring("first", tabs);
    await tabs[1].reload();
    const reloaded = await phone(tabs[1], "reloaded", { user: "first-callee" });
    await reloaded.login();
    await reloaded.is("ringing");
    await reloaded.do("accept", "yes");
    assert.deepEqual(await Promise.all([caller.endings(), reloaded.endings()]), [
      [decisions.accept],
      [decisions.accept],
    ]);

    const { callee } = await ring("second", tabs);
    await tabs[0].reload();
    assert.deepEqual(await callee.endings(), [{ outcome: "canceled", reason: "CALLER_LOGGED_OUT" }]);
  });

  test("a page is reloaded after its user has accepted, before the caller knows", async (t) => {
    const { phone, ring } = await startNode(t);
    const tabs: [Page, Page] = [left, await openTab()];
    const { caller, callee } = await ring("third", tabs);
    front.lose(caller.line, "down local confirm", true);
    await callee.do("accept", "yes");
    await until(() => front.lost(caller.line), "the caller is asked to confirm");
    await tabs[1].reload();
    await (await phone(tabs[1], "reloaded", { user: "third-callee" })).login();
    front.unblock(caller.line);
    assert.deepEqual(brief(await caller.endings()), [failed("EXPIRE", "ACCEPT_NOT_CONFIRMED")]); // no call on either side
  });

  test("a page of another origin learns why it is refused", async (t) => {
    const { phone } = await startNode(t);
    const tab = await browser.newPage();
    t.after(() => tab.close());
    await tab.goto(front.url.replace("127.0.0.1", "stranger.test"), { timeout: 120_000 }); // the node allows loopback origins
    const stranger = await phone(tab, "stranger");
    assert.equal(await stranger.login(), "ORIGIN_REFUSED");
    assert.equal(await stranger.connection("disconnected"), "ORIGIN_REFUSED");
  });
});
