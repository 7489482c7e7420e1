/** What `import` prints, with and without `--in-parts`. */
import type { KeyChange } from "../../../client/history/index.ts";
import type { ImportCounts } from "../../../client/transfer/index.ts";
import { changeView } from "../../changes/index.ts";
import type { Ctl } from "../ctl.ts";

export interface Report {
  readonly changes: Iterable<KeyChange> | AsyncIterable<KeyChange>;
  readonly counts: ImportCounts;
  /** The number of keys that are not pruned, because they have a lease. */
  readonly leased: number;
}

/** Prints the changes, and then their counts after `title` on standard error. */
export async function show(
  ctl: Ctl,
  { changes, counts, leased }: Report,
  title: string,
  { keysOnly }: { keysOnly: boolean },
): Promise<void> {
  for await (const change of changes) {
    ctl.show(changeView(change, { hex: ctl.flags.hex, keysOnly }));
    await ctl.io.stdout.flushed?.();
  }
  const sums = Object.entries(counts).map(([kind, count]) => `${count} ${kind}`);
  if (leased > 0) sums.push(`${leased} kept for a lease`);
  if (ctl.format === "simple") ctl.err(`${title}: ${sums.join(", ")}\n`);
}
