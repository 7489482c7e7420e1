import { describeProgress } from "./describe.ts";
import { payloadBytes } from "./entries.ts";
import type { Progress } from "./progress.ts";
import type { Raft } from "./raft.ts";
import { type Entry, hex, MESSAGE_TYPE, message, panic } from "./types.ts";

/** The leader's messages to its followers: appends, snapshots and heartbeats. */

/** A probe is extended up to this size. These bytes may be sent again after its answer. */
const EXTENDED_PROBE_BYTES_MAX = 64 * 1024;

/** Sends entries, or only the commit index, to all members that can take them. */
export function broadcastAppend(raft: Raft): void {
  for (const [to, progress] of raft.others()) maybeSendAppend(raft, to, progress, { empty: true });
}

/**
 * Sends the next entries to a member, unless its progress is paused; tries a snapshot if the log no
 * longer has them. A message without entries still has the commit index, and is sent only if
 * `empty`. Returns whether a message was sent.
 */
export function maybeSendAppend(
  raft: Raft,
  to: bigint,
  progress: Progress,
  { empty }: { empty: boolean },
): boolean {
  if (progress.isPaused) return false;
  const { log } = raft;
  const index = progress.next - 1;
  const logTerm = log.term(index);
  const entries = logTerm === undefined ? undefined : nextEntries(raft, progress);
  if (logTerm === undefined || entries === undefined) return maybeSendSnapshot(raft, to, progress);
  if (entries.length === 0 && !empty) return false;
  const commit = log.committed;
  raft.send(message({ type: MESSAGE_TYPE.app, to, index, logTerm, entries, commit }));
  progress.sentEntries(entries.length, payloadBytes(entries));
  progress.sentCommit = commit;
  return true;
}

/**
 * Asks a member again whether its log matches, with an append that has no entries. The progress
 * stays paused. If the first probe is only slow, it arrives first and its answer counts. If it was
 * lost, the answer to this append makes the leader send the entries again.
 *
 * `sentCommit` stays as it is, because an append commits no entries beyond its own.
 */
export function repeatProbe(raft: Raft, to: bigint, progress: Progress): void {
  const index = progress.next - 1;
  const logTerm = raft.log.term(index);
  if (logTerm === undefined) return void maybeSendSnapshot(raft, to, progress);
  const commit = raft.log.committed;
  raft.send(message({ type: MESSAGE_TYPE.app, to, index, logTerm, commit }));
  // The extension comes second: without a stream, the transport drops an append behind entries.
  extendProbe(raft, to, progress);
}

/**
 * Sends the entries after an unanswered probe, and the commit index, if the member lacks little.
 * A member answers a probe only after a write to its disk, but applies entries before that. So a
 * member with a slow disk can answer its clients right after an election.
 *
 * A member that has acknowledged entries in this term gets no extension. Its probe follows a loss,
 * and without a stream, a useless extension would make the transport drop the entries again.
 */
function extendProbe(raft: Raft, to: bigint, progress: Progress): void {
  const { log } = raft;
  const { next, probeEnd: index } = progress;
  if (index < next || progress.match > 0) return;
  const lacking = log.entries(next, EXTENDED_PROBE_BYTES_MAX)!;
  if (lacking.at(-1)!.index < log.lastIndex || payloadBytes(lacking) > EXTENDED_PROBE_BYTES_MAX) {
    progress.probeEnd = 0;
    return;
  }
  const entries = lacking.slice(index + 1 - next);
  const logTerm = log.term(index)!;
  raft.send(
    message({ type: MESSAGE_TYPE.app, to, index, logTerm, entries, commit: log.committed }),
  );
  progress.probeEnd = log.lastIndex;
}

/**
 * The next entries for a member; undefined if they are compacted. While its window is full there
 * are none, so that the leader sends an empty append now and then. The answer to that opens the
 * window even if all messages in it were lost.
 */
function nextEntries(raft: Raft, progress: Progress): readonly Entry[] | undefined {
  if (progress.state === "replicate" && progress.inflights.isFull) return [];
  return raft.log.entries(progress.next, raft.config.messageBytesMax);
}

/**
 * Sends the latest snapshot, because the log no longer has the member's next entry. Sends nothing,
 * and returns false, if the member has not answered recently or no snapshot is available.
 */
function maybeSendSnapshot(raft: Raft, to: bigint, progress: Progress): boolean {
  const { log, logger, id } = raft;
  if (!progress.recentActive) {
    logger.debug?.(`ignore sending snapshot to ${hex(to)} since it is not recently active`);
    return false;
  }
  const snapshot = log.snapshot();
  if (snapshot === undefined) {
    logger.debug?.(
      `${hex(id)} failed to send snapshot to ${hex(to)} ` +
        "because snapshot is temporarily unavailable",
    );
    return false;
  }
  const { index, term } = snapshot.meta;
  if (index === 0) panic("need non-empty snapshot");
  logger.debug?.(
    `${hex(id)} [firstindex: ${log.firstIndex}, commit: ${log.committed}] sent ` +
      `snapshot[index: ${index}, term: ${term}] to ${hex(to)} [${describeProgress(progress)}]`,
  );
  progress.becomeSnapshot(index);
  logger.debug?.(
    `${hex(id)} paused sending replication messages to ${hex(to)} [${describeProgress(progress)}]`,
  );
  raft.send(message({ type: MESSAGE_TYPE.snap, to, snapshot }));
  return true;
}

/** Sends heartbeats to all members. Their answers also confirm the reads that wait. */
export function broadcastHeartbeat(raft: Raft): void {
  const context = raft.reads.heartbeatContext();
  for (const [to, progress] of raft.others()) {
    // The commit index must not exceed what the member is known to have. Otherwise it could commit
    // entries that differ from the leader's.
    const commit = Math.min(progress.match, raft.log.committed);
    raft.send(message({ type: MESSAGE_TYPE.heartbeat, to, commit, context }));
    progress.sentCommit = commit;
  }
}
