import { connect, watchConfig } from "quord/client";
import { z } from "zod";

export const Greeting = z.string().min(1);
const Settings = z.object({ greeting: Greeting.default("hello") });

// Next.js runs this module once in each bundle, and again after each edit. What is kept on
// `globalThis` exists once. The client connects with its first call, so a build needs no cluster.
export const client = (globalThis.quord ??= connect({ endpoints: ["127.0.0.1:2379"] }));

/** The present settings, from memory. If the first read fails, the next call tries again. */
export async function settings() {
  globalThis.shopConfig ??= watchConfig(client, "shop/", Settings).catch((error) => {
    globalThis.shopConfig = undefined;
    throw error;
  });
  return (await globalThis.shopConfig).value;
}
