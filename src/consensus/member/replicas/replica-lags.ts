import type { MemberRole } from "../../../state/cluster/index.ts";
import type { RawNode } from "../../raft/index.ts";
import type { NetworkPort, TimePort } from "../ports.ts";

/** How far the log of a replica is behind, as its leader sees it. */
export interface ReplicaLag {
  /**
   * The time since the replica was last known to have every committed entry. It grows while the
   * replica is absent, even if nobody writes. A new leader counts from its election.
   */
  readonly ms: number;
  /** The committed entries that it lacks. Undefined until it has confirmed one to this leader. */
  readonly entries: number | undefined;
}

export interface ReplicaLagsOptions {
  readonly node: Pick<RawNode, "status">;
  readonly network: Pick<NetworkPort, "activeSince">;
  readonly time: Pick<TimePort, "now">;
  readonly roleOf: (id: bigint) => MemberRole | undefined;
}

/** The commit index at some time. */
interface Mark {
  readonly commit: number;
  readonly at: number;
}

/**
 * Times the replicas of a leader. Under load a replica never has the newest entry, so the leader
 * marks its commit index, and sets a new mark when the replica has reached that one. A steady delay
 * therefore shows as up to twice its length.
 */
export class ReplicaLags {
  readonly #options: ReplicaLagsOptions;
  readonly #marks = new Map<bigint, { readonly reached: Mark; readonly next: Mark }>();

  constructor(options: ReplicaLagsOptions) {
    this.#options = options;
  }

  /** Undefined unless this member leads, and `id` is a replica. */
  of(id: bigint): ReplicaLag | undefined {
    const { node, time } = this.#options;
    const { progress, commit } = node.status();
    const [marks, match] = [this.#marks.get(id), progress.get(id)?.match];
    if (marks === undefined || match === undefined) return undefined;
    const entries = match === 0 ? undefined : Math.max(0, commit - match);
    return { ms: Math.round(time.now() - marks.reached.at), entries };
  }

  /** To be called with each tick of raft's clock. Only a leader has the progress of members. */
  ticked(): void {
    const { node, network, time, roleOf } = this.#options;
    const { progress, commit } = node.status();
    const isReplica = (id: bigint): boolean =>
      progress.get(id)?.isLearner === true && roleOf(id) === "replica";
    for (const id of this.#marks.keys()) if (!isReplica(id)) this.#marks.delete(id);
    for (const [id, { match }] of progress) {
      if (!isReplica(id)) continue;
      const now = { commit, at: time.now() };
      const next = this.#marks.get(id)?.next;
      const has = (mark: Mark): boolean =>
        match >= mark.commit && network.activeSince(id) !== undefined;
      if (next === undefined || has(now)) this.#marks.set(id, { reached: now, next: now });
      else if (has(next)) this.#marks.set(id, { reached: next, next: now });
    }
  }
}
