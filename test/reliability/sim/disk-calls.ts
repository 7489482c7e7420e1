import { constants } from "node:fs";
import { crc32c, Prng } from "../../../src/common/base/index.ts";
import type { FileIo } from "../../../src/storage/disk/index.ts";
import { systemError } from "../../../src/storage/disk/memory-files.ts";
import { checkCommit, isCommit } from "./commit-check.ts";
import { type Disk, type DiskChange, SimFile, type Unsynced } from "./disk.ts";
import { DiskRaces } from "./disk-races.ts";

/** The clock that file calls need. */
export interface DiskTime {
  sleep(ms: number): Promise<void>;
  /** Lets time pass while the whole process waits. */
  pass(ms: number): void;
  /** Duration of the call that has this line in the trace. */
  callMs(line: string): number;
  /** Takes an error that no caller must see. Without it, the error is an unhandled rejection. */
  onUncaught?(error: unknown): void;
}

/**
 * Makes the n-th file call of a process fail, or the first one after it that can fail in this way.
 */
export interface Fault {
  readonly nth: number;
  readonly how: FaultKind;
  /** Counts only calls whose line in the trace matches. */
  readonly of?: RegExp;
}

/**
 * - `EIO`: the call fails. A part of a write is there all the same, and what a failed sync did not
 *   write is never written.
 * - `ENOSPC`, `full`: the disk is full for this call, or from it on.
 * - `short`: a write writes the half, and the next one says why.
 * - `killed`: the process ends. Calls that have begun are carried out.
 * - `cut`: power fails.
 */
export type FaultKind = "EIO" | "ENOSPC" | "full" | "short" | "killed" | "cut";

type Name = Exclude<keyof FileIo, "readSync" | "writeSync" | "cacheRoomBytes"> | "create";

const NEEDS_SPACE = new Set<string>(["write", "truncate", "create", "rename", "mkdir"]);

/** The ways in which a call can fail. */
export function waysOf(name: string): readonly FaultKind[] {
  if (name === "write") return ["EIO", "ENOSPC", "full", "short"];
  if (NEEDS_SPACE.has(name)) return ["EIO", "ENOSPC", "full"];
  return ["EIO"];
}

interface OpenFile {
  readonly path: string;
  /** Undefined for a directory. */
  readonly file: SimFile | undefined;
  readonly isSynced: boolean;
  /**
   * Failed syncs of the file that this descriptor has reported. Each descriptor reports each of
   * them once.
   */
  failuresReported: number;
}

/** The result of a call, and the changes that take effect when it ends. */
interface Begun<T> {
  readonly value: T;
  readonly end?: () => void;
  /** Called when the call returns to the process, even with an error. */
  readonly returns?: (() => void) | undefined;
  /** The descriptor that reports failed syncs to this call. */
  readonly opened?: OpenFile;
}

type Call<T> = [
  name: Name,
  what: string,
  begin: () => Begun<T>,
  begins?: Partial<Record<FaultKind, () => Begun<T>>>,
];

/** A call under way. */
interface PendingCall<T> {
  readonly name: Name;
  readonly what: string;
  readonly begun: Begun<T> | undefined;
  readonly error: string | undefined;
}

/** The file calls of one process. Each takes some time, so that calls can overtake each other. */
export class DiskCalls implements FileIo {
  /** One line for each call: its name, its path and its bytes. */
  readonly trace: string[] = [];
  readonly #disk: Disk;
  readonly #time: DiskTime;
  #fault: Fault | undefined;
  readonly #onEnd: (how: "killed" | "cut") => void;
  readonly #random: Prng;
  readonly #isBrief: boolean;
  readonly #open = new Map<number, OpenFile>();
  /** Functions that complete the calls under way. */
  readonly #ends = new Set<() => void>();
  readonly #races = new DiskRaces((error) => this.#report(error));
  #nextFd = 3;
  /** Number of calls that counted for the fault, and whether the fault has happened. */
  #counted = 0;
  #isStruck = false;
  /** Whether calls that need space fail. */
  isFull = false;
  #fillsUp = false;
  #isOff = false;

