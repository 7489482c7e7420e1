/** A member's state as an immutable value, and the production applier that leads to the next one. */
import assert from "node:assert/strict";
import { Applier, type ApplierOptions } from "../../../../src/consensus/member/writes/applier.ts";
import type { RawNode } from "../../../../src/consensus/raft/index.ts";
import { changeMembers } from "../../../../src/state/apply/member-change.ts";
import type { Members, Roster } from "../../../../src/state/cluster/index.ts";
import {
  type ConfChange,
  type ConfState,
  decodeConfChange,
  ENTRY_TYPE,
  type Entry,
} from "../../../../src/wire/proto/index.ts";
import { membersWith } from "../roster.ts";
import { intern } from "../values.ts";

/** Keys are left out: members that have applied the same entries have the same keys. */
export interface Database {
  /** All entries that it contains, from index 1 on. They are interned. */
  readonly entries: readonly Entry[];
  readonly roster: Roster;
  /** The database before the last entry. */
  readonly previous: Database | undefined;
}

export const EMPTY_DATABASE: Database = intern({
  entries: [],
  roster: { members: [], removedIds: [] },
  previous: undefined,
});

export const isChange = ({ type }: Entry): boolean => type !== ENTRY_TYPE.normal;

/** Entries are compared by identity, so their fields need one order, whoever has made them. */
export function internEntry({ term, index, type, data }: Entry): Entry {
  return intern({ term, index, type, data });
}

const ignore = (): void => {};

/** What the applier needs for clients, metrics and pauses, none of which the model has. */
const IDLE_PARTS = {
  proposals: {},
  metrics: { applied: { observe: ignore } },
  history: { record: ignore },
  time: { now: () => 0, turnIsSpent: () => false },
  requestLog: { limitMs: Infinity },
  events: { termBegins: ignore, membersChanged: ignore, applied: ignore, betweenBatches: ignore },
  reply: ignore,
  flush: ignore,
};

/** Applies an interned entry, which may change `node`. After a start, the database may have it. */
export async function apply(database: Database, entry: Entry, node: RawNode): Promise<Database> {
  const isReplayed = entry.index <= database.entries.length;
  const members: Members | undefined = isChange(entry) ? membersWith(database.roster) : undefined;
  const state = {
    members,
    request: {},
    apply: () => ({}),
    applyConfChange: ({ data }: Entry, toRaft: (change: ConfChange) => ConfState) => {
      const rules = { members: members!, isReplayed, learnersMax: Infinity, toRaft };
      return changeMembers(decodeConfChange(data), rules).changed;
    },
  };
  await new Promise<void>((done, stopProcess) => {
    const options = { node, state, stopProcess, ...IDLE_PARTS };
    new Applier(options as unknown as ApplierOptions).push([entry], done);
  });
  if (isReplayed) {
    assert(database.entries[entry.index - 1] === entry, "it replays another entry than it applied");
    return database;
  }
  assert(entry.index === database.entries.length + 1, "it skips an entry");
  const roster = intern(members?.roster() ?? database.roster);
  return intern({ entries: [...database.entries, entry], roster, previous: database });
}

export function startsWith(all: readonly Entry[], prefix: readonly Entry[]): boolean {
  return all === prefix || prefix.every((entry, at) => all[at] === entry);
}

/** The later of two databases of one history; undefined if they are of two. */
export function laterOf(a: Database, b: Database): Database | undefined {
  if (a.entries.length < b.entries.length) return laterOf(b, a);
  return startsWith(a.entries, b.entries) ? a : undefined;
}
