import { isCommit, PAGE_BYTES } from "../commit-check.ts";
import { DIR } from "../data-dir.ts";
import type { Disk, DiskChange, SimFile } from "../disk.ts";
import type { Check } from "./rule.ts";
import { commitOf } from "./stored-database.ts";
import { StoredLog } from "./stored-log.ts";
import { WRITES } from "./table.ts";
import type { Stored } from "./write-rules.ts";

const DATABASE = `${DIR.snap}/db`;

/** From now on, checks each change of a disk by `WRITES`, and keeps the returned logs current. */
export function observeDisk(disk: Disk, check: Check): Stored {
  const written = new StoredLog(disk, "written");
  const synced = new StoredLog(disk, "synced");
  const stored = { disk, written, synced };
  written.events = {
    entry: (entry) =>
      check(WRITES.entry, { ...stored, entry }, () => `writes entry ${entry.term}/${entry.index}`),
    hardState: (state) => {
      const what = (): string => `writes term ${state.term} and commit index ${state.commit}`;
      check(WRITES.hardState, { ...stored, state }, what);
    },
    snapshot: (snapshot) =>
      check(WRITES.snapshot, { ...stored, snapshot }, () => `records snapshot ${snapshot.index}`),
  };
  disk.observer = {
    changes: (change) => checkChange(stored, change, check),
    changed: (what, view) => (what === "names" ? stored[view].readOn() : stored[view].readTail()),
  };
  return stored;
}

function checkChange(stored: Stored, change: DiskChange, check: Check): void {
  if (change.file.isDamaged) return;
  if (change.kind !== "bytes") {
    const verb = change.kind === "rename" ? "renames a file to" : "removes";
    return check(WRITES[change.kind], { ...stored, ...change }, () => `${verb} ${change.path}`);
  }
  const { file, position, bytes } = change;
  const what = (name: string) => (): string => `changes ${name} at offset ${position}`;
  if (!isDatabase(stored.disk, file)) {
    check(WRITES.segmentBytes, { ...stored, ...change }, what("a segment"));
  } else if (bytes !== undefined && isCommit(file, DATABASE, position, bytes)) {
    const meta = { file, commit: commitOf(file, bytes)!, metaPage: position / PAGE_BYTES };
    check(WRITES.metaPage, { ...stored, ...meta }, what(DATABASE));
  } else {
    check(WRITES.pages, { ...stored, ...change }, what(DATABASE));
  }
}

function isDatabase(disk: Disk, file: SimFile): boolean {
  return disk.has(DATABASE) && disk.file(DATABASE) === file;
}
