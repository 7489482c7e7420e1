/** Random reads and comparisons for the transactions of a load. */
import type { Prng } from "../../../src/common/base/index.ts";
import { TARGETS } from "./compares.ts";
import type { Compare, Pair, Read, Request, Step, Write } from "./types.ts";

/**
 * Puts up to three reads before, between and after the writes of a branch. Half of them read a key
 * that the branch writes, and `drawRead` gives the others.
 */
export function withReads(writes: readonly Write[], random: Prng, drawRead: () => Read): Step[] {
  const steps: Step[] = [...writes];
  for (let left = random.below(4); left > 0; left--) {
    const read: Read =
      writes.length > 0 && random.oneIn(2)
        ? { kind: "range", key: writes[random.below(writes.length)]!.key }
        : drawRead();
    steps.splice(random.below(steps.length + 1), 0, read);
  }
  return steps;
}

/** A transaction that only reads. None, some or all of its reads are serializable. */
export function drawReadOnlyTxn(compare: Compare, random: Prng, drawRead: () => Read): Request {
  const read = (): Read => ({ ...drawRead(), isSerializable: random.oneIn(2) });
  return { kind: "txn", compares: [compare], success: [read(), read()], failure: [read(), read()] };
}

/** Any comparison with a field of a pair that was read, so that equality is not rare. */
export function drawCompare(pair: Pair, random: Prng): Compare {
  const target = TARGETS[random.below(TARGETS.length)]!;
  const is = (["equal", "notEqual", "less", "greater"] as const)[random.below(4)]!;
  const { key } = pair;
  return { key, ...(random.oneIn(4) && { end: `${key}~` }), is, [target]: pair[target] ?? "0" };
}
