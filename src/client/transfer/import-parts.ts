/**
 * Plans an import of many transactions, which `parts.ts` then writes. The cluster's keys are read
 * page by page, and the changes wait in files, so only the imported file has to fit into memory.
 */
import { concatBytes, equalBytes } from "../../common/base/index.ts";
import type { api } from "../../wire/proto/index.ts";
import { prefixRange, type Read } from "../core/index.ts";
import { kindOf } from "../history/index.ts";
import { ChangeFile } from "./change-file.ts";
import { type ImportCounts, pairsBelow, spanOf } from "./import-plan.ts";
import { type ImportQuery, keptRecordsOf } from "./import-query.ts";
import { refuseLeasedKeys } from "./leased-keys.ts";
import { merged, pairsOf } from "./pair-streams.ts";

/** The changes of an import, with the puts apart from the deletes. It must be closed. */
export class PartsPlan {
  readonly puts = new ChangeFile();
  readonly deletes = new ChangeFile();
  readonly counts: ImportCounts = { added: 0, changed: 0, deleted: 0, unchanged: 0 };
  /** The number of keys that are not pruned, because they have a lease. */
  leased = 0;

  /**
   * Fills the plan. It reads at no fixed revision, which is safe because each write is guarded by
   * the version of its key that was read. Rejects as `read`, `ChangeFile` and
   * `refuseLeasedKeys` do.
   */
  async compare(read: Read, query: ImportQuery): Promise<void> {
    const { folder, entries, prunes } = query;
    const ends = pairsBelow(folder, [...entries.slice(0, 1), ...entries.slice(-1)]);
    const range = prunes ? prefixRange(folder) : spanOf(ends);
    if (range === undefined) return;
    const leasedKeys: Uint8Array[] = [];
    const isKept = keptRecordsOf(query);
    for await (const { before, after } of merged(pairsOf(read, range), wantedPairs(query))) {
      if (after === undefined && (!prunes || isKept(before!.key))) continue;
      if (before?.lease && after) leasedKeys.push(after.key);
      else if (before?.lease) this.leased++;
      else if (before && after && equalBytes(before.value, after.value)) this.counts.unchanged++;
      else {
        this.counts[kindOf({ before, after })]++;
        if (after === undefined) await this.deletes.add({ prevKv: before });
        else await this.puts.add({ prevKv: before, kv: after });
      }
    }
    refuseLeasedKeys(leasedKeys);
  }

  /** All puts, and then all deletes. */
  async *writes(): ReturnType<ChangeFile["writes"]> {
    yield* this.puts.writes();
    yield* this.deletes.writes();
  }

  async close(): Promise<void> {
    await Promise.all([this.puts.close(), this.deletes.close()]);
  }
}

async function* wantedPairs({ folder, entries }: ImportQuery): AsyncGenerator<api.KeyValue, void> {
  for (const { name, value } of entries) {
    const key = concatBytes([folder, name]);
    yield { key, value, lease: 0n, createRevision: 0, modRevision: 0, version: 0 };
  }
}
