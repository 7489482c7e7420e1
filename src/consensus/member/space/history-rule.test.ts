// Integration test: it writes many times the quota through whole members.
import assert from "node:assert/strict";
import { type Cluster, testWith } from "../../../../test/reliability/sim/scripted/cluster.ts";
import type { Server } from "../../../../test/reliability/sim/scripted/server.ts";
import { Prng, textToBytes } from "../../../common/base/index.ts";
import { prefixRange, RPC } from "../../../wire/proto/index.ts";
import { put, QUOTA_BYTES, QUOTA_FLAG, restart, write } from "./testkit.ts";

const COMPACTED = "space is short; compacted the oldest revisions";

/** One txn. A refusal fails the test. */
async function putAll(server: Server, numbers: Iterable<number>, bytes: number): Promise<void> {
  const success = [...new Set(numbers)].map((number) => ({
    requestPut: { key: textToBytes(`key ${number}`), value: new Uint8Array(bytes) },
  }));
  await server.call(RPC.KV.Txn, { success });
}

/** Resolves to the number of keys that take this share of the quota. */
async function fill({ leader }: Cluster, share: number, bytes: number): Promise<number> {
  let keys = 0;
  while (leader.member.db.inUseBytes + bytes < share * QUOTA_BYTES) {
    const numbers = Array.from({ length: Math.ceil(10_000 / bytes) }, () => keys++);
    await putAll(leader, numbers, bytes);
    await leader.member.committed();
  }
  return keys;
}

for (const [size, share, bytes] of [
  [1, 0.7, 30_000],
  [1, 0.88, 1000],
  [3, 0.7, 100_000],
  [3, 0.88, 100_000],
] as const) {
  testWith({ size, flags: [QUOTA_FLAG] })(
    `ten quotas of rewrites pass (members: ${size}, keys of ${bytes} bytes take ${share})`,
    async (cluster) => {
      const { servers, clock, sleep } = cluster;
      const keys = await fill(cluster, share, bytes);
      const random = new Prng(1);
      const count = Math.ceil(20_000 / bytes);
      let longestMs = 0;
      for (let txn = 0; txn * count * bytes < 10 * QUOTA_BYTES; txn++) {
        const begun = clock.now;
        const numbers = Array.from({ length: count }, () => random.below(keys));
        await putAll(servers[txn % size]!, numbers, bytes);
        longestMs = Math.max(longestMs, clock.now - begun);
        await sleep(40);
      }
      assert.ok(longestMs < 1000, `a write has waited for ${longestMs} ms`);
    },
  );
}

for (const seed of [1, 2, 3]) {
  testWith({ size: 3, flags: [QUOTA_FLAG] })(
    `deletes, bursts, restarts and smaller quotas cost history only in a full store (seed ${seed})`,
    async (cluster) => {
      const { servers, sleep } = cluster;
      const random = new Prng(seed);
      await write(cluster, 40, (i) => `kept ${i}`);
      for (let step = 0; step < 30; step++) {
        const server = servers[random.below(3)]!;
        const { store } = servers[0]!.member.state;
        const { compactedRevision } = store;
        const action = (["burst", "burst", "delete", "restart"] as const)[random.below(4)]!;
        if (action === "burst") {
          const puts = Array.from({ length: 1 + random.below(30) }, (_, i) =>
            put(server, `team ${i % 2}/${random.below(20)}`),
          );
          assert.deepEqual(new Set(await Promise.all(puts)), new Set(["ok"]));
        } else if (action === "delete") {
          await server.call(RPC.KV.DeleteRange, prefixRange(textToBytes(`team ${step % 2}/`)));
        } else {
          await restart(server, [`--quota-backend-bytes=${QUOTA_BYTES >> random.below(3)}`]);
        }
        await sleep(3000);
        if (action !== "burst")
          assert.equal(servers[0]!.member.state.store.compactedRevision, compactedRevision, action);
      }
      const lines = servers.flatMap((server) => server.logged(COMPACTED));
      assert.ok(lines.length > 0);
      for (const line of lines)
        assert.ok(Number(line["db-size-in-use-bytes"]) > 0.9 * QUOTA_BYTES, JSON.stringify(line));
    },
  );
}
