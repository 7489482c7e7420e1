import { dirname, join } from "node:path";
import { assert, systemErrorText } from "../../common/base/index.ts";
import { after } from "../../common/timers/index.ts";
import {
  EMPTY_CONF_STATE,
  encodeLogMetadata,
  type Entry,
  type HardState,
  type LogMetadata,
  type SnapshotMeta,
} from "../../wire/proto/index.ts";
import {
  commitsPreviousChange,
  isChange,
  RecordEncoder,
  SEGMENT_BYTES,
  type SegmentName,
  segmentName,
  segmentsToPurge,
  WalError,
} from "../wal/index.ts";
import {
  DiskError,
  type FileIo,
  nodeFileIo,
  renameFile,
  syncDirectory,
  writeNewFile,
} from "./file-io.ts";
import { SegmentFile, type SegmentPort, type SegmentTime } from "./segment-file.ts";
import { SegmentReader } from "./segment-reader.ts";
import { checkWritten } from "./wal-check.ts";
import {
  type Bookmark,
  readCommitted,
  readEntries,
  readWal,
  type WalContent,
  walExists,
} from "./wal-reader.ts";

/** Prepared space after the records of the last segment. */
const AHEAD_BYTES = 8 * 1024 * 1024;
/**
 * When a log is opened, at least this much of the end of its last segment, or all of a shorter one,
 * is written again. A process that died may have left those bytes unsynced.
 */
const REWRITTEN_BYTES = 1024 * 1024;

/**
 * A bookmark is a position from which a backup can read the log without starting at the beginning
 * of a segment. About `perSegment` are set in each segment, and the newest `kept` are remembered.
 */
const BOOKMARKS = { perSegment: 128, kept: 512 };

/** The arguments of `append`. */
export interface LogBatch {
  readonly hardState: HardState | undefined;
  readonly entries: readonly Entry[];
  /** False when a crash may lose the batch: a hard state in which only `commit` is new. */
  readonly mustSync: boolean;
}

export interface WalOptions {
  /** The log's directory, `member/wal` or `--wal-dir`. */
  readonly directory: string;
  /** Segments to keep when old ones are removed (`--max-wals`); 0 keeps all. */
  readonly segmentsKept?: number;
  /** A segment is complete after so many bytes. Only tests use fewer than etcd. */
  readonly segmentBytes?: number;
  readonly io?: FileIo;
  readonly time?: SegmentTime;
  /**
   * Whether a small write may block the event loop, which is faster. If it hangs, so does the
   * process. True by default.
   */
  readonly mayBlock?: () => boolean;
  /** Called for problems that an operator should know and that do not stop the log. */
  readonly warn?: (text: string) => void;
  /** Called after each synced write. */
  readonly wrote?: (bytes: number, seconds: number) => void;
}

/** An opened log and its content. */
export interface OpenedWal {
  readonly wal: WalFiles;
  readonly metadata: LogMetadata;
  /** The last committed snapshot position; index 0 when there was none. */
  readonly snapshot: SnapshotMeta;
  readonly hardState: HardState | undefined;
  readonly lastIndex: number;
  /** A torn write that was cut off: the file, the offset, and a copy of the file as it was. */
  readonly repaired: { file: string; offset: number; copy: string } | undefined;
  /**
   * The entries after the snapshot, in parts. Their data are views that the next part overwrites.
   */
  entries(): AsyncGenerator<readonly Entry[], void, undefined>;
}

interface Job {
  readonly batch: LogBatch;
  readonly snapshot: SnapshotMeta | undefined;
  readonly done: PromiseWithResolvers<void>;
}

/**
 * Creates a log. Its first segment has the metadata and the snapshot position 0, and gets its name
 * when it is complete: so a directory has a complete log or none. There must be no log yet. Throws
 * DiskError.
 */
