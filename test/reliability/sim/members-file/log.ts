import { MemoryStorage } from "../../../../src/consensus/raft/index.ts";
import type { Bootstrap } from "../../../../src/server/bootstrap/index.ts";
import { type Roster, writeChange } from "../../../../src/state/cluster/index.ts";
import { encodeConfChange, ENTRY_TYPE } from "../../../../src/wire/proto/index.ts";

/** What a member has on its disk. It is never compacted, and each start applies all of it. */
export interface Log extends Readonly<Bootstrap["ids"]> {
  readonly storage: MemoryStorage;
  /** The members that were applied last, as the database file would have them. */
  roster?: Roster;
  /** The cluster of which a takeover has made this one. */
  replacedId?: bigint;
  /** Set if a person has made this a second history, which `mistakes.ts` judges. */
  isStray?: boolean;
}

export function copyOf(log: Log): Log {
  const storage = new MemoryStorage();
  storage.append(
    log.storage.entries({ from: 1, to: log.storage.lastIndex + 1, bytesMax: Infinity })!,
  );
  storage.setHardState(log.storage.initialState().hardState!);
  return { ...log, storage };
}

/** Commits the removal of all other members, as `--force-new-cluster` does. */
export function force(log: Log): void {
  const { storage, roster, memberId } = log;
  const hardState = storage.initialState().hardState!;
  for (const { id } of roster!.members.filter((member) => member.id !== memberId)) {
    const data = encodeConfChange({ ...writeChange({ kind: "remove", id }), id: 0n });
    const position = { term: hardState.term, index: storage.lastIndex + 1 };
    storage.append([{ ...position, type: ENTRY_TYPE.confChange, data }]);
  }
  storage.setHardState({ ...hardState, commit: storage.lastIndex });
  log.isStray = true;
}
