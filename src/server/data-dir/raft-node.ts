import type { Logger } from "../../common/observe/index.ts";
import type { OpenedWal } from "../../storage/disk/index.ts";
import type { State } from "../../state/apply/index.ts";
import { confStateOf } from "../../state/cluster/index.ts";
import { MemoryStorage, RawNode } from "../../consensus/raft/index.ts";
import type { Config } from "../config/index.ts";
import type { Host } from "../process/index.ts";
import { raftLog } from "./raft-log.ts";

/** The bound of one append message (etcd: `maxSizePerMsg`). */
const MESSAGE_BYTES_MAX = 1024 * 1024;
/**
 * A follower applies entries while it writes them, so it keeps up through a slow write for as long
 * as the leader may send more (etcd: `maxInflightMsgs`, 512).
 */
const INFLIGHT_MESSAGES_MAX = 4096;
/**
 * The most bytes of entries that one follower may have unacknowledged, so that a slow follower
 * cannot use up the leader's memory.
 */
const INFLIGHT_BYTES_MAX = 8 * 1024 * 1024;

/**
 * The log as raft has it in memory, and the index of its snapshot. Entries up to that index are not
 * in `storage`: the page file holds their effects.
 */
export interface RestoredLog {
  readonly storage: MemoryStorage;
  readonly snapshotIndex: number;
}

/** Fills raft's memory of the log from the files. */
export async function restoreLog(
  state: State,
  opened: OpenedWal | undefined,
  { config, logger }: { readonly config: Config; readonly logger: Logger },
): Promise<RestoredLog> {
  const storage = new MemoryStorage();
  if (opened === undefined) return { storage, snapshotIndex: 0 };
  const { index, term } = opened.snapshot;
  const confState = confStateOf(state.members.allKnown());
  storage.applySnapshot({ meta: { index, term, confState }, data: new Uint8Array(0) });
  state.appliedIndex = index;
  // The first write of this log was torn. Its entries are ignored: none was acknowledged, and
  // founders may be missing from them.
  if (opened.hardState === undefined && index === 0) return { storage, snapshotIndex: 0 };
  if (config.forceNewCluster) {
    const { forceNewCluster } = await import("./force-new-cluster.ts");
    await forceNewCluster(opened, storage, { state, logger });
    return { storage, snapshotIndex: index };
  }
  if (opened.hardState !== undefined) storage.setHardState(opened.hardState);
  for await (const entries of opened.entries()) storage.append(entries);
  return { storage, snapshotIndex: index };
}

export function newNode(
  id: bigint,
  { storage, snapshotIndex }: RestoredLog,
  { config, logger }: { readonly config: Config; readonly logger: Logger },
  { random }: Host,
): RawNode {
  return new RawNode({
    id,
    electionTicks: Math.floor(config.electionMs / config.tickMs),
    heartbeatTicks: 1,
    storage,
    applied: snapshotIndex,
    random,
    messageBytesMax: MESSAGE_BYTES_MAX,
    inflightMessagesMax: INFLIGHT_MESSAGES_MAX,
    inflightBytesMax: INFLIGHT_BYTES_MAX,
    asyncStorageWrites: true,
    stepDownOnRemoval: true,
    acknowledgesOnlySent: true,
    repeatsProbesEmpty: true,
    checkQuorum: true,
    preVote: config.preVote,
    logger: raftLog(logger),
  });
}
