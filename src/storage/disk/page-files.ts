import { assert } from "../../common/base/index.ts";
import type { Commit, PageRange, UnusedPages } from "../bolt/index.ts";
import { clearStep } from "./clear.ts";
import { DiskError } from "./file-io.ts";
import type { PageFile } from "./page-file.ts";
import type { FileLoader } from "./slow-reads/file-loader.ts";
import type { ReadThreads } from "./slow-reads/read-threads.ts";

/** Reads the bytes of a file, even after another file has replaced it. The caller must close it. */
export interface RawFile {
  readonly sizeBytes: number;
  /** Fills `bytes` from `offset` on. */
  read(offset: number, bytes: Uint8Array): Promise<void>;
  close(): void;
}

/** A page file and the number of its readers. A replaced file is closed after its last reader. */
class CountedFile {
  readonly file: PageFile;
  readers = 0;
  isOutOfUse = false;

  constructor(file: PageFile) {
    this.file = file;
  }
}

export interface PageFilesOptions {
  /** Called when closing a replaced file fails. */
  readonly warn: (text: string) => void;
  /** Called when a read finds damage, whatever the reader then does with its error. */
  readonly onDamage: (error: Error) => void;
  /** Without them, all reads of pages block. */
  readonly threads?: ReadThreads | undefined;
}

/** The page file in use. A file received from the leader can replace it. */
export class PageFiles {
  #current: CountedFile;
  readonly #options: PageFilesOptions;

  constructor(file: PageFile, options: PageFilesOptions) {
    this.#options = options;
    this.#current = this.#use(file);
  }

  #use(file: PageFile): CountedFile {
    file.checksums.onDamage = this.#options.onDamage;
    if (this.#options.threads !== undefined) file.useThreads(this.#options.threads);
    return new CountedFile(file);
  }

  get path(): string {
    return this.#current.file.path;
  }

  write(commit: Commit, beforeMeta?: () => Promise<void>): Promise<void> {
    return this.#current.file.write(commit, beforeMeta);
  }

  shrink(sizeInPages: number, options?: { readonly leavesRoom: boolean }): Promise<boolean> {
    return this.#current.file.shrink(sizeInPages, options);
  }

  clear(unused: UnusedPages, range: PageRange): Promise<PageRange | undefined> {
    return clearStep(this.#current.file, unused, range);
  }

  loader(priority: { readonly isUrgent: boolean }): FileLoader {
    return this.#current.file.loader(priority);
  }

  open(): RawFile {
    const counted = this.#current;
    let isOpen = true;
    counted.readers++;
    return {
      sizeBytes: counted.file.sizeBytes,
      read: (offset, bytes) =>
        this.#bounded(() => counted.file.fill(offset, bytes)).catch((error: unknown) => {
          if (error instanceof DiskError && error.isUnreadable) this.#options.onDamage(error);
          throw error;
        }),
      close: () => {
        if (!isOpen) return;
        isOpen = false;
        counted.readers--;
        this.#maybeClose(counted);
      },
    };
  }

  /** Many snapshots at once must not take the threads of the log, either. */
  #bounded(read: () => Promise<void>): Promise<void> {
    const { threads } = this.#options;
    if (threads === undefined) return read();
    return new Promise((resolve, reject) => {
      threads.add(() => read().then(resolve, reject), { isUrgent: false });
    });
  }

  /** Replaces the file. No commit may be written at the same time. */
  exchange(file: PageFile): void {
    const counted = this.#current;
    assert(file !== counted.file, "another file");
    this.#current = this.#use(file);
    counted.isOutOfUse = true;
    this.#maybeClose(counted);
  }

  close(): Promise<void> {
    this.#options.threads?.stop();
    return this.#current.file.close();
  }

  #maybeClose(counted: CountedFile): void {
    if (!counted.isOutOfUse || counted.readers > 0) return;
    counted.file.close().catch((error: Error) => this.#options.warn(error.message));
  }
}
