import type { Prng } from "../../../../src/common/base/index.ts";
import { compact, type Load, perform } from "../cluster/client.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { Dialer } from "../cluster/dialer.ts";

const KEYS = 120;
const WRITERS = 4;
/** Leaves of one page and of several, so that gaps of many lengths arise. */
const VALUE_BYTES: readonly number[] = [700, 700, 700, 1500, 5000, 14_000];
const DEFRAGMENTATIONS = 6;
const PAUSE_MS = 20;

/**
 * Leaves sparse leaves and gaps in all database files, and then has members defragment at random
 * times, while the faults of the run go on.
 */
export async function repack(cluster: Cluster, load: Load, random: Prng): Promise<void> {
  const { clock, machines } = cluster;
  const dialer = new Dialer("repacking", cluster);
  const target = (): string => (cluster.leader ?? machines[0]!).name;
  let [sent, written] = [0, 0];
  const write = async (): Promise<void> => {
    while (written < KEYS && !load.isOver) {
      const key = `r/${random.below(5)}/${++sent}`;
      const value = key.padEnd(VALUE_BYTES[random.below(VALUE_BYTES.length)]!, "v");
      const { refusal } = await perform(load, dialer, target(), { kind: "put", key, value });
      if (refusal === undefined) written++;
      await clock.sleep(refusal === undefined ? PAUSE_MS : 10 * PAUSE_MS);
    }
  };
  await Promise.all(Array.from({ length: WRITERS }, write));
  if (load.isOver) return;
  await perform(load, dialer, target(), { kind: "delete", key: "r/0", end: "r/2" });
  if (load.mayCompact) await compact(load, dialer, target(), load.revision);
  for (let i = 0; i < DEFRAGMENTATIONS && !load.isOver; i++) {
    cluster.defragment(machines[random.below(machines.length)]!);
    await clock.sleep(random.below(1500));
  }
}
