/** What must hold when a run is over. */
import { setTimeout as sleep } from "node:timers/promises";
import { Maintenance } from "../api.ts";
import { checkHistory } from "../history/index.ts";
import type { Cluster } from "./cluster.ts";
import type { Load } from "./load.ts";
import type { ClusterNode } from "./node.ts";

const EQUAL_MS_MAX = 30_000;
/** The timeout for one member's answer, which takes seconds on an overloaded machine. */
const ANSWER_MS_MAX = 20_000;

/** Compares HashKV of all members at one revision. Rejects when they differ or do not answer. */
export async function equalHashes(cluster: Cluster): Promise<string> {
  const until = performance.now() + EQUAL_MS_MAX;
  for (;;) {
    const status = await (await cluster.leader()).status(ANSWER_MS_MAX);
    const revision = status?.header?.revision;
    const nodes = cluster.running();
    const hashes =
      revision === undefined
        ? []
        : await Promise.all(nodes.map((node) => hashAt(node, revision).catch(() => undefined)));
    const isComplete = hashes.length > 0 && hashes.every((hash) => hash !== undefined);
    if (isComplete && new Set(hashes).size === 1) return hashes[0]!;
    if (performance.now() > until) {
      const list = nodes.map(({ name, program }, i) => `${name} (${program}) ${hashes[i]}`);
      throw new Error(`hashes differ at ${revision}: ${list.join(", ")}\n${cluster.logs()}`);
    }
    await sleep(200);
  }
}

/** The result includes the compacted revision, so members must agree on that as well. */
async function hashAt(node: ClusterNode, revision: bigint): Promise<string> {
  const deadline = Date.now() + ANSWER_MS_MAX;
  for (;;) {
    const status = await node.status(ANSWER_MS_MAX);
    if (status === undefined) throw new Error("no answer");
    if (status.header!.revision >= revision) break;
    if (Date.now() > deadline) throw new Error("too far behind");
    await sleep(20);
  }
  const answer = await node.client.call(Maintenance.method.hashKV, { revision }, { deadline });
  // Before 3.6, the answer does not repeat the revision.
  return `${answer.hash}@${answer.hashRevision || revision}/${answer.compactRevision}`;
}

/** Stops the load, and returns all violations in its history and in the members' hashes. */
export async function judge(cluster: Cluster, load: Load): Promise<string[]> {
  await load.stop();
  const violations = checkHistory({ operations: load.operations, watches: load.watches });
  violations.push(...load.late);
  await equalHashes(cluster).catch((error: Error) => violations.push(error.message));
  return violations;
}
