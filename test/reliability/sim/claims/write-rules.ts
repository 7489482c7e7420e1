/**
 * Rules for writes that make something else disposable. Any write may survive a power loss from the
 * moment at which it begins, so what takes the other thing's place must be synced before that.
 */
import { basename } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { equalBytes } from "../../../../src/common/base/index.ts";
import type { EntryId } from "../../../../src/consensus/raft/types.ts";
import { snapDatabaseName, snapFileName } from "../../../../src/storage/wal/index.ts";
import { ENTRY_TYPE, type HardState } from "../../../../src/wire/proto/index.ts";
import { PAGE_BYTES } from "../commit-check.ts";
import { DIR } from "../data-dir.ts";
import { type Disk, type SimFile, VIEWS } from "../disk.ts";
import { FOUNDING_TERM } from "./facts.ts";
import { rule } from "./rule.ts";
import { newestCommit, type StoredCommit } from "./stored-database.ts";
import { type EntryHead, StoredLog } from "./stored-log.ts";

/** A disk, and both views of its WAL. */
export interface Stored {
  readonly disk: Disk;
  readonly written: StoredLog;
  readonly synced: StoredLog;
}

type OfEntry = Stored & { readonly entry: EntryHead };
type OfState = Stored & { readonly state: HardState };
type OfFile = Stored & { readonly file: SimFile };
/** Without bytes, the file is cut at the position. */
type OfBytes = OfFile & { readonly position: number; readonly bytes?: Uint8Array };
type OfCommit = OfFile & { readonly commit: StoredCommit; readonly metaPage: number };
type OfName = OfFile & { readonly path: string };

export const followsLog = rule<OfEntry>(
  "an entry leaves no gap in the log (thesis §3.5)",
  ({ written, entry }) => entry.index <= written.last.index + 1,
);

export const cutsOnlyConflicts = rule<OfEntry>(
  "the log is cut only at an uncommitted entry of another term (thesis, figure 3.1)",
  ({ written, entry }) => entry.index > written.hardState.commit && !written.has(entry),
);

export const commitsEarlierChange = rule<OfEntry>(
  "a log has at most one change of the members beyond its commit index (wal/changes.ts)",
  ({ written, entry }) =>
    !isChange(entry) || !written.uncommittedBefore(entry.index).some(isChange),
);

export const keepsTermAndVote = rule<OfState>(
  "the stored term never falls, and the vote of a term never changes (thesis §3.8)",
  ({ written: { hardState: old }, state }) =>
    state.term > old.term || (state.term === old.term && [0n, state.vote].includes(old.vote)),
);

export const commitsOwnEntries = rule<OfState>(
  "the stored commit index never falls, and lies within the log (etcd: raft's loadState)",
  ({ written, state: { commit } }) =>
    commit >= written.hardState.commit && commit <= written.last.index,
);

export const snapshotIsSynced = rule<Stored & { readonly snapshot: EntryId }>(
  "a snapshot record counts only when its file and its database are synced (thesis §5.1)",
  ({ disk, snapshot }) => restores(disk.filesIn(DIR.snap, "synced"), snapshot),
);

export const keepsRecords = rule<OfBytes>(
  "a whole record of the log is never overwritten or cut off (thesis §3.8)",
  ({ written, file, position, bytes }) => {
    const length = written.endOf(file) - position;
    if (length <= 0) return true;
    const over = bytes?.subarray(0, length);
    return over !== undefined && equalBytes(over, file.bytes(position, over.length, "written"));
  },
);

export const keepsUsedPages = rule<OfBytes>(
  "a page is reused or cut off only when a commit without it is synced (bbolt's free list)",
  ({ file, position, bytes }) => {
    const end = position + (bytes?.length ?? Infinity);
    const isHit = (page: number): boolean =>
      page * PAGE_BYTES < end && (page + 1) * PAGE_BYTES > position;
    return !VIEWS.some((view) => newestCommit(file, view)?.pages.some(isHit));
  },
);

export const pagesAreSynced = rule<OfCommit>(
  "a meta page is written only when all pages of its commit are synced (bbolt's commit)",
  ({ file, commit }) => commit.pages.every((page) => file.isSynced(page * PAGE_BYTES, PAGE_BYTES)),
);

export const keepsSyncedCommit = rule<OfCommit>(
  "a commit never goes back in the log, and the other meta page has the last synced one (bbolt)",
  ({ file, commit, metaPage }) => {
    const old = newestCommit(file, "synced");
    if (old === undefined) return true;
    return (
      newestCommit(file, "synced", [1 - metaPage]) === old &&
      commit.position.index >= old.position.index
    );
  },
);

export const staysBehindLog = rule<OfCommit>(
  "the database file contains only entries that the synced log has (etcd: raftNode.start)",
  ({ synced, commit }) => synced.has(commit.position),
);

export const contentIsSynced = rule<OfName>(
  "a file gets its name only when its content is synced (etcd: SaveDBFrom, and the WAL's cut)",
  ({ file }) => file.isSynced(0, file.size),
);

export const replacesForSnapshot = rule<OfName>(
  "the database file is replaced only by that of the synced log's snapshot (etcd: applySnapshot)",
  ({ synced, file, path }) =>
    basename(path) !== "db" ||
    newestCommit(file, "synced")?.position.index === synced.snapshot.index,
);

export const keepsNeededSegments = rule<OfName>(
  "a segment is removed only when a later one begins at or before the synced snapshot record " +
    "(etcd: ReleaseLockTo)",
  ({ synced, file }) => {
    const segments = synced.segments();
    const first = segments.findLastIndex(({ index }) => index <= synced.snapshot.index);
    return !segments.slice(first).some(({ content }) => content === file);
  },
);

export const keepsSnapshotFiles = rule<OfName>(
  "the files of the snapshot from which a start would begin are never removed (thesis §5.1)",
  ({ disk, synced, written, file }) => {
    const left = new Map([...disk.filesIn(DIR.snap, "synced")].filter(([, one]) => one !== file));
    return restores(left, synced.snapshot) && restores(left, written.snapshot);
  },
);

export const startsFromSyncedFiles = rule<Pick<Stored, "synced">>(
  "a start syncs the log and the commit that it has found, since a process that died may not have",
  ({ synced }) => {
    const { disk } = synced;
    const { last, hardState } = new StoredLog(disk, "written");
    const file = disk.file(`${DIR.snap}/db`);
    return (
      isDeepStrictEqual([last, hardState], [synced.last, synced.hardState]) &&
      disk.filesIn(DIR.snap, "synced").get("db") === file &&
      (file.isDamaged || newestCommit(file, "synced") === newestCommit(file, "written"))
    );
  },
);

function isChange({ type, term }: EntryHead): boolean {
  return type !== ENTRY_TYPE.normal && term > FOUNDING_TERM;
}

/** Whether these files of the snapshot directory have the state of a snapshot record. */
function restores(files: ReadonlyMap<string, SimFile>, { index, term }: EntryId): boolean {
  const reaches = (file: SimFile | undefined): boolean =>
    file !== undefined &&
    (file.isDamaged || (newestCommit(file, "synced")?.position.index ?? 0) >= index);
  const databases = [files.get("db"), files.get(snapDatabaseName(index))];
  return index === 0 || (files.has(snapFileName(term, index)) && databases.some(reaches));
}
