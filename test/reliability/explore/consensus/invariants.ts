/**
 * What must hold in every story. Beside these, `machine.ts` checks each read index, `database.ts`
 * each applied entry, and no assertion of the production code may fail.
 */
import assert from "node:assert/strict";
import type { Entry } from "../../../../src/consensus/raft/index.ts";
import { confStateOf } from "../../../../src/state/cluster/index.ts";
import { type Database, isChange, startsWith } from "./database.ts";
import type { Disk, Machine } from "./machine.ts";
import type { Member } from "./member.ts";

export const TWO_HISTORIES = "two different entries were applied at one index";

/** The founders are added in term 1, all at once. */
const isLaterChange = (entry: Entry): boolean => isChange(entry) && entry.term > 1;

/** A start accepts the disk, and knows of all changes but the last that they are committed. */
export function checkStart({ wal, stored }: Disk): void {
  const storedIndex = stored.entries.length;
  const { index: first } = wal.snapshot;
  const isWithin = first <= storedIndex && storedIndex <= first + wal.entries.length;
  assert(isWithin, `its database ends at entry ${storedIndex}, outside its WAL`);
  const known = Math.max(storedIndex, wal.hardState?.commit ?? 0);
  const open = wal.entries.filter((entry) => entry.index > known && isLaterChange(entry));
  assert(open.length <= 1, `it starts at entry ${known}, ${open.length} changes behind its log`);
}

/** Raft counts the members of the applied state, or of the snapshot that is about to replace it. */
export function checkMachine({ node, received, database }: Machine): void {
  const { voters, learners } = node.status().configuration;
  const { entries, roster } = received ?? database;
  const state = confStateOf(roster.members);
  const counted = `voters [${voters.incoming}] and learners [${learners}]`;
  const logged = `voters [${state.voters}] and learners [${state.learners}]`;
  assert(counted === logged, `at entry ${entries.length} it counts ${counted}, not ${logged}`);
}

/** Election safety and leader completeness (paper, figure 3). `applied` has all applied entries. */
export function violationIn(members: readonly Member[], applied: Database): string | undefined {
  for (const { id, leads, term, log } of members) {
    if (!leads) continue;
    if (members.some((other) => other.leads && other.term === term && other.id !== id))
      return `term ${term} has two leaders`;
    if (members.every((other) => other.term <= term) && !startsWith(log, applied.entries))
      return `n${id} leads the latest term, and lacks an applied entry`;
  }
  return undefined;
}
