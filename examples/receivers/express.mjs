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

const ranks = new Map(); // stands for a table in your database

// Of two events with one id, keep the higher rank.
async function store(event) {
  const rank = event.data.rank ?? 0;
  if (rank <= (ranks.get(event.id) ?? -1)) return;
  ranks.set(event.id, rank);
  console.log(event.id, event.data.call_uuid, JSON.stringify(event.data.content));
}

app.listen(Number(process.env.PORT ?? 8000), "127.0.0.1");