  constructor(options: {
    disk: Disk;
    time: DiskTime;
    seed: number;
    fault: Fault | undefined;
    /** Called at the call that ends the process or cuts the power. */
    onEnd: (how: "killed" | "cut") => void;
    /** Leaves the written bytes out of the trace. */
    isBrief?: boolean;
  }) {
    this.#isBrief = options.isBrief ?? false;
    this.#disk = options.disk;
    this.#time = options.time;
    this.#fault = options.fault;
    this.#onEnd = options.onEnd;
    this.#random = new Prng(options.seed);
  }

  get openCount(): number {
    return this.#open.size;
  }

  /** Makes the next matching call fail. */
  failNext(of?: RegExp): void {
    this.#strikeNext("EIO", of);
  }

  /** Ends the process or cuts the power at the next matching call. */
  endNext(how: "killed" | "cut", of: RegExp): void {
    this.#strikeNext(how, of);
  }

  /** Takes back a fault that has not happened yet. */
  disarm(): void {
    this.#fault = undefined;
  }

  #strikeNext(how: FaultKind, of?: RegExp): void {
    this.#fault = { nth: 1, how, ...(of && { of }) };
    this.#counted = 0;
    this.#isStruck = false;
  }

  /** Ends the process. The system completes the calls under way; later calls do nothing. */
  end(): void {
    if (this.#isOff) return;
    this.#isOff = true;
    for (const end of this.#ends) end();
  }

  open(path: string, flags: number): Promise<number> {
    const creates = (flags & constants.O_CREAT) !== 0 && !this.#disk.has(path);
    return this.#call(creates ? "create" : "open", path, () => {
      if (creates) this.#disk.create(path, new SimFile());
      const file = this.#disk.isDirectory(path) ? undefined : this.#disk.file(path);
      if (file !== undefined && (flags & constants.O_TRUNC) !== 0) this.#truncate(file, 0);
      const fd = this.#nextFd++;
      const isSynced = (flags & constants.O_DSYNC) !== 0;
      this.#open.set(fd, { path, file, isSynced, failuresReported: file?.failedSyncs ?? 0 });
      return { value: fd };
    });
  }

  close(fd: number): Promise<void> {
    return this.#call("close", this.#opened(fd).path, () => {
      this.#races.closes(fd);
      this.#open.delete(fd);
      return DONE;
    });
  }

  read(fd: number, bytes: Uint8Array, position: number): Promise<number> {
    return this.#call(...this.#reading(fd, bytes, position));
  }

  readSync(fd: number, bytes: Uint8Array, position: number): number {
    return this.#callNow(...this.#reading(fd, bytes, position));
  }

  #reading(fd: number, bytes: Uint8Array, position: number): Call<number> {
    const what = `${this.#opened(fd).path} ${position}+${bytes.length}`;
    return ["read", what, () => ({ value: this.#file(fd).read(bytes, position) })];
  }

  write(fd: number, bytes: Uint8Array, position: number): Promise<number> {
    return this.#call(...this.#writing(fd, bytes, position));
  }

  writeSync(fd: number, bytes: Uint8Array, position: number): number {
    return this.#callNow(...this.#writing(fd, bytes, position));
  }

  #writing(fd: number, bytes: Uint8Array, position: number): Call<number> {
    const opened = this.#opened(fd);
    const { path, isSynced } = opened;
    const file = this.#file(fd);
    const content = this.#isBrief ? "" : ` ${contentOf(bytes)}`;
    const what = `${path} ${position}+${bytes.length}${content}`;
    const begin = (part: Uint8Array): Begun<number> => {
      const commits = isCommit(file, path, position, part);
      const change = { kind: "bytes", file, position, bytes: part } as const;
      const unsynced = this.#change(change, () => file.write(part, position));
      const returns = this.#races.begins({ ...change, fd, path, cells: unsynced.cells.slice(1) });
      const begun = { value: part.length, returns };
      if (commits) this.#check(() => checkCommit(file, position));
      return isSynced ? { ...begun, opened, end: () => this.#sync(file, unsynced) } : begun;
    };
    const half = bytes.subarray(0, bytes.length >>> 1);
    const fail = () => {
      // A failed write reaches the memory of the system, but not the disk.
      const { value, returns } = begin(isSynced ? bytes : half);
      if (isSynced) this.#failSync(opened);
      return { value, returns };
    };
    return ["write", what, () => begin(bytes), { EIO: fail, short: () => begin(half) }];
  }

  sync(fd: number): Promise<void> {
    const opened = this.#opened(fd);
    return this.#call("sync", opened.path, () => this.#beginSync(opened), {
      EIO: () => {
        this.#failSync(opened);
        return DONE;
      },
    });
  }

  #beginSync(opened: OpenFile): Begun<void> {
    const { path, file } = opened;
    if (file !== undefined) {
      const unsynced = this.#races.finished(file);
      return { value: undefined, opened, end: () => this.#sync(file, unsynced) };
    }
    const changes = this.#disk.unsyncedNames(path);
    const end = (): void => {
      this.#disk.syncNames(changes);
      this.#check(() => this.#disk.observer?.changed("names", "synced"));
    };
    return { value: undefined, end };
  }

  #sync(file: SimFile, unsynced: Unsynced): void {
    file.sync(unsynced);
    this.#check(() => this.#disk.observer?.changed("bytes", "synced"));
  }

  #truncate(file: SimFile, length: number): void {
    this.#change({ kind: "bytes", file, position: length }, () => file.truncate(length));
  }

  /** Makes a change, and shows it to the disk's observer before and after. */
  #change<T>(change: DiskChange, make: () => T): T {
    const { observer } = this.#disk;
    this.#check(() => observer?.changes(change));
    const result = make();
    this.#check(() => observer?.changed(change.kind === "bytes" ? "bytes" : "names", "written"));
    return result;
  }

  /** The member must not see a check's error. It would take it for a failure of the disk. */
  #check(check: () => void): void {
    try {
      check();
    } catch (error) {
      this.#report(error);
    }
  }

  #report(error: unknown): void {
    if (this.#time.onUncaught === undefined) void Promise.reject(error);
    else this.#time.onUncaught(error);
  }

  #failSync(opened: OpenFile): void {
    opened.file?.failSync(() => this.#random.oneIn(2));
    opened.failuresReported++;
  }

  truncate(fd: number, length: number): Promise<void> {
    const { path } = this.#opened(fd);
    return this.#call("truncate", `${path} ${length}`, () => {
      const file = this.#file(fd);
      this.#truncate(file, length);
      return { ...DONE, returns: this.#races.begins({ fd, path, file, position: length }) };
    });
  }

  size(fd: number): Promise<number> {
    const { path } = this.#opened(fd);
    return this.#call("size", path, () => ({ value: this.#file(fd).size }));
  }

  rename(from: string, to: string): Promise<void> {
    return this.#call("rename", `${from} ${to}`, () => {
      const change = { kind: "rename", file: this.#disk.file(from), path: to } as const;
      return { value: this.#change(change, () => this.#disk.rename(from, to)) };
    });
  }

  unlink(path: string): Promise<void> {
    return this.#call("unlink", path, () => {
      const change = { kind: "unlink", file: this.#disk.file(path), path } as const;
      return { value: this.#change(change, () => this.#disk.unlink(path)) };
    });
  }

  mkdir(path: string): Promise<void> {
    return this.#call("mkdir", path, () => {
      if (this.#disk.has(path)) throw systemError("EEXIST", "mkdir", path);
      return { value: this.#disk.create(path, "directory") };
    });
  }

  readdir(path: string): Promise<string[]> {
    return this.#call("readdir", path, () => ({ value: this.#disk.list(path) }));
  }

  async #call<T>(...call: Call<T>): Promise<T> {
    const begun = this.#isOff ? undefined : this.#begin(...call);
    if (begun === undefined) return never();
    await this.#time.sleep(this.#time.callMs(`${begun.name} ${begun.what}`));
    return this.#isOff ? never() : this.#end(begun);
  }

  /** A synchronous call: the whole process waits for it. */
  #callNow<T>(...call: Call<T>): T {
    const begun = this.#isOff ? undefined : this.#begin(...call);
    if (begun === undefined) throw new Error("the process is gone");
    this.#time.pass(this.#time.callMs(`${begun.name} ${begun.what}`));
    return this.#end(begun);
  }

  /**
   * Begins a call. If a fault hits the call, `begins` has the effect of that fault; without an
   * entry there the call does nothing. A call at which the power fails does begin, so that its
   * effect may survive or not.
   */
  #begin<T>(
    name: Name,
    what: string,
    begin: () => Begun<T>,
    begins: Call<T>[3] = {},
  ): PendingCall<T> | undefined {
    const how = this.#fate(name, what);
    const isDone = how === undefined || endsLife(how);
    const begun = (isDone ? begin : (begins[how] ?? nothing))();
    if (begun?.end !== undefined) this.#ends.add(begun.end);
    if (how !== undefined && endsLife(how)) {
      this.#stop(how);
      return undefined;
    }
    const error = how === undefined || how === "short" ? undefined : codeOf(how);
    return { name, what, begun, error };
  }

  #end<T>({ name, what, begun, error }: PendingCall<T>): T {
    begun?.returns?.();
    if (begun?.end !== undefined) this.#ends.delete(begun.end);
    if (begun === undefined || error !== undefined) {
      throw systemError(error ?? "EIO", name, what);
    }
    if (hearsOfFailure(begun.opened)) throw systemError("EIO", name, what);
    begun.end?.();
    return begun.value;
  }

  /** Counts the call, and returns how it fails, if it does. */
  #fate(name: Name, what: string): FaultKind | undefined {
    this.trace.push(`${name} ${what}`);
    const needsSpace = NEEDS_SPACE.has(name);
    const fillsUp = name === "write" && this.#fillsUp;
    if (fillsUp) this.#fillsUp = false;
    if (fillsUp || (needsSpace && this.isFull)) return "ENOSPC";
    if (this.#fault === undefined || this.#isStruck) return undefined;
    const { nth, how, of } = this.#fault;
    if (of?.test(this.trace.at(-1)!) ?? true) this.#counted++;
    if (this.#counted < nth || !(endsLife(how) || waysOf(name).includes(how))) return undefined;
    this.#isStruck = true;
    this.isFull = how === "full";
    this.#fillsUp = how === "short";
    return how;
  }

  #stop(how: "killed" | "cut"): void {
    if (how === "killed") this.end();
    this.#isOff = true;
    this.#onEnd(how);
  }

  #opened(fd: number): OpenFile {
    const opened = this.#open.get(fd);
    if (opened === undefined) throw systemError("EBADF", "fd", `${fd}`);
    return opened;
  }

  #file(fd: number): SimFile {
    const { file, path } = this.#opened(fd);
    if (file === undefined) throw systemError("EISDIR", "read", path);
    return file;
  }
}

const DONE: Begun<void> = { value: undefined };
/** A shared promise would keep each ended process in memory, through the calls that wait for it. */
const never = (): Promise<never> => new Promise(() => {});

function endsLife(how: FaultKind): how is "killed" | "cut" {
  return how === "killed" || how === "cut";
}

function codeOf(how: FaultKind): string {
  return how === "EIO" ? "EIO" : "ENOSPC";
}

function contentOf(bytes: Uint8Array): string {
  return bytes.every((byte) => byte === 0) ? "zeros" : crc32c(0, bytes).toString(16);
}

function nothing(): undefined {}

function hearsOfFailure(opened: OpenFile | undefined): boolean {
  const failedSyncs = opened?.file?.failedSyncs ?? 0;
  if (opened === undefined || opened.failuresReported === failedSyncs) return false;
  opened.failuresReported = failedSyncs;
  return true;
}
