import type { ConfChange, ConfState, ErrorName } from "../../wire/proto/index.ts";
import {
  carryOut,
  type Change,
  type ChangeEffect,
  type Members,
  readChange,
  refusalOf,
} from "../cluster/index.ts";

/** The outcome of a configuration change. */
export interface MemberChange extends ChangeEffect {
  /** The id of the request. Its proposer waits for the outcome. */
  readonly id: bigint;
  readonly change: Change;
  /** Why the change was refused; undefined when it was applied. */
  readonly error: ErrorName | undefined;
  /** Whether the page file had the change already, when the log was replayed after a restart. */
  readonly isReplayed: boolean;
}

interface ChangeRules {
  readonly members: Members;
  /**
   * Whether the entry is replayed. Raft started with the members in the page file, so it must not
   * get such a change again.
   */
  readonly isReplayed: boolean;
  readonly learnersMax: number;
  /** Gives raft the change, and returns raft's new configuration. */
  readonly toRaft: (change: ConfChange) => ConfState;
}

/**
 * Applies a configuration change to the member list and to raft. When the change is refused, raft
 * gets it with node id 0, which changes nothing. A replayed change is given neither to the member
 * list nor to raft. Throws PageMiss, and has changed nothing then.
 */
export function changeMembers(
  conf: ConfChange,
  { members, isReplayed, learnersMax, toRaft }: ChangeRules,
): { readonly changed: MemberChange; readonly confState?: ConfState } {
  const change = readChange(conf);
  const nothing = { error: undefined, set: undefined, removed: undefined };
  const same = { id: conf.id, change, isReplayed, ...nothing };
  if (isReplayed) return { changed: same };
  const error = refusalOf(change, members, { learnersMax });
  if (error !== undefined) {
    toRaft({ ...conf, nodeId: 0n });
    return { changed: { ...same, error } };
  }
  const effect = carryOut(change, members);
  return { changed: { ...same, ...effect }, confState: toRaft(conf) };
}
