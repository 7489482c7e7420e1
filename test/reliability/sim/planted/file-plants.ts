import { type Plant, plant } from "./plant.ts";

const REBALANCE = "storage/bolt/rebalance.ts";

/** Bugs that leave a file that only bbolt cannot write to. */
export const FILE_PLANTS: readonly Plant[] = [
  plant(
    "inexact-parent-key",
    "a merge of branches leaves a key that is below the first one of its page",
    REBALANCE,
    "if (right.children[0] !== undefined) right",
    "if (!right.isLeaf) right",
  ),
  plant(
    "only-child-forgotten",
    "a branch with one child stays if it has no neighbour at first",
    REBALANCE,
    "child.thinned = isSmall(",
    "child.thinned = branch.rows.count > 1 && isSmall(",
  ),
  plant(
    "first-merge-not-revisited",
    "a branch with one child stays below the first child of a branch",
    REBALANCE,
    "if (isMerged && i === 0) i++;",
    "",
  ),
  plant(
    "buckets-not-rebalanced",
    "repacking leaves the tree of buckets a root with one child",
    "storage/bolt/db.ts",
    "yield* rebalance(this.#buckets, FILL_PERCENT, budget);",
    "",
  ),
];

/** The trees of the simulation are too shallow for them. This test changes deep ones at random. */
export const FILE_PLANT_TESTS: Readonly<Record<string, string>> = Object.fromEntries(
  FILE_PLANTS.map(({ name }) => [name, "src/storage/bolt/check/flaws.test.ts"]),
);
