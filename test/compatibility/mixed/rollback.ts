/**
 * The largest rollbacks, in a cluster of quord and etcd with the usual election timeout: under each
 * kind of leader, and then from the logs of killed members.
 */
import assert from "node:assert/strict";
import { type Client, connect, op } from "../../../src/client/sdk/index.ts";
import { api } from "../../../src/wire/proto/index.ts";
import { Cluster } from "../../lib/cluster/cluster.ts";
import { say } from "../../lib/cluster/command.ts";
import type { ClusterNode } from "../../lib/cluster/node.ts";
import { equalHashes } from "../../lib/cluster/verdict.ts";
import { longestWait } from "../../lib/waits.ts";

const LIMITS = api.ROLLBACK_LIMITS;
const TXN_PUTS = 125;

/** `same` keys stay as they are. The last two shapes are just within the bounds. */
const SHAPES = [
  { prefix: "small/", deleted: 10_000, same: 0, valueBytes: 100 },
  { prefix: "large/", deleted: 10_000, same: 0, valueBytes: 750 },
  { prefix: "wide/", deleted: LIMITS.writes, same: LIMITS.keys - LIMITS.writes, valueBytes: 10 },
];

type Shape = (typeof SHAPES)[number];

/** Resolves with the last revision. */
async function fill(client: Client, prefix: string, count: number, bytes: number): Promise<number> {
  const value = "v".repeat(bytes);
  const txns = Array.from({ length: count / TXN_PUTS }, (_, i) => {
    const keys = Array.from({ length: TXN_PUTS }, (_, j) => `${prefix}${i * TXN_PUTS + j}`);
    return client
      .txn()
      .do(...keys.map((key) => op.put(key, value)))
      .commit();
  });
  return Math.max(...(await Promise.all(txns)).map(({ revision }) => revision));
}

async function rollBack(
  cluster: Cluster,
  at: ClusterNode,
  client: Client,
  shape: Shape,
  to: number,
) {
  const { prefix, deleted, same, valueBytes } = shape;
  const leader = await cluster.leader();
  const term = async () => (await leader.status(60_000))!.raftTerm;
  await client.delete({ prefix: `${prefix}d/` });
  const [termBefore, begun] = [await term(), performance.now()];
  const work = client.rollback({ prefix }, { to });
  const ms = work.then(() => performance.now() - begun);
  const wait = await longestWait(at, () => client.get("k", { serializable: true }), work);
  assert.equal((await work).added, deleted);
  assert.equal(await client.count({ prefix }), deleted + same);
  await equalHashes(cluster);
  assert.equal(await term(), termBefore, "there was no election");
  say(
    `${deleted} of ${deleted + same} keys, ${valueBytes} bytes each, led by ${leader.program}: ` +
      `${(await ms).toFixed(0)} ms; a read waited for ${wait.cpuMs.toFixed(1)} ms of CPU at most`,
  );
}

export async function rollbacks(): Promise<void> {
  const cluster = await Cluster.start({ programs: ["quord", "etcd", "quord"] });
  const [own, etcd] = cluster.nodes as [ClusterNode, ClusterNode];
  try {
    await using client = connect({ endpoints: [own.endpoint], timeoutMs: 60_000 });
    for (const shape of SHAPES) {
      await fill(client, `${shape.prefix}s/`, shape.same, shape.valueBytes);
      const to = await fill(client, `${shape.prefix}d/`, shape.deleted, shape.valueBytes);
      for (const leader of [own, etcd]) {
        await cluster.lead(leader);
        await rollBack(cluster, own, client, shape, to);
      }
    }
    await assert.rejects(client.rollback({ prefix: "" }, { to: 1 }), /has more than 50000 keys/);
    for (const node of cluster.nodes) await node.kill();
    for (const node of cluster.nodes) node.start(node.program === "etcd" ? "quord" : "etcd");
    await cluster.serving();
    say(`each has read the other's log: ${await equalHashes(cluster)}`);
  } finally {
    await cluster.stop();
  }
}
