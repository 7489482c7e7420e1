/** The ways in which the simulation damages a member's data. */
import {
  bytesToKey,
  type Prng,
  type Slices,
  textToBytes,
} from "../../../../src/common/base/index.ts";
import { toEnd } from "../../../../src/common/base/testkit.ts";
import { decodeKeyValue, encodeKeyValue } from "../../../../src/storage/mvcc/records/key-value.ts";
import { isTombstone } from "../../../../src/storage/mvcc/records/revision.ts";
import type { Applied, State } from "../../../../src/state/apply/index.ts";
import { openDb } from "../commit-check.ts";
import { SECTOR_BYTES, type SimFile } from "../disk.ts";
import type { FileDamage } from "./plan.ts";

const PAGE_BYTES = 4096;
/** A fault hits one of this many next writes, so that it meets both pages and meta pages. */
const WRITES_MAX = 6;

/** Damages a database file now, or at one of its next writes. Returns the details for the trace. */
export function damageFile(file: SimFile, kind: FileDamage, random: Prng): string {
  const drawOffset = (unit: number): number => unit * random.below(Math.ceil(file.size / unit));
  file.misplaced = undefined;
  file.isDamaged = true;
  switch (kind) {
    case "flippedBit": {
      // Headers are a small part of a page, but decide how all of it is read.
      const at = drawOffset(PAGE_BYTES) + random.below(random.oneIn(3) ? 100 : PAGE_BYTES);
      overwrite(file, at, Uint8Array.of(read(file, at, 1)[0]! ^ (1 << random.below(8))));
      return `at ${at}`;
    }
    case "zeroedBlock": {
      const length = random.oneIn(2) ? SECTOR_BYTES : PAGE_BYTES;
      const at = drawOffset(length);
      overwrite(file, at, new Uint8Array(length));
      return `at ${at}+${length}`;
    }
    case "lostWrite":
    case "misdirectedWrite": {
      const to = kind === "lostWrite" ? "nowhere" : drawOffset(PAGE_BYTES);
      file.misplaced = { after: random.below(WRITES_MAX), to };
      return JSON.stringify(file.misplaced);
    }
  }
}

/**
 * Changes the current value of a key in a closed database file, with a regular commit as bbolt
 * would make it. Returns false if the file has no key.
 */
export function alterValue(file: SimFile, random: Prng): boolean {
  const db = openDb(file);
  toEnd(db.recoverFreePages());
  const records = db.bucket("key");
  const newest = new Map<string, Uint8Array>();
  const cursor = records.cursor();
  for (let found = cursor.first(); found; found = cursor.next()) {
    newest.set(bytesToKey(decodeKeyValue(cursor.value).key), cursor.key.slice());
  }
  const live = [...newest.values()].filter((revision) => !isTombstone(revision));
  if (live.length === 0) return false;
  const revision = live[random.below(live.length)]!;
  const pair = decodeKeyValue(records.get(revision)!);
  records.put(revision, encodeKeyValue({ ...pair, value: textToBytes("altered") }));
  const { pages, meta } = toEnd(db.commit())!;
  for (const { page, bytes } of [...pages, meta]) overwrite(file, page * PAGE_BYTES, bytes);
  return true;
}

/**
 * Makes a running member store a role with its next entry, as a bug would, and calls `added` then.
 * No client asks for that role, because a running member serves until its next comparison.
 */
export function addStrayRole(state: State, added: () => void): void {
  const apply = state.apply.bind(state);
  function* applyWrongly(...args: Parameters<State["apply"]>): Slices<Applied> {
    state.apply = apply;
    yield* state.auth.roles.put({ name: textToBytes("stray"), keyPermission: [] });
    added();
    const applied = apply(...args);
    return "next" in applied ? yield* applied : applied;
  }
  // The applier expects no slices from the empty entry of a new leader.
  state.apply = (entry, waiting) => (entry.data.length > 0 ? applyWrongly : apply)(entry, waiting);
}

function read(file: SimFile, at: number, length: number): Uint8Array {
  const bytes = new Uint8Array(length);
  file.read(bytes, at);
  return bytes;
}

function overwrite(file: SimFile, at: number, bytes: Uint8Array): void {
  file.sync(file.write(bytes, at));
}
