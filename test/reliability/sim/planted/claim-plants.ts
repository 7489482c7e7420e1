/** Bugs that break a rule of `claims/table.ts`. Ordinary seeds find them before they lose anything. */
import { type Plant, plant } from "./plant.ts";

export const CLAIM_PLANTS: readonly Plant[] = [
  plant(
    "loser-forgets-vote",
    "a candidate that hears the winner of its term forgets its vote (akka-raft #56)",
    "consensus/raft/follower.ts",
    "raft.becomeFollower(m.term, m.from);",
    "raft.becomeFollower(m.term, m.from); raft.vote = NONE;",
  ),
  plant(
    "own-vote-unrecorded",
    "a candidate does not record its vote for itself (nebula #3415)",
    "consensus/raft/raft.ts",
    "this.vote = this.id;",
    "",
  ),
  plant(
    "matching-entries-cut",
    "a repeated append cuts off entries that match (akka-entity-replication #152)",
    "consensus/raft/log.ts",
    "const fresh = this.#findConflict(entries);",
    "const fresh = 0;",
  ),
  plant(
    "heartbeat-commits-unmatched",
    "a heartbeat commits entries that the follower has not matched (scylladb #9965)",
    "consensus/raft/replicate.ts",
    "Math.min(progress.match, raft.log.committed)",
    "Math.min(progress.next - 1, raft.log.committed)",
  ),
  plant(
    "leader-counts-unsynced",
    "a leader counts its own entries before they are synced (thesis §10.2.1)",
    "consensus/raft/raft.ts",
    "maybeCommit(): boolean {",
    "maybeCommit(): boolean { this.tracker.progress.get(this.id)?.maybeUpdate(this.log.lastIndex);",
  ),
  plant(
    "read-by-lease",
    "a leader trusts its lease, and asks nobody for a read (consul #54)",
    "consensus/raft/leader.ts",
    'raft.tracker.isSingleton || raft.config.readOnly === "leaseBased"',
    "raft.tracker.quorumActive()",
  ),
  plant(
    "record-before-snapshot-file",
    "the log names a snapshot whose file is not there yet",
    "storage/disk/durable-log.ts",
    "await this.#snapshots.save({ meta, data: v2json });",
    "void this.#snapshots.save({ meta, data: v2json });",
  ),
  plant(
    "needed-segment-removed",
    "the segment in which a start would begin is removed",
    "storage/wal/segment.ts",
    "Math.min(needed, segments.length - keep)",
    "needed + 1",
  ),
  plant(
    "page-cleared-early",
    "a commit clears a page that the last durable one still needs",
    "storage/bolt/db.ts",
    "return this.#finish(spill, root, freelist);",
    "const was = this.#meta?.root; const made = this.#finish(spill, root, freelist); " +
      "if (was && was !== root) made.pages.push({ page: was, bytes: new Uint8Array(4096) }); " +
      "return made;",
  ),
  plant(
    "cleared-checkpoint-kept",
    "a start or a snapshot brings back a checkpoint that a renewal has cleared",
    "state/lease/lessor.ts",
    "options.persist || remainingTTL === 0",
    "options.persist && remainingTTL > 0",
  ),
  plant(
    "renewal-falls-short",
    "a renewal gives a lease less time than its answer says",
    "state/lease/lessor.ts",
    "lease.ttlSeconds * 1000;\n    return lease.ttlSeconds;",
    "lease.ttlSeconds * 800;\n    return lease.ttlSeconds;",
  ),
];
