/** The same small puts and gets for quord and for Consul. */
import assert from "node:assert/strict";
import { cpuSeconds } from "../../../test/lib/cpu.ts";
import { quantile } from "../../../test/lib/figures.ts";
import { memoryMib } from "../../../test/lib/memory.ts";
import { repeat } from "../../lib/repeat.ts";
import type { MeasureOne } from "../compare.ts";
import type { Round, Values } from "../results.ts";
import {
  type KvClient,
  type KvCluster,
  startConsulCluster,
  startQuordCluster,
} from "./clusters.ts";

const CLIENTS = 100;
const KEYS = 10_000;
const VALUE_BYTES = 256;
const WARM_UP_MS = 7000;
const LOAD_MS = 3000;

type Call = () => Promise<unknown>;

export const keysOfQuord: MeasureOne = async (scale) => putAndGet(await startQuordCluster(), scale);
export const keysOfConsul: MeasureOne = async (scale) =>
  putAndGet(await startConsulCluster(), scale);

async function putAndGet(cluster: KvCluster, scale: number): Promise<Round> {
  const clients = await Promise.all(Array.from({ length: CLIENTS }, () => cluster.connect()));
  const fixed = valueOf(0);
  await clients[0]!.put("fixed", fixed);
  let count = 0;
  const put = (client: KvClient): Promise<unknown> =>
    client.put(`key/${++count % KEYS}`, valueOf(count));
  const puts = clients.map(
    (client): Call =>
      () =>
        put(client),
  );
  const gets = clients.map(
    (client): Call =>
      async () =>
        assert.equal(await client.get("fixed"), fixed),
  );
  const load = async (calls: readonly Call[]): Promise<Values> => {
    await measure(cluster, calls, WARM_UP_MS * scale);
    return measure(cluster, calls, LOAD_MS * scale);
  };
  const round: Round = {
    "put-100": await load(puts),
    "put-alone": await load(puts.slice(0, 1)),
    linearizable: await load(gets),
    peak: { memoryMib: Math.max(...cluster.pids.map((pid) => memoryMib(pid).peak)) },
  };
  for (const client of clients) client.close();
  await cluster.stop();
  return round;
}

/** Each put has a new value, so that no store can skip it. */
function valueOf(count: number): string {
  return String(count).padEnd(VALUE_BYTES, "v");
}

/** Repeats all calls side by side. */
async function measure(
  { pids }: KvCluster,
  calls: readonly Call[],
  forMs: number,
): Promise<Values> {
  const cpu = (): number => pids.reduce((sum, pid) => sum + cpuSeconds(pid), 0);
  const [cpuBefore, begun] = [cpu(), performance.now()];
  const latenciesMs = (await Promise.all(calls.map((call) => repeat(call, { forMs })))).flat();
  return {
    perSecond: (latenciesMs.length * 1000) / (performance.now() - begun),
    cpuMicros: ((cpu() - cpuBefore) * 1e6) / latenciesMs.length,
    p99Ms: quantile(latenciesMs, 0.99),
  };
}
