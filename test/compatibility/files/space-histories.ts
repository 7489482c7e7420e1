/** Random histories for `space.ts`. */
import type { Prng } from "../../../src/common/base/index.ts";

/** A put of so many bytes, or a delete. */
interface Change {
  readonly key: Buffer;
  readonly bytes: number | undefined;
}

/** A transaction, or a compaction up to the current revision. */
export type Step = readonly Change[] | "compact";

export interface Profile {
  readonly name: string;
  readonly valueBytes: (random: Prng) => number;
}

export const PROFILES: readonly Profile[] = [
  { name: "20 B", valueBytes: () => 20 },
  { name: "20 B to 1 KB", valueBytes: (random) => 20 + random.below(1000) },
  { name: "1 to 8 KB", valueBytes: (random) => 1000 + random.below(7000) },
  { name: "18 KB", valueBytes: () => 18_000 },
  { name: "30 to 100 KB", valueBytes: (random) => 30_000 + random.below(70_000) },
  { name: "20 B to 100 KB", valueBytes: (random) => Math.round(20 * 5000 ** fraction(random)) },
];

const PHASES = 6;
/** With small values, this ends a history before its bytes do. */
const CHANGES_MAX = 60_000;
const TXN_CHANGES_MAX = 12;

const fraction = (random: Prng): number => random.below(1001) / 1000;

/**
 * Phases that write `bytes` together. The first only adds keys. Each of the others has its own
 * shares of new keys, updates and deletes, and ends with a compaction.
 */
export function drawHistory(random: Prng, { valueBytes }: Profile, bytes: number): Step[] {
  const steps: Step[] = [];
  const live: string[] = [];
  let keys = 0;
  for (let phase = 0; phase < PHASES; phase++) {
    const newShare = phase === 0 ? 1 : 0.2 + 0.3 * fraction(random);
    const deleteShare = 0.3 * fraction(random);
    const draw = (): [string, number | undefined] => {
      const kind = fraction(random);
      if (kind <= newShare || live.length === 0) live.push(`key/${keys++}`);
      const at = kind <= newShare ? live.length - 1 : random.below(live.length);
      const isDelete = kind > newShare && kind <= newShare + deleteShare;
      return isDelete ? [live.splice(at, 1)[0]!, undefined] : [live[at]!, valueBytes(random)];
    };
    for (
      let written = 0, changes = 0;
      written < bytes / PHASES && changes < CHANGES_MAX / PHASES;
    ) {
      const length = random.oneIn(3) ? 1 + random.below(TXN_CHANGES_MAX) : 1;
      // A transaction may change a key only once.
      const txn = new Map(Array.from({ length }, draw));
      steps.push([...txn].map(([key, size]) => ({ key: Buffer.from(key), bytes: size })));
      for (const size of txn.values()) written += size ?? 0;
      changes += length;
    }
    if (phase > 0) steps.push("compact");
  }
  return steps;
}
