import { assert } from "../../../common/base/index.ts";
import type { HardState, Snapshot } from "../../../wire/proto/index.ts";
import { type MemoryStorage, payloadBytes, type Ready } from "../../raft/index.ts";
import type { LogSize } from "../storage/log-size.ts";
import type { LogPort } from "../ports.ts";

/** With more than this waiting for the disk, the log is far behind. */
const BACKLOG_MAX = { writes: 4096, bytes: 8 * 1024 * 1024 };

export interface LogWriterOptions {
  readonly storage: MemoryStorage;
  readonly log: Pick<LogPort, "append">;
  readonly logSize: LogSize;
  readonly events: {
    /** Makes a snapshot of the leader durable, and replaces the state with it. */
    installSnapshot(snapshot: Snapshot, hardState: HardState): Promise<void>;
  };
  readonly stopProcess: (error: unknown) => void;
}

/**
 * Writes the log in the order of the Readys. The next write can start before this one has ended.
 *
 * Raft's storage gets the entries before the disk has them. That is safe because:
 *
 * 1. Raft counts an entry or a vote, this member's too, only by the responses that `written` sends.
 * 2. The log makes writes durable in their order, and a failed one ends the process.
 * 3. Entries that follow a snapshot wait for its installation, which commits only the snapshot.
 */
export class LogWriter {
  readonly #options: LogWriterOptions;
  /** Writes that are not durable yet. */
  #writes = 0;
  #unwrittenBytes = 0;
  #written = 0;
  #last: Promise<void> = DONE;
  #installing: Promise<void> | undefined;
  /** Resolves when all entries so far are durable. Unlike `settled`, it waits for no snapshot. */
  appended: Promise<void> = DONE;

  constructor(options: LogWriterOptions) {
    this.#options = options;
  }

  get isWriting(): boolean {
    return this.#writes > 0;
  }

  /** The number of writes that are not durable yet. */
  get backlog(): number {
    return this.#writes;
  }

  get isFarBehind(): boolean {
    return this.#writes > BACKLOG_MAX.writes || this.#unwrittenBytes > BACKLOG_MAX.bytes;
  }

  /** The serial number of the oldest write that is not durable, if there is one. */
  get oldestWrite(): number | undefined {
    return this.isWriting ? this.#written : undefined;
  }

  /**
   * Starts to write a Ready. `written` is called when that is durable, in the order of the writes.
   * If nothing has to be waited for, as for most new commit indexes, that is within this call.
   */
  write(ready: Ready, written: () => void): void {
    const { events, stopProcess } = this.#options;
    const { snapshot, hardState } = ready;
    if (!ready.mustSync && snapshot === undefined && !this.isWriting) {
      if (hardState !== undefined) this.#append(ready).catch(stopProcess);
      return written();
    }
    const bytes = payloadBytes(ready.entries);
    this.#writes++;
    this.#unwrittenBytes += bytes;
    if (snapshot !== undefined) {
      assert(hardState !== undefined, "a snapshot is committed");
      // A newer snapshot may follow while one is being installed.
      this.#installing = this.#last.then(() => events.installSnapshot(snapshot, hardState));
    }
    const installing = this.#installing;
    const writing =
      installing === undefined ? this.#append(ready) : installing.then(() => this.#append(ready));
    if (snapshot !== undefined) {
      void writing.then(() => {
        if (this.#installing === installing) this.#installing = undefined;
      }, ignore);
    }
    this.#last = writing.then(() => {
      this.#writes--;
      this.#unwrittenBytes -= bytes;
      this.#written++;
      written();
    }, stopProcess);
  }

  #append({ entries, hardState, mustSync }: Ready): Promise<void> {
    const { storage, log, logSize } = this.#options;
    storage.append(entries);
    logSize.add(entries);
    if (hardState !== undefined) storage.setHardState(hardState);
    if (entries.length === 0 && hardState === undefined && this.#writes === 1) return DONE;
    const appending = log.append({ entries, hardState, mustSync });
    if (entries.length > 0) this.appended = appending;
    return appending;
  }

  /** Resolves when no write is under way. */
  settled(): Promise<void> {
    return this.#last;
  }
}

const DONE = Promise.resolve();
const ignore = (): void => {};