export async function createWal(options: WalOptions, metadata: LogMetadata): Promise<WalFiles> {
  const { directory } = options;
  const io = options.io ?? nodeFileIo;
  await makeDirectory(io, directory);
  assert(!(await walExists(io, directory)), `${directory} holds a log already`);
  const tail = await openTemporary(options);
  const metadataBytes = encodeLogMetadata(metadata);
  const encoder = new RecordEncoder(0);
  encoder.checksum();
  encoder.metadata(metadataBytes);
  encoder.snapshot(POSITION_0);
  await tail.write(encoder.view());
  encoder.reset();
  const name = segmentName(0, 0);
  await nameSegment(io, directory, tail, name);
  await syncDirectory(io, dirname(directory));
  tail.prepare(AHEAD_BYTES);
  return new WalFiles(options, {
    tail,
    encoder,
    metadataBytes,
    segments: [name],
    snapshotIndex: 0,
    lastIndex: 0,
    changeIndex: 0,
    hardState: undefined,
  });
}

/**
 * Opens a log for appending, cuts off a torn write at its end, and commits what `wal/changes.ts`
 * requires. `found`: the result of `readWal`, if the caller has it. Throws WalError for any other
 * damage, and DiskError when a file operation fails.
 */
export async function openWal(options: WalOptions, found?: WalContent): Promise<OpenedWal> {
  const { directory } = options;
  const port = segmentPort(options);
  const { io } = port;
  const content = found ?? (await readWal(io, directory));
  const { tail, segments, lastIndex, lastChange } = content;
  let { hardState } = content;
  const path = join(directory, segments.at(-1)!.file);
  const repaired = tail.torn ? await cutTornWrite(port, path, content) : undefined;
  const file = await openTail(options, path, content);
  file.prepare(AHEAD_BYTES);
  const wal = new WalFiles(options, {
    tail: file,
    encoder: new RecordEncoder(tail.crc),
    metadataBytes: content.metadataBytes,
    segments,
    snapshotIndex: content.snapshot.index,
    lastIndex,
    changeIndex: lastChange?.index ?? 0,
    hardState,
  });
  if (hardState !== undefined && lastChange && lastChange.provenCommit > hardState.commit) {
    hardState = { ...hardState, commit: lastChange.provenCommit };
    await wal.append({ ...SYNC_ONLY, hardState });
  }
  return {
    wal,
    metadata: content.metadata,
    snapshot: content.snapshot,
    hardState,
    lastIndex,
    repaired,
    entries: () => readEntries(io, directory, content),
  };
}

/**
 * Opens the last segment for appending. A process that died may have left its last writes only in
 * the system's memory, and after a failed sync they may never reach the disk. So the end of the log
 * is written again before anything relies on it: at least all entries of this segment that are not
 * committed.
 */
async function openTail(
  options: WalOptions,
  path: string,
  { tail, read, hardState, placeOf }: WalContent,
): Promise<SegmentFile> {
  const port = segmentPort(options);
  const { io } = port;
  const { directory, segmentBytes = SEGMENT_BYTES } = options;
  const uncommitted = placeOf((hardState?.commit ?? 0) + 1);
  const isLater = uncommitted === undefined || uncommitted.segment === read.length - 1;
  const place = isLater ? (uncommitted?.offset ?? tail.offset) : 0;
  const position = Math.max(0, Math.min(place, tail.offset - REWRITTEN_BYTES));
  const reader = await SegmentReader.open(io, path);
  const bytes = await reader.readRange(position, tail.offset);
  await reader.close();
  const file = await SegmentFile.open(port, { path, position, create: false, segmentBytes });
  await file.write(bytes);
  await file.syncLength();
  await syncDirectory(io, directory);
  await syncDirectory(io, dirname(directory));
  return file;
}

/**
 * Appends to a log. Batches that arrive during a write go into the next one together. After a
 * failed write the content of the disk is uncertain, so every later call fails, too.
 */
