/**
 * The receivers of examples/receivers get the events of a real node. `make receivers-test` provides Python's
 * packages.
 */

import assert from "node:assert/strict";
import { createHmac, randomBytes } from "node:crypto";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import type { TestContext } from "node:test";
import express from "express";
import Fastify from "fastify";
import { freePort, TestNode } from "./node.js";
import { logout, phone, until } from "./phone.js";
import { appFolder, startProgram } from "./programs.js";

const folder = appFolder();
const secret = `whsec_${randomBytes(32).toString("base64")}`;
const secretFile = join(folder, "secret");
writeFileSync(secretFile, secret);

/** A signature fails for this text if the receiver parses the body and encodes it again. */
const content = 'é 📞 <b> \u2028 "quoted"';

/** Starts a node that posts to the port, makes calls that are canceled, and returns the ids of their `ended` events. */
async function makeCalls(t: TestContext, port: number, ...flags: string[]): Promise<string[]> {
  const webhook = ["--webhook-url", `http://127.0.0.1:${port}/events`, "--webhook-secret-file", secretFile];
  const node = await TestNode.start(...webhook, "--events-content", "--log-level", "error", ...flags);
  t.after(() => node.kill());
  const alice = phone(node, "alice");
  await alice.client.login();
  const calls = ["bob", "carol", "dave"].map((callee) => alice.client.invite(callee, { content }));
  await until(() => calls.every((call) => call.id));
  await Promise.all(calls.map((call) => call.cancel()));
  await logout(alice);
  return calls.map((call) => `${call.id}.ended`);
}

const startReceiver = (t: TestContext, file: string) =>
  startProgram(t, folder, `examples/receivers/${file}`, { WEBHOOK_SECRET: secret });

for (const file of ["express.mjs", "fastify.mjs", "receiver.py"]) {
  for (const flags of ["--webhook-batch 100", "--webhook-batch 1", "--webhook-content-type application/json"]) {
    test(`${file} gets every event with ${flags}`, async (t) => {
      const { port, lines } = await startReceiver(t, file);
      for (const id of await makeCalls(t, port, ...flags.split(" "))) {
        await until(() => lines().some((line) => line.startsWith(id)), `${file} prints ${id}`);
        const [, uuid = "", ...rest] = lines()
          .find((line) => line.startsWith(id))!
          .split(" ");
        assert.match(uuid, /^[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$/);
        assert.equal(JSON.parse(rest.join(" ")), content);
      }
    });
  }

  test(`${file} keeps the higher rank`, async (t) => {
    const { port, lines } = await startReceiver(t, file);
    const body = JSON.stringify(
      [2, 1, 2, 3].map((rank) => ({ id: "a", data: { call_uuid: "u", content: rank, rank } })),
    );
    const time = String(Math.floor(Date.now() / 1000));
    const key = Buffer.from(secret.slice("whsec_".length), "base64");
    const signature = createHmac("sha256", key).update(`a.${time}.${body}`).digest("base64");
    const headers = { "webhook-id": "a", "webhook-timestamp": time, "webhook-signature": `v1,${signature}` };
    await fetch(`http://127.0.0.1:${port}/events`, { method: "POST", headers, body });
    await until(() => lines().includes("a u 3"));
    const kept = lines().filter((line) => line.startsWith("a "));
    assert.deepEqual(kept, ["a u 2", "a u 3"]);
  });

  test(`${file} rejects requests without a valid signature`, async (t) => {
    const { port } = await startReceiver(t, file);
    const message = { "webhook-id": "a", "webhook-timestamp": String(Math.floor(Date.now() / 1000)) };
    for (const signature of ["", "nonsense", `v1,${randomBytes(32).toString("base64")}`]) {
      const headers = {
        "content-type": "application/cloudevents-batch+json",
        ...message,
        "webhook-signature": signature,
      };
      const response = await fetch(`http://127.0.0.1:${port}/events`, { method: "POST", headers, body: "[]" });
      assert.equal(response.status, 401, signature);
    }
  });
}

test("with application/json, the default parsers of Express and Fastify get every event", async (t) => {
  const got: string[] = [];
  const store = (body: unknown) => got.push(...((body ?? []) as { id: string }[]).map((event) => event.id));
  const ports = [await freePort(), await freePort()] as const;
  const server = express()
    .post("/events", express.json(), (request, response) => {
      store(request.body);
      response.sendStatus(204);
    })
    .listen(ports[0], "127.0.0.1");
  t.after(() => server.close());
  await once(server, "listening");
  const fastify = Fastify().post("/events", (request, reply) => {
    store(request.body);
    return reply.code(204).send();
  });
  t.after(() => fastify.close());
  await fastify.listen({ port: ports[1], host: "127.0.0.1" });

  for (const port of ports) {
    got.length = 0;
    const ids = await makeCalls(t, port, "--webhook-content-type", "application/json");
    await until(() => ids.every((id) => got.includes(id)));
  }
});
