import { assert } from "../../common/base/index.ts";
import type { Inflights } from "./inflights.ts";

/**
 * How the leader sends to a follower. "probe": one append message at a time, until the leader knows
 * where the logs are equal. "replicate": append messages follow without waiting. "snapshot": the
 * follower needs entries that the leader no longer has, and no entries are sent until it has the
 * snapshot.
 */
export type ProgressState = "probe" | "replicate" | "snapshot";

/** What the leader knows about one follower's log. It applies to the leader's current term only. */
export class Progress {
  /** The logs are known to be equal up to this index. */
  match = 0;
  /**
   * The next entry to send. Entries between `match` and `next` were sent and are not acknowledged.
   * Invariant: next > match.
   */
  next: number;
  /** The highest commit index that was sent to the follower. */
  sentCommit = 0;
  state: ProgressState = "probe";
  /** The index of the snapshot that was sent, in state "snapshot". */
  pendingSnapshot = 0;
  /** The last entry that was sent in state "probe". 0 if `extendProbe` has nothing to extend. */
  probeEnd = 0;
  /** Whether the follower has answered since the last quorum check. Always true for the leader. */
  recentActive = false;
  /**
   * While true, no append messages are sent: a probe is unanswered, the window is full, or a
   * snapshot has just been sent. Progress of the follower clears it. So does an answer to a
   * heartbeat, except during a probe with `repeatsProbesEmpty`.
   */
  paused = false;
  readonly inflights: Inflights;
  isLearner: boolean;

  constructor(start: { next: number; inflights: Inflights; isLearner: boolean }) {
    this.next = start.next;
    this.inflights = start.inflights;
    this.isLearner = start.isLearner;
  }

  /** A copy whose `isLearner` can change without affecting the original. Both share `inflights`. */
  clone(): Progress {
    const { next, inflights, isLearner } = this;
    return Object.assign(new Progress({ next, inflights, isLearner }), this);
  }

  becomeProbe(): void {
    // If the follower has the snapshot, its log reaches that index.
    const known = this.state === "snapshot" ? this.pendingSnapshot : 0;
    this.#reset("probe");
    this.next = Math.max(this.match, known) + 1;
    this.sentCommit = Math.min(this.sentCommit, this.next - 1);
  }

  becomeReplicate(): void {
    this.#reset("replicate");
    this.next = this.match + 1;
  }

  becomeSnapshot(index: number): void {
    this.#reset("snapshot");
    this.pendingSnapshot = index;
    this.next = index + 1;
    this.sentCommit = index;
  }

  #reset(state: ProgressState): void {
    this.paused = false;
    this.pendingSnapshot = 0;
    this.probeEnd = 0;
    this.state = state;
    this.inflights.reset();
  }

  /** Notes that `count` entries from `next` on were sent. They have `bytes` of data. */
  sentEntries(count: number, bytes: number): void {
    assert(this.state !== "snapshot", "entries sent while a snapshot is under way");
    if (this.state === "probe") {
      if (count === 0) return;
      this.paused = true;
      this.probeEnd = this.next + count - 1;
      return;
    }
    if (count > 0) {
      this.next += count;
      this.inflights.add(this.next - 1, bytes);
    }
    this.paused = this.inflights.isFull;
  }

  /** Whether sending this commit index could raise the follower's. */
  canBumpCommit(commit: number): boolean {
    return commit > this.sentCommit && this.sentCommit < this.next - 1;
  }

  /** Notes that the follower has all entries up to `index`. Returns false if that was known. */
  maybeUpdate(index: number): boolean {
    if (index <= this.match) return false;
    this.match = index;
    this.next = Math.max(this.next, index + 1);
    this.paused = false;
    return true;
  }

  /**
   * Lowers `next`, because the follower has refused the append message whose entries followed the
   * index `rejected`. `hint` is the highest index up to which the logs may be equal. Returns false,
   * and changes nothing, if the refusal is outdated because messages were repeated or reordered.
   */
  maybeDecrease(rejected: number, hint: number): boolean {
    if (this.state === "replicate") {
      if (rejected <= this.match) return false;
      this.next = this.match + 1;
    } else {
      // Probes are sent one at a time, so only the last one can be refused.
      if (this.next - 1 !== rejected) return false;
      this.next = Math.max(Math.min(rejected, hint + 1), this.match + 1);
      this.paused = false;
    }
    this.sentCommit = Math.min(this.sentCommit, this.next - 1);
    return true;
  }

  /** Whether append messages must wait. */
  get isPaused(): boolean {
    return this.paused || this.state === "snapshot";
  }
}
