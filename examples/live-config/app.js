import { connect, watchConfig } from "quord/client";
import { z } from "zod";

const Settings = z.object({
  greeting: z.string().default("hello"),
  workers: z.number().int().positive().default(4),
});

const client = connect({ endpoints: ["127.0.0.1:2379"] });
const config = await watchConfig(client, "shop/", Settings, {
  cacheFile: "settings.cache.json",
  onChange: ({ greeting, workers }) => console.log(`now: ${greeting}, ${workers} workers`),
  onReject: (error) => console.log(`rejected: ${error.message}`),
});

const source = config.isCached ? "the cache" : "the cluster";
console.log(`from ${source}: ${config.value.greeting}, ${config.value.workers} workers`);

process.once("SIGTERM", () => client.close());
