/** Bugs that break a premise of `sim/quorums.ts`. The seeds of `--churn` find them. */
import { COMMIT_INDEX_PLANT } from "../members-file/plants.ts";
import { type Plant, plant } from "./plant.ts";

export const CHURN_PLANTS: readonly Plant[] = [
  COMMIT_INDEX_PLANT,
  plant(
    "change-over-snapshot",
    "a change that waited in the applier alters the voters of a later snapshot",
    "consensus/member/writes/applier.ts",
    "node.restoringIndex > 0",
    "false",
  ),
  plant(
    "lone-voter-answers-early",
    "a lone voter gives a replica a read index before it has committed in its term",
    "consensus/raft/leader.ts",
    "if (committedInTerm(raft))",
    "if (raft.tracker.isSingleton || committedInTerm(raft))",
  ),
];