export class WalFiles {
  readonly #options: WalOptions;
  readonly #io: FileIo;
  readonly #encoder: RecordEncoder;
  readonly #metadata: Uint8Array;
  readonly #segmentBytes: number;
  readonly #segments: SegmentName[];
  readonly #bookmarks: Bookmark[] = [];
  #tail: SegmentFile;
  /** The next segment while its space is being prepared. Resolves to undefined when that failed. */
  #next: Promise<SegmentFile | undefined> | undefined;
  /** The end of the last finished write in the newest of `#segments`. */
  readonly #written = { offset: 0, crc: 0 };
  /** No start reads entries up to this index. */
  #releasedIndex: number;
  /** The highest index in the log, of an entry or a snapshot position. */
  #lastIndex: number;
  /** The index of the latest change of the members; 0 if there is none, or it was replaced. */
  #changeIndex: number;
  #hardState: HardState | undefined;
  /** Whether the current hard state has yet to be written to the log. */
  #isStateDue = false;
  /** The commit index in the log. */
  #writtenCommit: number;
  /**
   * The lowest index among the entries that are encoded and not written yet; Infinity if there are
   * none.
   */
  #firstIndex = Infinity;
  #queue: Job[] = [];
  #running: Promise<void> | undefined;
  #failure: Error | undefined;

  constructor(
    options: WalOptions,
    state: {
      tail: SegmentFile;
      encoder: RecordEncoder;
      metadataBytes: Uint8Array;
      segments: readonly SegmentName[];
      snapshotIndex: number;
      lastIndex: number;
      changeIndex: number;
      hardState: HardState | undefined;
    },
  ) {
    this.#options = options;
    this.#io = options.io ?? nodeFileIo;
    this.#encoder = state.encoder;
    this.#metadata = state.metadataBytes;
    this.#segmentBytes = options.segmentBytes ?? SEGMENT_BYTES;
    this.#segments = [...state.segments];
    this.#tail = state.tail;
    this.#lastIndex = state.lastIndex;
    this.#changeIndex = state.changeIndex;
    this.#hardState = state.hardState;
    this.#writtenCommit = state.hardState?.commit ?? 0;
    this.#releasedIndex = state.snapshotIndex;
    this.#noteWritten(state.tail);
  }

  /**
   * Appends entries, then the hard state. Resolves when they are on the disk; without `mustSync` it
   * may resolve when they are only buffered, and the next synced write includes them. Rejects with
   * DiskError.
   */
  append(batch: LogBatch): Promise<void> {
    const isBusy = this.#running !== undefined || this.#failure !== undefined;
    if (batch.mustSync || batch.entries.length > 0 || isBusy) return this.#submit(batch, undefined);
    this.#setState(batch.hardState);
    return this.#lacksCommitOfChange ? this.#submit(SYNC_ONLY, undefined) : Promise.resolve();
  }

