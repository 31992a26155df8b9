// Needs the packages fastify and ringfleet.
import Fastify from "fastify";
import { verifyWebhook } from "ringfleet/server";

const app = Fastify();

// The parsers change only inside this plugin, so the other routes of the app still get parsed JSON.
app.register(async (plugin) => {
  plugin.removeAllContentTypeParsers();
  plugin.addContentTypeParser("*", { parseAs: "buffer" }, async (_request, bytes) => bytes);
  plugin.post("/events", { bodyLimit: 4 << 20 }, async (request, reply) => {
    const events = await verifyWebhook(request.body, request.headers, process.env.WEBHOOK_SECRET);
    if (!events) return reply.code(401).send();
    for (const event of events) await store(event);
    return reply.code(204).send();
  });
});

const ranks = new Map(); // stands for a table in your database

// Of two events with one id, keep the higher rank.
async function store(event) {
  const rank = event.data.rank ?? 0;
  if (rank <= (ranks.get(event.id) ?? -1)) return;
  ranks.set(event.id, rank);
  console.log(event.id, event.data.call_uuid, JSON.stringify(event.data.content));
}

await app.listen({ port: Number(process.env.PORT ?? 8000), host: "127.0.0.1" });
