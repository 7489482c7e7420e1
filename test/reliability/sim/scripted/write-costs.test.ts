/**
 * What one write of Kubernetes costs three members, in counts that do not depend on the machine.
 * The links are simulated, so the copies of peers and of HTTP/2 are not among these.
 * `src/cost-of-a-byte.md` says what each copy is for. Raise a bound only for a reason.
 */
import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import { getCallSites } from "node:util";
import { spareMemory, textToBytes } from "../../../../src/common/base/index.ts";
import { api, prefixRange, RPC } from "../../../../src/wire/proto/index.ts";
import { type Cluster, clusterTest } from "./cluster.ts";

const VALUE_BYTES = 4096;
const KEYS = 128;
/** Shorter copies are those of keys and headers. */
const COUNTED_BYTES_MIN = 1024;

// The three members share one process here, and each needs the spare memory of its own.
spareMemory.bytesMax *= 3;

/** For one write, on all members together. Bytes are in units of the value's length. */
interface Costs {
  copies: number;
  newBuffers: number;
  messages: number;
  databaseCalls: number;
}

/** Whether a member has made the current call, and not its simulated disk, network or client. */
function isOfMember(): boolean {
  const files = getCallSites(16).map(({ scriptName }) => scriptName.replaceAll("\\", "/"));
  if (files.some((file) => /\/sim\/(disk|commit-check)/.test(file))) return false;
  const caller = files.find((file) => !/write-costs|^node:|common\/base\/|\/proto\//.test(file));
  return caller !== undefined && !/\/sim\/|testkit/.test(caller);
}

async function costsOf(
  cluster: Cluster,
  t: TestContext,
  work: () => Promise<void>,
): Promise<Costs> {
  const costs = { copies: 0, newBuffers: 0, messages: 0, databaseCalls: 0 };
  const count = (what: keyof Costs, bytes: number) => {
    if (bytes >= COUNTED_BYTES_MIN && isOfMember()) costs[what] += bytes / VALUE_BYTES;
  };
  for (const server of cluster.servers) {
    server.drops = () => {
      costs.messages++;
      return false;
    };
    server.diskMs = (line) => {
      if (line.includes("snap/db")) costs.databaseCalls++;
      return 0.5;
    };
  }
  const typedArray = Object.getPrototypeOf(Uint8Array.prototype) as Uint8Array;
  const { set } = typedArray;
  const { allocUnsafeSlow } = Buffer;
  typedArray.set = function (source, at) {
    count("copies", source.length);
    set.call(this, source, at);
  };
  Buffer.allocUnsafeSlow = (length) => {
    count("newBuffers", length);
    return allocUnsafeSlow(length);
  };
  try {
    await work();
  } finally {
    typedArray.set = set;
    Buffer.allocUnsafeSlow = allocUnsafeSlow;
  }
  for (const what of Object.keys(costs) as (keyof Costs)[]) costs[what] /= KEYS;
  t.diagnostic(JSON.stringify(costs));
  return costs;
}

function assertWithin(costs: Costs, bounds: Costs) {
  for (const what of Object.keys(bounds) as (keyof Costs)[]) {
    assert.ok(costs[what] > 0, `${what} are counted`);
    assert.ok(costs[what] <= bounds[what], `${what}: ${costs[what]}, at most ${bounds[what]}`);
  }
}

/** Watches on each member. The result updates each key once, through the members in turn. */
function apiServers({ servers, sleep }: Cluster) {
  const createRequest = { ...prefixRange(textToBytes("/registry/")), prevKv: true };
  const watches = servers.map((server) => server.open(RPC.Watch.Watch, { createRequest }));
  const revisions = Array<number>(KEYS).fill(0);
  const value = new Uint8Array(VALUE_BYTES).fill(1);
  const update = async (at: number) => {
    const key = textToBytes(`/registry/pods/${at}`);
    const compare = [{ key, target: api.COMPARE_TARGET.MOD, modRevision: revisions[at]! }];
    const success = [{ requestPut: { key, value } }];
    const txn = { compare, success, failure: [{ requestRange: { key } }] };
    const { succeeded, header } = await servers[at % servers.length]!.call(RPC.KV.Txn, txn);
    assert.ok(succeeded);
    revisions[at] = header!.revision;
  };
  return async ({ gapMs }: { gapMs: number }) => {
    const updates: Promise<void>[] = [];
    for (let n = 0; n < KEYS; n++) {
      updates.push(update((n * 37) % KEYS));
      await sleep(gapMs);
    }
    await Promise.all(updates);
    await sleep(200);
    for (const watch of watches) {
      const events = watch.answers.flatMap((answer) => answer.events);
      assert.equal(events.at(-1)!.kv!.modRevision, Math.max(...revisions));
    }
  };
}

clusterTest("a write among many has bounded costs", async (cluster, t) => {
  const updateAll = apiServers(cluster);
  for (let round = 0; round < 3; round++) await updateAll({ gapMs: 0.2 });
  const costs = await costsOf(cluster, t, () => updateAll({ gapMs: 0.2 }));
  assertWithin(costs, { copies: 34.3, newBuffers: 8.7, messages: 1.8, databaseCalls: 3.3 });
});

clusterTest("one of 80 writes in a second has bounded costs", async (cluster, t) => {
  const updateAll = apiServers(cluster);
  for (let round = 0; round < 2; round++) await updateAll({ gapMs: 12.5 });
  const costs = await costsOf(cluster, t, () => updateAll({ gapMs: 12.5 }));
  assertWithin(costs, { copies: 43.5, newBuffers: 6.5, messages: 7.6, databaseCalls: 4.6 });
});

clusterTest("the compaction of a write has bounded costs", async (cluster, t) => {
  const updateAll = apiServers(cluster);
  for (let round = 0; round < 2; round++) await updateAll({ gapMs: 0.2 });
  const costs = await costsOf(cluster, t, async () => {
    await cluster.leader.call(RPC.KV.Compact, { revision: 1 + 2 * KEYS, physical: true });
    await cluster.sleep(200);
  });
  assertWithin(costs, { copies: 9, newBuffers: 1, messages: 0.2, databaseCalls: 0.6 });
});
