import { assert } from "../../common/base/index.ts";
import type { Commit } from "../bolt/index.ts";
import type { PageFile } from "./page-file.ts";

/** Reads the bytes of a file, even after another file has replaced it. The caller must close it. */
export interface RawFile {
  readonly sizeBytes: number;
  /** Fills `bytes` from `offset` on. */
  read(offset: number, bytes: Uint8Array): Promise<void>;
  close(): void;
}

/** A page file and the number of its readers. A replaced file is closed after its last reader. */
class Seat {
  readonly file: PageFile;
  readers = 0;
  isOutOfUse = false;

  constructor(file: PageFile) {
    this.file = file;
  }
}

/** The page file in use. A file received from the leader can replace it. */
export class PageFiles {
  #seat: Seat;
  /** Called when closing a replaced file fails. */
  readonly #warn: (text: string) => void;

  constructor(file: PageFile, warn: (text: string) => void) {
    this.#seat = new Seat(file);
    this.#warn = warn;
  }

  get path(): string {
    return this.#seat.file.path;
  }

  write(commit: Commit): Promise<void> {
    return this.#seat.file.write(commit);
  }

  shrink(sizeInPages: number): Promise<boolean> {
    return this.#seat.file.shrink(sizeInPages);
  }

  load(page: number): Promise<void> {
    return this.#seat.file.load(page);
  }

  open(): RawFile {
    const seat = this.#seat;
    let isOpen = true;
    seat.readers++;
    return {
      sizeBytes: seat.file.sizeBytes,
      read: (offset, bytes) => seat.file.fill(offset, bytes),
      close: () => {
        if (!isOpen) return;
        isOpen = false;
        seat.readers--;
        this.#maybeClose(seat);
      },
    };
  }

  /** Replaces the file. No commit may be written at the same time. */
  exchange(file: PageFile): void {
    const seat = this.#seat;
    assert(file !== seat.file, "another file");
    this.#seat = new Seat(file);
    seat.isOutOfUse = true;
    this.#maybeClose(seat);
  }

  close(): Promise<void> {
    return this.#seat.file.close();
  }

  #maybeClose(seat: Seat): void {
    if (!seat.isOutOfUse || seat.readers > 0) return;
    seat.file.close().catch((error: Error) => this.#warn(error.message));
  }
}
