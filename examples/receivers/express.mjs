// Needs the packages express and ringfleet.
import express from "express";
import { verifyWebhook } from "ringfleet/server";

const app = express();

// This route must come before express.json(), because the signature covers the raw bytes.
app.post("/events", express.raw({ type: () => true, limit: "4mb" }), async (request, response) => {
  const events = await verifyWebhook(request.body, request.headers, process.env.WEBHOOK_SECRET);
  if (!events) return response.sendStatus(401);
  for (const event of events) await store(event);
  response.sendStatus(204);
});
app.use(express.json());

async function store(event) {
  console.log(event.id, event.data.call_uuid, JSON.stringify(event.data.content));
}

app.listen(Number(process.env.PORT ?? 8000), "127.0.0.1");
