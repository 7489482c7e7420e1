import type { Prng } from "../../../../src/common/base/index.ts";
import { MemoryStorage } from "../../../../src/consensus/raft/index.ts";
import type { Bootstrap } from "../../../../src/server/bootstrap/index.ts";
import { forceNewCluster } from "../../../../src/server/data-dir/force-new-cluster.ts";
import type { Roster } from "../../../../src/state/cluster/index.ts";
import {
  createWal,
  type LogBatch,
  openWal,
  readWal,
  walExists,
  type WalFiles,
} from "../../../../src/storage/disk/index.ts";
import { ENTRY_TYPE } from "../../../../src/wire/proto/index.ts";
import { Violation } from "../backup/world.ts";
import { DIR, drawSurvival, newDisk } from "../data-dir.ts";
import type { Disk } from "../disk.ts";
import { DiskCalls } from "../disk-calls.ts";

const SEGMENT_BYTES = 8192;
/** A power cut falls into one of so many file calls from the beginning of a write. */
const CUT_CALLS = 3;

/** What a member has on its disk. It is never compacted, and each start applies all of it. */
export interface Log extends Readonly<Bootstrap["ids"]> {
  /** The files of the production WAL; undefined before the first start. */
  files?: Disk;
  /** The last entry and the members that the database file would have. It lags by up to a tick. */
  storedIndex?: number;
  roster?: Roster;
  /** The cluster of which a takeover has made this one. */
  replacedId?: bigint;
  /** Set if a person has made this a second history, which `mistakes.ts` judges. */
  isStray?: boolean;
}

export const copyOf = (log: Log): Log => ({ ...log, files: log.files!.copy() });

/** The log of a running member. Its file calls take no simulated time. */
export class OpenLog {
  readonly storage = new MemoryStorage();
  readonly #log: Log;
  #wal!: WalFiles;
  #duringCall = ignore;

  private constructor(log: Log) {
    this.#log = log;
  }

  /** Reads the files as a start does. Throws Violation if they are not safe to start from. */
  static async open(log: Log, { isForced }: { readonly isForced: boolean }): Promise<OpenLog> {
    const open = new OpenLog(log);
    const disk = (log.files ??= newDisk());
    const time = { sleep: async () => open.#duringCall(), pass: ignore, callMs: () => 0 };
    const io = new DiskCalls({
      disk,
      time,
      seed: 1,
      fault: undefined,
      onEnd: ignore,
      isBrief: true,
    });
    const options = { ...WAL_OPTIONS, io };
    if (!(await walExists(io, DIR.wal))) {
      open.#wal = await createWal(options, { nodeId: log.memberId, clusterId: log.clusterId });
      return open;
    }
    const found = await readWal(io, DIR.wal);
    const opened = await openWal(options, found);
    const { storage } = open;
    const { hardState } = opened;
    const { storedIndex = 0, roster } = log;
    open.#wal = opened.wal;
    if (storedIndex > opened.lastIndex) throw new Violation("the log has lost an applied entry");
    if (hardState === undefined) return open;
    if (isForced) {
      const state = { storedIndex, members: { allKnown: () => roster!.members } };
      await forceNewCluster(opened, storage, { state, logger: { info: ignore, warn: ignore } });
      log.isStray = true;
      return open;
    }
    for await (const entries of opened.entries()) storage.append(entries);
    checkChanges(storage, found.hardState!.commit);
    storage.setHardState({ ...hardState, commit: Math.max(hardState.commit, storedIndex) });
    return open;
  }

  /** Simulated time must stand still until this has resolved. */
  write(batch: LogBatch): Promise<void> {
    return this.#wal.append(batch);
  }

  /** Leaves the files as after a power cut during this write, or right after it. */
  async losePowerIn(batch: LogBatch, random: Prng): Promise<void> {
    const files = this.#log.files!;
    let calls = random.below(CUT_CALLS);
    this.#duringCall = () => {
      if (calls-- === 0) this.#log.files = files.afterPowerLoss(drawSurvival(random));
    };
    await this.#wal.append(batch);
  }
}

/** Its pauses never end, so no zeros are written ahead. */
const WAL_OPTIONS = {
  directory: DIR.wal,
  segmentBytes: SEGMENT_BYTES,
  time: { now: () => 0, sleep: () => new Promise<void>(ignore) },
  mayBlock: () => false,
};

/** Goes by the commit index in the files, as etcd would. The founders, in term 1, are one change. */
function checkChanges(storage: MemoryStorage, commit: number): void {
  if (commit === storage.lastIndex) return;
  const changes = storage
    .entries({ from: commit + 1, to: storage.lastIndex + 1, bytesMax: Infinity })!
    .filter(({ type }) => type !== ENTRY_TYPE.normal);
  if (changes.length > 1 && changes.at(-1)!.term > 1)
    throw new Violation(`a log has ${changes.length} changes beyond its commit index ${commit}`);
}

function ignore(): void {}
