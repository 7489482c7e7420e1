/**
 * Measures what services cost at rest, and what a burst costs a large configuration.
 *
 *   npm run bench -- copies [--quick]
 *
 * Exits with 1 if consumers make any call at rest.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { z } from "zod";
import { connect, discover, op, register, watchConfig } from "../src/client/sdk/index.ts";
import { readArguments } from "../test/lib/cluster/command.ts";
import { metrics } from "../test/lib/cluster/metrics.ts";
import { startMember } from "../test/lib/processes.ts";
import { CORES } from "./lib/report.ts";

const { isQuick } = readArguments([]);
const REST_SECONDS = isQuick ? 2 : 20;
const { endpoint } = await startMember("quord");
const open = () => connect({ endpoints: endpoint, timeoutMs: 60_000 });
const times = <T>(length: number, make: (i: number) => T): T[] =>
  Array.from({ length }, (_, i) => make(i));

/** Calls and messages on streams that the member has got, without the instances' renewals. */
async function requests(): Promise<number> {
  let sum = 0;
  for (const [name, count] of await metrics(endpoint)) {
    if (name.startsWith("grpc_server_msg_received_total") && !name.includes("LeaseKeepAlive"))
      sum += count;
  }
  return sum;
}

async function requestsAtRest(): Promise<number> {
  await using owner = open();
  for (let i = 0; i < 1_000; i++) await register(owner, "api", `host${i}:80`, { ttl: 30 });
  const consumers = times(100, open);
  for (const consumer of consumers) {
    const { instances } = await discover(consumer, "api");
    if (instances.length !== 1_000) throw new Error(`a consumer has ${instances.length} instances`);
  }
  const before = await requests();
  if (before === 0) throw new Error("the member counts no requests");
  await sleep(REST_SECONDS * 1_000);
  const after = await requests();
  await Promise.all(consumers.map((consumer) => consumer.close()));
  return after - before;
}

async function burst(name: string, schema: z.ZodType): Promise<string> {
  await using client = open();
  for (let i = 0; i < 100; i++)
    await client
      .txn()
      .do(...times(100, (j) => op.put(`flags/f${i * 100 + j}`, "0")))
      .commit();
  let changes = 0;
  const config = await watchConfig(client, "flags/", z.record(z.string(), schema), {
    onChange: () => changes++,
  });
  let [tickedAt, longestMs] = [performance.now(), 0];
  const timer = setInterval(() => {
    longestMs = Math.max(longestMs, performance.now() - tickedAt);
    tickedAt = performance.now();
  }, 1);
  for (let i = 0; i < 10; i++)
    await Promise.all(times(100, (j) => client.put(`flags/f${i * 100 + j}`, "1")));
  await config.sync();
  await sleep(10);
  clearInterval(timer);
  if (Object.values(config.value).filter(Number).length !== 1_000)
    throw new Error("changes are missing");
  return `| ${name} | ${longestMs.toFixed(0)} | ${changes} |`;
}

const rows = [
  await burst("numbers", z.number()),
  await burst("texts of digits, which are checked twice", z.string()),
];
const atRest = await requestsAtRest();
const section = `Client and member share ${CORES}.

In ${REST_SECONDS} s at rest, 100 consumers of 1,000 instances sent ${atRest} requests.
Each consumer has a client of its own, which tests its quiet connection with HTTP/2 frames.

1,000 puts, 100 at a time, change a configuration of 10,000 keys that Zod checks.

| values | longest hold, ms | calls of \`onChange\` |
| --- | ---: | ---: |
${rows.join("\n")}`;
console.log(section);
process.exit(atRest === 0 ? 0 : 1);
