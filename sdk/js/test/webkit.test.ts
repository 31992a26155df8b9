/** The client and the element in Debian's WebKitGTK, which is the nearest thing to Safari on Linux. It has no WebRTC. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import type { TestContext } from "node:test";
import { freePort, TestNode } from "./node.js";
import { until } from "./phone.js";
import { serve } from "./servers.js";
import { talker } from "./talker.js";

const bundle = (name: string) => readFileSync(new URL(`../../dist/${name}.js`, import.meta.url), "utf8");

const pageFor = (url: string) => `<!doctype html><meta charset="utf-8"><ringfleet-call></ringfleet-call>
  <script>${bundle("ringfleet")}</script><script>${bundle("ui")}</script>
  <script>
    var errors = [];
    onerror = (message) => errors.push(message);
    onunhandledrejection = ({ reason }) => errors.push(String(reason));
    var element = document.querySelector("ringfleet-call");
    var client = new ringfleet.Client("${url}", { user: "bob" });
    if (!location.search) element.client = client;
    else client.on("call", (call) => call.accept());
    client.login();
  </script>`;

/** Starts the browser, and returns a function that sends it a command of WebDriver. */
async function startWebKit(t: TestContext) {
  const port = await freePort();
  let base = `http://127.0.0.1:${port}/session`;
  const command = async (path: string, body: object = {}) => {
    const response = await fetch(base + path, { method: "POST", body: JSON.stringify(body) });
    const { value } = (await response.json()) as { value: unknown };
    assert.ok(response.ok, JSON.stringify(value));
    return value;
  };
  t.after(() => fetch(base, { method: "DELETE" }));
  await serve(t, port, "WebKitWebDriver", [`--port=${port}`]);
  base += `/${((await command("", { capabilities: {} })) as { sessionId: string }).sessionId}`;
  return command;
}

test("the element rings and declines, and the client keeps a call through a reload", async (t) => {
  const node = await TestNode.start();
  t.after(() => node.kill());
  const site = createServer((_, response) => response.setHeader("Content-Type", "text/html").end(pageFor(node.url)));
  await once(site.unref().listen(0, "127.0.0.1"), "listening");
  const url = `http://127.0.0.1:${(site.address() as AddressInfo).port}/`;
  const command = await startWebKit(t);
  const evaluate = (code: string) => command("/execute/sync", { script: `return ${code}`, args: [] });
  const holds = (code: string) => until(async () => !!(await evaluate(code)), code);
  const alice = await talker(node, "alice", { name: "Alice", groups: true });

  await command("/url", { url });
  const declined = alice.client.call("bob");
  await holds(`element.getAttribute("state") === "incoming" && element.shadowRoot.textContent.includes("Alice")`);
  const [button] = Object.values(
    (await evaluate(`element.shadowRoot.querySelector("[part~=decline]")`)) as object,
  ) as string[];
  await command(`/element/${button!}/click`);
  assert.equal((await declined.answered).outcome, "refused");
  assert.deepEqual(await evaluate("errors"), []);

  await command("/url", { url: `${url}?client` });
  const call = alice.client.call("bob");
  await holds("client.calls[0]?.joinable");
  await evaluate("client.calls[0].mute(true)");
  await command("/refresh");
  await holds("client.calls[0]?.muted");
  await evaluate(`void client.calls[0].hangUp("bye")`);
  assert.equal((await call.ended).text, "bye");
  assert.deepEqual(await evaluate("errors"), []);
});
