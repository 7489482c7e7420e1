import type { Storage } from "./storage.ts";
import { isLocalTarget, type Logger, NONE } from "./types.ts";

/** How reads are made linearizable: by asking a quorum, or by relying on the leader's clock. */
export type ReadOnlyOption = "safe" | "leaseBased";

export interface RaftConfig {
  /** The id of this member. It must not be 0, or one of the two ids of local storage. */
  readonly id: bigint;
  /**
   * Ticks without a leader before an election. The actual time is random, and up to twice as long.
   */
  readonly electionTicks: number;
  readonly heartbeatTicks: number;
  readonly storage: Storage;
  /**
   * The highest index that was applied before a restart. Entries up to this one are not returned
   * again.
   */
  readonly applied?: number;
  /** Returns a random integer in [0, bound). */
  readonly random: (bound: number) => number;
  readonly logger?: Logger;
  /**
   * Limit of the entries in one append message, in bytes. An entry that is larger is sent alone.
   */
  readonly messageBytesMax: number;
  /** Limit of committed entries that are being applied, in bytes. Default: messageBytesMax. */
  readonly committedBytesMax?: number;
  /** Limit of proposed data that is not committed yet, in bytes. Above it proposals are dropped. */
  readonly uncommittedBytesMax?: number;
  /** Limit of append messages to a follower that are not acknowledged yet. */
  readonly inflightMessagesMax: number;
  /** Limit of the data in those messages, in bytes; at least messageBytesMax. */
  readonly inflightBytesMax?: number;
  /**
   * If true, a Ready hands out its writes and committed entries as messages to the local storage.
   * The owner steps their responses when the work is done, and never calls `advance`.
   */
  readonly asyncStorageWrites?: boolean;
  /** A leader steps down if no quorum has answered within an election timeout. */
  readonly checkQuorum?: boolean;
  /**
   * If true, a member asks whether it could win an election before it raises its term. Without
   * that, a member that cannot win would still force the leader to step down.
   */
  readonly preVote?: boolean;
  readonly readOnly?: ReadOnlyOption;
  /** Accepts any configuration change. The application must know that the change is valid. */
  readonly disableConfChangeValidation?: boolean;
  /** A leader steps down after it has applied its own removal or demotion. */
  readonly stepDownOnRemoval?: boolean;
  /**
   * If true, a follower acknowledges no entry beyond those that the leader's message has named.
   * etcd's raft answers with its commit index, which ends a leader whose log has become shorter.
   * The lower index is as true, and the leader goes on from there.
   */
  readonly acknowledgesOnlySent?: boolean;
  /**
   * If true, a leader repeats an unanswered probe without its entries. etcd's raft repeats the
   * entries with each answer to a heartbeat. On a slow link those copies queue up behind the first.
   */
  readonly repeatsProbesEmpty?: boolean;
}

/** Throws an Error if the configuration is invalid. */
export function checkConfig(config: RaftConfig): void {
  const problem = configProblem(config);
  if (problem !== undefined) throw new Error(problem);
}

function configProblem(config: RaftConfig): string | undefined {
  if (config.id === NONE) return "cannot use none as id";
  if (isLocalTarget(config.id)) return "cannot use local target as id";
  if (config.heartbeatTicks <= 0) return "heartbeat tick must be greater than 0";
  if (config.electionTicks <= config.heartbeatTicks) {
    return "election tick must be greater than heartbeat tick";
  }
  if (config.inflightMessagesMax <= 0) return "max inflight messages must be greater than 0";
  if ((config.inflightBytesMax ?? Infinity) < config.messageBytesMax) {
    return "max inflight bytes must be >= max message size";
  }
  if (config.readOnly === "leaseBased" && config.checkQuorum !== true) {
    return "CheckQuorum must be enabled when ReadOnlyOption is ReadOnlyLeaseBased";
  }
  return undefined;
}
