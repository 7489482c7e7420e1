import { crc32c } from "../../../src/common/base/index.ts";
import type { SimFile, Unsynced } from "./disk.ts";

/** A write under way. Without `bytes`, it cuts the file at `position`. */
export interface RunningChange {
  readonly fd: number;
  readonly path: string;
  readonly file: SimFile;
  readonly position: number;
  readonly bytes?: Uint8Array;
  /** The sectors that it changes. */
  readonly cells?: Unsynced["cells"];
}

/**
 * The simulated disk carries a call out when it begins, but a real one at any moment until it ends.
 * This reports the calls whose result would depend on that moment.
 */
export class DiskRaces {
  readonly #running = new Set<RunningChange>();
  readonly #report: (error: Error) => void;

  constructor(report: (error: Error) => void) {
    this.#report = report;
  }

  /** The result must be called when the change ends. */
  begins(change: RunningChange): () => void {
    for (const other of this.#running) {
      if (overlap(change, other)) this.#race(other, `another change at offset ${change.position}`);
    }
    this.#running.add(change);
    const checksum = checksumOf(change);
    return () => {
      this.#running.delete(change);
      if (checksumOf(change) !== checksum) this.#race(change, "a change of its buffer");
    };
  }

  closes(fd: number): void {
    for (const change of this.#running) if (change.fd === fd) this.#race(change, "a close");
  }

  /** What a sync that begins now is sure to include. */
  finished(file: SimFile): Unsynced {
    const { cells, stamp } = file.unsynced();
    const running = new Set([...this.#running].flatMap((change) => change.cells ?? []));
    return { cells: cells.filter((cell) => !running.has(cell)), stamp };
  }

  #race({ path, position }: RunningChange, rival: string): void {
    this.#report(new Error(`the change of ${path} at offset ${position} races with ${rival}`));
  }
}

function overlap(a: RunningChange, b: RunningChange): boolean {
  return a.file === b.file && Math.max(a.position, b.position) < Math.min(endOf(a), endOf(b));
}

function endOf({ position, bytes }: RunningChange): number {
  return position + (bytes?.length ?? Infinity);
}

function checksumOf({ bytes }: RunningChange): number {
  return bytes === undefined ? 0 : crc32c(0, bytes);
}
