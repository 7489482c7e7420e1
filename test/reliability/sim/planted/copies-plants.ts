/** Each of these bugs takes out one defence against members that go back to earlier copies. */
import { type Plant, plant } from "./plant.ts";

const GUARD = "consensus/member/history/history-guard.ts";

export const COPIES_PLANTS: readonly Plant[] = [
  plant(
    "data-unchecked",
    "entries with the same index and term count as equal",
    "consensus/member/history/contradiction.ts",
    "checksum === 0 || term === FOUNDING_TERM",
    "true",
  ),
  plant(
    "snapshot-unchecked",
    "a snapshot replaces the only copy of newer writes",
    GUARD,
    "if (!this.#wouldFollow(m)) return true;",
    "return true;",
  ),
  plant(
    "earlier-term-deposed",
    "a voter of a discarded history deposes the leader, and stops the others",
    GUARD,
    "m.term < term && softState.lead === NONE",
    "false",
  ),
];