  /** A voter that forgot the commit of a removal could need the vote of a member that has left. */
  get #lacksCommitOfChange(): boolean {
    const commit = this.#hardState?.commit ?? 0;
    return this.#writtenCommit < this.#changeIndex && this.#changeIndex <= commit;
  }

  /** Appends a snapshot position, synced. Rejects with DiskError. */
  saveSnapshot(meta: SnapshotMeta): Promise<void> {
    return this.#submit(SYNC_ONLY, meta);
  }

  /**
   * Appends the position of a snapshot that the leader sent, and commits it. A higher commit index
   * is for entries that the log lacks yet, so it must come again with them. Rejects with DiskError.
   */
  installSnapshot(meta: SnapshotMeta, hardState: HardState): Promise<void> {
    assert(hardState.commit >= meta.index, "the hard state commits the snapshot");
    return this.#submit({ ...SYNC_ONLY, hardState: { ...hardState, commit: meta.index } }, meta);
  }

  /**
   * Yields the committed entries from index `from` on, in parts, as far as the segments on the disk
   * have them without a gap or damage. An error is passed to `warn`, and then thrown.
   */
  async *readCommitted(from: number): AsyncGenerator<readonly Entry[], void, undefined> {
    try {
      const range = { from, segments: this.#segments, bookmarks: this.#bookmarks };
      yield* readCommitted(this.#io, this.#options.directory, range);
    } catch (error) {
      this.#warn(`cannot read the log for a backup: ${systemErrorText(error as Error)}`);
      throw error;
    }
  }

  /**
   * Checks the segments that a start would need, and yields the bytes of each step. Throws WalError
   * for damage, and DiskError for a bad sector. Other failures only cause a warning.
   */
  async *check(): AsyncGenerator<number, void, undefined> {
    const written = { segments: this.#neededSegments(), ...this.#written };
    try {
      yield* checkWritten(this.#io, this.#options.directory, written);
    } catch (error) {
      // A segment that has been released meanwhile may have been removed.
      if (error instanceof WalError && error.file < this.#neededSegments()[0]!.file) return;
      if (!(error instanceof DiskError) || error.isUnreadable) throw error;
      this.#warn(`cannot verify the log: ${error.message}`);
    }
  }

  #neededSegments(): SegmentName[] {
    const first = this.#segments.findLastIndex(({ index }) => index <= this.#releasedIndex);
    return this.#segments.slice(first);
  }

  #noteWritten(tail: SegmentFile): void {
    this.#written.offset = tail.position;
    this.#written.crc = this.#encoder.crc;
  }

  /**
   * Removes old segments that have no entry above `index`, but keeps at least `segmentsKept`
   * segments, or all if that is 0. A failure is only logged as a warning.
   */
  async release(index: number): Promise<void> {
    const { directory, segmentsKept = 5 } = this.#options;
    this.#releasedIndex = index;
    const purged = segmentsToPurge(this.#segments, { index, keep: segmentsKept });
    this.#segments.splice(0, purged.length);
    try {
      for (const { file } of purged) await this.#io.unlink(join(directory, file));
      if (purged.length > 0) await syncDirectory(this.#io, directory);
    } catch (error) {
      this.#warn(`cannot remove an old log segment: ${systemErrorText(error as Error)}`);
    }
  }

  /** Writes the rest and closes the files. Rejects with DiskError. */
  async close(): Promise<void> {
    try {
      if (this.#failure === undefined) await this.#submit(SYNC_ONLY, undefined);
      await this.#running;
    } finally {
      this.#failure ??= new Error("the log is closed");
      await this.#tail.close();
      await this.#discardNext();
    }
  }

  async #discardNext(): Promise<void> {
    const next = await this.#next;
    if (next === undefined) return;
    await next.close();
    await this.#io.unlink(next.path);
  }

  #submit(batch: LogBatch, snapshot: SnapshotMeta | undefined): Promise<void> {
    if (this.#failure !== undefined) return Promise.reject(this.#failure);
    const done = Promise.withResolvers<void>();
    this.#queue.push({ batch, snapshot, done });
    this.#running ??= this.#run();
    return done.promise;
  }

  async #run(): Promise<void> {
    while (this.#queue.length > 0) {
      const jobs = this.#queue;
      this.#queue = [];
      try {
        await this.#save(jobs);
        for (const job of jobs) job.done.resolve();
        if (this.#tail.position >= this.#segmentBytes) await this.#cut();
      } catch (error) {
        this.#fail(error as Error, jobs);
      }
    }
    this.#running = undefined;
  }

  async #save(jobs: readonly Job[]): Promise<void> {
    let mustSync = false;
    for (const { batch, snapshot } of jobs) {
      const { entries, hardState } = batch;
      mustSync ||= batch.mustSync;
      if (snapshot !== undefined) {
        if (hardState === undefined) this.#encodeSnapshot(snapshot);
        else await this.#install(snapshot, hardState);
        continue;
      }
      for (const entry of entries) {
        if (entry.index <= this.#changeIndex) this.#changeIndex = 0;
        if (this.#changeIndex > this.#writtenCommit && commitsPreviousChange(entry))
          await this.#commitChange(hardState ?? this.#hardState);
        this.#encodeEntry(entry);
      }
      this.#setState(hardState);
    }
    if (mustSync) {
      await this.#writeTail();
      this.#maybeBookmark();
    }
    if (this.#lacksCommitOfChange) await this.#writeTail();
    if (this.#tail.position >= this.#segmentBytes / 2) this.#next ??= prepareNext(this.#options);
  }

  /**
   * Writes the position of a leader's snapshot, and then the hard state that commits it. If one
   * write had both and lost only the position, it would look like damage. Later entries leave a gap
   * in the log, which is valid only if the snapshot is committed before.
   */
  async #install(snapshot: SnapshotMeta, hardState: HardState): Promise<void> {
    // The position is the last record of its write, so that a start can cut it off after a crash.
    this.#encodeState();
    this.#encodeSnapshot(snapshot);
    await this.#write(this.#tail);
    this.#setState(hardState);
    await this.#writeTail();
    assert(this.#writtenCommit >= snapshot.index, "the snapshot is committed");
  }

  /**
   * Begins a write with a hard state that commits the latest change of the members, as
   * `wal/changes.ts` requires before the next one. In the middle of a write, `wal/repair.ts` would
   * take that record as proof that the ones before it were durable.
   */
  async #commitChange(state: HardState | undefined): Promise<void> {
    assert(state !== undefined, "entries of a leader come with its term");
    const commit = this.#hardState?.commit ?? 0;
    this.#setState({ ...state, commit: Math.max(commit, this.#changeIndex) });
    if (this.#encoder.length > 0) await this.#writeTail();
    this.#encodeState();
  }

  /**
   * Sets a bookmark at the end of the log, if enough was written since the last one. Call this only
   * when all that is encoded has been written.
   */
  #maybeBookmark(): void {
    const [segment, last] = [this.#segments.at(-1)!, this.#bookmarks.at(-1)];
    const offset = this.#tail.position;
    const bytes = offset - (last?.segment === segment ? last.offset : 0);
    if (bytes < this.#segmentBytes / BOOKMARKS.perSegment) return;
    this.#bookmarks.push({ index: this.#lastIndex + 1, segment, offset, crc: this.#encoder.crc });
    if (this.#bookmarks.length > BOOKMARKS.kept) this.#bookmarks.shift();
  }

  #encodeSnapshot(snapshot: SnapshotMeta): void {
    this.#encoder.snapshot(snapshot);
    this.#lastIndex = Math.max(this.#lastIndex, snapshot.index);
  }

  #encodeEntry(entry: Entry): void {
    this.#encoder.entry(entry);
    this.#firstIndex = Math.min(this.#firstIndex, entry.index);
    this.#lastIndex = entry.index;
    if (isChange(entry)) this.#changeIndex = entry.index;
  }

  #setState(state: HardState | undefined): void {
    if (state === undefined) return;
    // After `#commitChange`, the log can know of a higher commit index than raft.
    const hardState = { ...state, commit: Math.max(state.commit, this.#writtenCommit) };
    this.#hardState = hardState;
    this.#isStateDue = true;
  }

  /**
   * Encodes the hard state, first or last in a write, if the log lacks it. Its commit index
   * is lowered so that it commits no entry of the same write, and the next write records the full
   * index. By this rule `wal/repair.ts` distinguishes a torn write from other damage. The exception
   * is a log that has committed nothing yet: a new member's first commit index is written as it is.
   */
  #encodeState(): void {
    const state = this.#hardState;
    if (state === undefined || !this.#isStateDue) return;
    const isFirst = this.#writtenCommit === 0;
    const commit = isFirst ? state.commit : Math.min(state.commit, this.#firstIndex - 1);
    this.#encoder.state({ ...state, commit });
    this.#writtenCommit = commit;
    this.#isStateDue = commit < state.commit;
  }

  async #writeTail(): Promise<void> {
    this.#encodeState();
    if (this.#encoder.length > 0) await this.#write(this.#tail);
    this.#noteWritten(this.#tail);
  }

  async #write(file: SegmentFile): Promise<void> {
    const { time = REAL_TIME } = this.#options;
    const start = time.now();
    const bytes = this.#encoder.length;
    await file.write(this.#encoder.view());
    this.#encoder.reset();
    this.#firstIndex = Infinity;
    this.#options.wrote?.(bytes, (time.now() - start) / 1000);
  }

  /**
   * Completes the segment and continues in the next one. After a crash at any moment the log is
   * complete.
   */
  async #cut(): Promise<void> {
    // Unsynced batches belong to this segment: the next one begins with the checksum up to here.
    await this.#writeTail();
    await this.#tail.truncate();
    this.#next ??= prepareNext(this.#options);
    const next = (await this.#next) ?? (await openTemporary(this.#options));
    this.#next = undefined;
    const encoder = this.#encoder;
    encoder.checksum();
    encoder.metadata(this.#metadata);
    if (this.#hardState !== undefined) {
      encoder.state(this.#hardState);
      this.#writtenCommit = this.#hardState.commit;
      this.#isStateDue = false;
    }
    await this.#write(next);
    const name = segmentName(this.#segments.at(-1)!.sequence + 1, this.#lastIndex + 1);
    await nameSegment(this.#io, this.#options.directory, next, name);
    this.#segments.push(name);
    this.#noteWritten(next);
    await this.#tail.close();
    this.#tail = next;
    this.#tail.prepare(AHEAD_BYTES);
  }

  #fail(error: Error, jobs: readonly Job[]): void {
    this.#failure = error;
    for (const job of [...jobs, ...this.#queue]) job.done.reject(error);
    this.#queue = [];
  }

  #warn(text: string): void {
    this.#options.warn?.(text);
  }
}

const SYNC_ONLY: LogBatch = { hardState: undefined, entries: [], mustSync: true };

const POSITION_0: SnapshotMeta = {
  index: 0,
  term: 0,
  confState: EMPTY_CONF_STATE,
};

/** The name of a segment that is not complete. */
const TEMPORARY = "0.tmp";

function segmentPort(options: WalOptions): SegmentPort {
  const { io = nodeFileIo, warn = () => {}, time = REAL_TIME, mayBlock = () => true } = options;
  return { io, warn, time, mayBlock };
}

const REAL_TIME: SegmentTime = {
  now: () => performance.now(),
  sleep: (ms) =>
    new Promise((resolve) => {
      after(ms, resolve).unref();
    }),
};

function openTemporary(options: WalOptions): Promise<SegmentFile> {
  const { directory, segmentBytes = SEGMENT_BYTES } = options;
  const at = { path: join(directory, TEMPORARY), position: 0, create: true, segmentBytes };
  return SegmentFile.open(segmentPort(options), at);
}

async function prepareNext(options: WalOptions): Promise<SegmentFile | undefined> {
  try {
    const next = await openTemporary(options);
    next.prepare(options.segmentBytes ?? SEGMENT_BYTES);
    return next;
  } catch (error) {
    options.warn?.(`cannot prepare the next log segment: ${systemErrorText(error as Error)}`);
    return undefined;
  }
}

/** Gives a temporary segment its name, and makes that durable. */
async function nameSegment(
  io: FileIo,
  directory: string,
  file: SegmentFile,
  name: SegmentName,
): Promise<void> {
  await renameFile(io, { directory, from: TEMPORARY, to: name.file });
  file.path = join(directory, name.file);
}

async function makeDirectory(io: FileIo, path: string): Promise<void> {
  try {
    await io.mkdir(path, 0o700);
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code === "EEXIST") return;
    throw new DiskError({ path, doing: "mkdir", cause });
  }
}

/** Copies the damaged segment, then cuts the damage off. */
async function cutTornWrite(
  port: SegmentPort,
  path: string,
  { tail }: WalContent,
): Promise<{ file: string; offset: number; copy: string }> {
  const { io } = port;
  const copy = `${path}.broken`;
  const damaged = await SegmentReader.open(io, path);
  await writeNewFile(io, copy, [await damaged.readRange(0)]);
  await damaged.close();
  await syncDirectory(io, dirname(path));
  const at = { path, position: tail.offset, create: false, segmentBytes: 0 };
  const file = await SegmentFile.open(port, at);
  await file.truncate();
  await file.close();
  return { file: path, offset: tail.offset, copy };
}
