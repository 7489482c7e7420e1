import { EXIT, Exit } from "../../../common/command-line/index.ts";
import { Interruption } from "./side.ts";

/** If a compaction overtakes this many comparisons, it will probably overtake all. */
const COMPARISONS_MAX = 3;

/**
 * Lets `--once` end only with the keys of one revision. A comparison that a compaction overtakes
 * reads its later pages at a later revision. The next comparison has little to write, and so is
 * faster. It corrects the values, but without `--prune` it keeps the copies of deleted keys.
 */
export class SingleRevision {
  #comparisons = 0;
  /** The number of keys that only the destination had in the first comparison. */
  #extraKeysMax = Infinity;

  /**
   * Judges a comparison that has read from the revision `first` to `last`, and has left `extraKeys`
   * that only the destination has (undefined if the destination cannot be read). Throws
   * `Interruption` to repeat the comparison, or `Exit`.
   */
  check(
    { first, last }: { readonly first: number; readonly last: number },
    extraKeys: number | undefined,
  ): void {
    if (extraKeys !== undefined && extraKeys > this.#extraKeysMax) {
      const what = "the source was compacted, and the copy has keys that were deleted meanwhile";
      throw new Exit(EXIT.error, `${what}: delete those, or run the command again with --prune`);
    }
    if (first === last) return;
    const what = `the source was compacted, so the copy mixes revisions ${first} to ${last}`;
    if (extraKeys === undefined || ++this.#comparisons === COMPARISONS_MAX)
      throw new Exit(EXIT.error, `${what}: run the command again`);
    this.#extraKeysMax = Math.min(this.#extraKeysMax, extraKeys);
    throw new Interruption(`${what}; comparing again`);
  }
}
