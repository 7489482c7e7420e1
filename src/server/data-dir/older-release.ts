import { EMPTY_BYTES } from "../../common/base/index.ts";
import type { Logger } from "../../common/observe/index.ts";
import { ProtoError } from "../../wire/proto/index.ts";
import {
  DiskError,
  type FileIo,
  type PageFile,
  readEntries,
  type SnapshotFiles,
  type WalContent,
  withPages,
} from "../../storage/disk/index.ts";
import { Audit, isOfOlderRelease, type State } from "../../state/apply/index.ts";
import { isBelow, SEE_GUIDE } from "../../state/cluster/index.ts";
import type { Config } from "../config/index.ts";
import { BootError } from "./refusals.ts";

/** From this cluster version on, etcd has no keys of the v2 API and stores each promotion. */
const WITHOUT_V2 = "3.6.0";

export interface LogFiles {
  readonly io: FileIo;
  readonly walDir: string;
  readonly log: WalContent;
  readonly snapshots: SnapshotFiles;
}

/**
 * Reads the snapshot and the entries of a directory that an older etcd may have written, to find
 * its true members. Undefined if the page file's member list can be trusted. Changes nothing.
 * Throws Unsupported, BootError and DiskError.
 */
export async function auditDirectory(
  state: State,
  { io, walDir, log, snapshots }: LogFiles,
  config: Config,
): Promise<Audit | undefined> {
  const meta = log.snapshot;
  // A restore by etcdctl 3.4 writes a record without voters, and keeps the versions of a newer
  // backup, so the versions do not reveal it.
  const isOldRecord = meta.index > 0 && meta.confState.voters.length === 0;
  if (!isOldRecord && !isOfOlderRelease(state.members)) return undefined;
  let snapshot = { meta, data: EMPTY_BYTES };
  try {
    if (meta.index > 0) snapshot = await snapshots.load(meta);
  } catch (error) {
    const isMissing = error instanceof DiskError && error.code === "ENOENT";
    if (!isMissing && !(error instanceof ProtoError)) throw error;
    if (!isOldRecord && !isBelow(state.members.version, WITHOUT_V2)) return undefined;
    throw lostSnapshot(snapshots.pathOf(meta), meta.index, error);
  }
  const audit = new Audit(state, snapshot, config);
  for await (const entries of readEntries(io, walDir, log)) {
    for (const entry of entries) audit.read(entry);
  }
  return audit;
}

/** Gives the state the members that an audit found. The file gets them with its next commit. */
export async function correctMembers(
  { faults, correction }: Audit,
  {
    state,
    pageFile,
    logger,
  }: { readonly state: State; readonly pageFile: PageFile; readonly logger: Logger },
): Promise<void> {
  await withPages(pageFile, () => state.correct(correction));
  for (const fault of faults) logger.warn("following raft's configuration of members", { fault });
}

function lostSnapshot(path: string, index: number, { message }: Error): BootError {
  return new BootError(
    `cannot read the .snap file of entry ${index}, ${path}, where etcd before 3.6 keeps the ` +
      `members and v2 keys (${message}). Replace this member, or restore a backup with ` +
      `quordutl; ${SEE_GUIDE}`,
  );
}
