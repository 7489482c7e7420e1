/**
 * The places in quord that correspond to etcd's failpoints. They are edits that only the test
 * bundle gets, and they call `gofail.ts`. A failpoint that is not set adds no turn and no `await`.
 */
import type { Edit } from "../../lib/editing/edits.ts";

interface Failpoint {
  readonly name: string;
  /** Every failpoint can end the process, but only some places can wait. */
  readonly canSleep: boolean;
  readonly edit: Edit;
}

/** An edit in which `HERE` marks the place for a failpoint's code. */
type Place = Edit;

const within = (file: string, find: string, replace: string): Place => ({ file, find, replace });
const before = (file: string, find: string): Place => within(file, find, "HERE; $&");
const after = (file: string, find: string): Place => within(file, find, "$& HERE;");

function fill(place: Place, code: string): Edit {
  return { ...place, replace: place.replace.replace("HERE", code) };
}

function crash(name: string, place: Place): Failpoint {
  return { name, canSleep: false, edit: fill(place, `gofail.reach("${name}")`) };
}

/** The place must wait for the value of `HERE`, if that is a promise. */
function crashOrSleep(name: string, place: Place): Failpoint {
  return { ...crash(name, place), canSleep: true };
}

/**
 * A compaction of etcd commits its own steps, whereas quord leaves them to the usual commits. So
 * the compaction stops at this place, and the crash comes when its work so far is on the disk.
 */
function crashWhenStored(name: string, place: Place): Failpoint {
  return { name, canSleep: false, edit: fill(place, `yield* gofail.hold("${name}")`) };
}

const WAL = "storage/disk/wal-files.ts";
const PAGE_FILE = "storage/disk/page-file.ts";
const COMPACTION = "storage/mvcc/compaction/compaction.ts";
const LOOP = "consensus/member/raft-loop.ts";
const APPLIER = "consensus/member/writes/applier.ts";
const COMMITTER = "consensus/member/storage/page-committer.ts";
const MAINTENANCE = "consensus/member/storage/maintenance.ts";
const RECEIVED = "consensus/member/storage/received-snapshots.ts";
const SNAPSHOTTER = "consensus/member/storage/log-snapshotter.ts";
const WATCH = "server/api/handlers/watch-call.ts";

const WAIT = "{ const sleep = HERE; if (sleep) await sleep; }";
const SAVE = "await this.#save(jobs);";
const EXCHANGE = "this.#exchange(snapshot, restored);";
const FINISH = "yield* retry(() => this.#state.meta.put(FINISHED, revisionKey(job.revision, 0)));";

export const FAILPOINTS: readonly Failpoint[] = [
  crashOrSleep("raftBeforeSave", within(WAL, SAVE, `${WAIT} $&`)),
  crashOrSleep("raftAfterSave", within(WAL, SAVE, `$& ${WAIT}`)),
  crash(
    "raftBeforeLeaderSend",
    within(LOOP, "// The messages are sent first", "if (write && this.#position().leads) HERE; $&"),
  ),
  crash(
    "raftBeforeFollowerSend",
    within(LOOP, "for (const m of responses) {", "if (!this.#position().leads) HERE; $&"),
  ),

  crashOrSleep(
    "beforeApplyOneConfChange",
    within(
      APPLIER,
      "#applyEntry(entry: Entry): Promise<void> | undefined {",
      `$&
        const sleep = entry.type === ENTRY_TYPE.normal ? undefined : HERE;
        return sleep ? sleep.then(() => this.#applyNow(entry)) : this.#applyNow(entry);
      }
      #applyNow(entry: Entry) {`,
    ),
  ),
  // quord has no buffer to write back. Its writes become visible to clients between these places.
  crash("beforeWritebackBuf", before(APPLIER, "this.#options.reply(applied);")),
  crash("afterWritebackBuf", after(APPLIER, "this.#options.flush();")),

  crash("commitBeforePreCommitHook", before(COMMITTER, "await this.#options.slicer.retry(")),
  crash("commitAfterPreCommitHook", before(PAGE_FILE, "await this.#writePages(commit.pages);")),
  crash("beforeCommit", before(PAGE_FILE, "await this.#writeAt(commit.meta.bytes,")),
  crash("afterCommit", before(PAGE_FILE, "this.#reader.commitEnds();")),
  // quord's transaction is always open. What lies between two commits is the cut of the file.
  crash("beforeStartDBTxn", before(COMMITTER, "await this.#cut();")),
  crash("afterStartDBTxn", after(COMMITTER, "await this.#cut();")),

  // quord moves pages within the file where etcd copies, and cuts the file where etcd renames.
  crash("defragBeforeCopy", after(MAINTENANCE, "metrics.storage.defragmenting++;")),
  crash("defragBeforeRename", before(MAINTENANCE, "pages.requestCut();")),

  crash(
    "compactBeforeCommitScheduledCompact",
    after(COMPACTION, "meta.put(SCHEDULED, revisionKey(revision, 0));"),
  ),
  crashWhenStored("compactAfterCommitScheduledCompact", after(COMPACTION, "= this.#jobs[0]!;")),
  crash("compactBeforeCommitBatch", within(COMPACTION, 'yield "batch";', "{ HERE; $& }")),
  crashWhenStored("compactAfterCommitBatch", within(COMPACTION, 'yield "batch";', "{ HERE; $& }")),
  crashWhenStored("compactBeforeSetFinishedCompact", before(COMPACTION, FINISH)),
  crashWhenStored("compactAfterSetFinishedCompact", after(COMPACTION, FINISH)),

  crash("raftBeforeSaveSnap", before(RECEIVED, "await log.installSnapshot(")),
  crash(
    "raftAfterSaveSnap",
    after(WAL, "this.#encodeSnapshot(snapshot);\n    await this.#write(this.#tail);"),
  ),
  crash("applyBeforeOpenSnapshot", before(RECEIVED, "await restored.adopt();")),
  crash("raftBeforeApplySnap", before(RECEIVED, EXCHANGE)),
  crash("raftAfterApplySnap", after(RECEIVED, EXCHANGE)),
  // After a leader's snapshot, quord releases the log only with its own next snapshot record.
  crash(
    "raftAfterWALRelease",
    within(SNAPSHOTTER, "await log.release(index);", "$& if (gofail.hasInstalled) HERE;"),
  ),

  // A stream that sleeps counts as full, so its watchers fall behind and catch up from the file.
  crashOrSleep(
    "beforeSendWatchResponse",
    within(
      WATCH,
      "return this.#service.send(this.#call, parts, byteLength);",
      `const sleep = HERE;
      sleep?.then(() => this.#call.isOpen && this.#stream.drained());
      return this.#service.send(this.#call, parts, byteLength) && !sleep;`,
    ),
  ),
];

/** All that the test bundle differs in. */
export const EDITS: readonly Edit[] = [
  ...FAILPOINTS.map(({ edit }) => edit),
  { file: RECEIVED, find: EXCHANGE, replace: "$& gofail.hasInstalled = true;" },
  {
    file: COMMITTER,
    find: "await pageFile.write(commit, waitForLog);",
    replace: "const held = gofail.held(); $& held.forEach(gofail.reach);",
  },
  // The scenarios that wait for a snapshot need a smaller window.
  {
    file: "server/data-dir/raft-node.ts",
    find: "const INFLIGHT_MESSAGES_MAX =",
    replace: "$& Number(process.env.QUORD_INFLIGHT_MESSAGES) ||",
  },
];
