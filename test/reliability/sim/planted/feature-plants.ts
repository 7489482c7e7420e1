/** Bugs that lie between two features. Seeds that draw their own features and faults find them. */
import { type Plant, plant } from "./plant.ts";

export const FEATURE_PLANTS: readonly Plant[] = [
  plant(
    "pruning-outlasts-slow-reads",
    "on a slow disk, entries wait until the times of a whole compaction are pruned",
    "state/times/times.ts",
    "const budget = this.#pruningBudget;",
    "const budget = new SliceBudget();",
  ),
  plant(
    "history-unchecked",
    "a member follows a leader of another history",
    "consensus/member/history/history-guard.ts",
    "if (contradiction === undefined) return m;",
    "return m;",
  ),
  plant(
    "repacking-drops-a-leaf",
    "the third leaf of a group is not taken into the repacked ones",
    "storage/bolt/space/repack.ts",
    "branch.children[from]!.append(leaf);",
    "if (i !== 2) branch.children[from]!.append(leaf);",
  ),
  plant(
    "sliding-opens-a-neighbour",
    "closing the gaps of a file puts a leaf in the place of another",
    "storage/bolt/space/slide.ts",
    "openLeaf(path, index,",
    "openLeaf(path, Math.max(0, index - 1),",
  ),
];
