/** The output of all pods in one file, between the events that caused it. */
import { openSync, writeSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

export class Journal {
  readonly path = join(tmpdir(), `quord-pods-${process.pid}.log`);
  /** Every cluster id that a pod has logged or answered with, in hexadecimal. */
  readonly clusterIds = new Set<string>();
  readonly #file = openSync(this.path, "w");

  add(source: string, line: string): void {
    const id = /"cluster-id":"(\w+)"/.exec(line)?.[1];
    if (id !== undefined) this.clusterIds.add(id);
    writeSync(this.#file, `${new Date().toISOString().slice(11, 23)} ${source} ${line}\n`);
  }
}
