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
];
