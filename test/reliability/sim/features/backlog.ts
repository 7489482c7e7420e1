import type { Prng } from "../../../../src/common/base/index.ts";
import { compact, type Load, perform } from "../cluster/client.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { Dialer } from "../cluster/dialer.ts";

const KEYS = 160;
const WRITERS = 4;
const VALUE_BYTES_MAX = 6000;
const PAUSE_MS = 50;

/**
 * Writes many times what the page cache holds, and lets no client compact meanwhile. Its own
 * compaction thus has a long history of cold pages. After it, most of the keys are deleted, so that
 * a later one merges pages and shrinks the file.
 */
export async function writeBacklog(cluster: Cluster, load: Load, random: Prng): Promise<void> {
  const { clock, machines } = cluster;
  const dialer = new Dialer("backlog", cluster);
  const target = (): string => (cluster.leader ?? machines[0]!).name;
  let [sent, written] = [0, 0];
  const write = async (): Promise<void> => {
    while (written < KEYS && !load.isOver) {
      const key = `b/${random.below(10)}/${++sent}`;
      const value = key.padEnd(random.below(VALUE_BYTES_MAX), "v");
      const { refusal } = await perform(load, dialer, target(), { kind: "put", key, value });
      if (refusal === undefined) written++;
      await clock.sleep(refusal === undefined ? PAUSE_MS : 10 * PAUSE_MS);
    }
  };
  const { mayCompact } = load;
  load.mayCompact = false;
  await Promise.all(Array.from({ length: WRITERS }, write));
  load.mayCompact = mayCompact;
  await compact(load, dialer, target(), load.revision);
  await clock.sleep(random.below(4000));
  if (!load.isOver)
    await perform(load, dialer, target(), { kind: "delete", key: "b/2", end: "b0" });
}
