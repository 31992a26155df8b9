// Needs the packages express and ringfleet.
import { readFileSync } from "node:fs";
import express from "express";
import { createApi, signToken, verifyMayInvite, verifyWebhook } from "ringfleet/server";

const privateKey = readFileSync("key.pem", "utf8");
const webhookSecret = readFileSync("webhook-secret", "utf8");
const api = createApi(process.env.RINGFLEET_API ?? "http://127.0.0.1:9190", {
  token: readFileSync("api-token", "utf8"),
});
const app = express();

// REPLACE THIS with your app's login. Here everybody is who they claim to be.
const userOf = (request: express.Request) => request.get("X-User");
// The id of the user's sign-in. When the user signs out, pass it to api.endSession.
const sessionOf = (request: express.Request) => request.get("X-Session");

app.get("/token", async (request, response) => {
  const user = userOf(request);
  if (!user) return response.sendStatus(401);
  return response.type("text").send(await signToken(user, { privateKey, session: sessionOf(request) }));
});

app.post("/orders/:order/ring", async (request, response) => {
  const user = userOf(request);
  if (!user) return response.sendStatus(401);
  const { invitation } = await api.sendInvitation({
    caller: "taxi",
    callee: user,
    key: `order-${request.params.order}`, // a repeated request does not ring twice
    content: "Your taxi is here",
  });
  return response.json({ id: invitation?.id });
});

// REPLACE THIS with one query of your database. Here ann has blocked bob.
const mayRing = (caller: string, callees: string[]) => callees.filter((callee) => callee !== "ann" || caller !== "bob");

app.post("/may-ring", express.raw({ type: () => true, limit: "1mb" }), async (request, response) => {
  const question = await verifyMayInvite(request.body, request.headers, webhookSecret);
  if (!question) return response.sendStatus(401);
  const { caller, callee, callees } = question; // only a presence query has callees
  if (callees) return response.set("Cache-Control", "max-age=60").json({ allowed: mayRing(caller, callees) });
  return response.json({ allow: mayRing(caller, [callee]).length > 0 });
});

app.post("/events", express.raw({ type: () => true, limit: "4mb" }), async (request, response) => {
  const events = await verifyWebhook(request.body, request.headers, webhookSecret);
  if (!events) return response.sendStatus(401);
  for (const { type, data } of events) {
    if (type === "com.ringfleet.invitation.ended") console.log(data.invitation, data.outcome);
  }
  return response.sendStatus(204);
});

app.listen(Number(process.env.PORT ?? 8000), "127.0.0.1");
