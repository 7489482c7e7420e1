/** The kinds of damage, as changes to the files of a data directory. */
import {
  closeSync,
  openSync,
  readdirSync,
  readSync,
  renameSync,
  rmSync,
  truncateSync,
  writeSync,
} from "node:fs";
import { join } from "node:path";
import type { Prng } from "../../../src/common/base/index.ts";

const BLOCK_BYTES = 4096;
/** Files are allocated ahead. Under this suite's load, only zeros follow this many bytes. */
const USED_BYTES_MAX = 8 * 1024 * 1024;
/** Each stored value begins with this text. */
export const VALUE_MARK = "stored value ";

export interface Target {
  readonly dir: string;
  /** An earlier copy of `dir`. It exists only for a kind that `needsCopy`. */
  readonly copy: string;
  readonly random: Prng;
}

export interface Kind {
  readonly name: string;
  readonly needsCopy?: boolean;
  /** Set if the member can do without the file, so that its replacement is a false alarm. */
  readonly isHarmless?: boolean;
  readonly apply: (target: Target) => void;
}

type Locate = (dir: string) => string;
type Change = (path: string, random: Prng) => void;

const database: Locate = (dir) => join(dir, "member/snap/db");
const segment: Locate = (dir) => newest(join(dir, "member/wal"), ".wal");
const snapshot: Locate = (dir) => newest(join(dir, "member/snap"), ".snap");
const directoryIds: Locate = (dir) => join(dir, "member/wal/directory-ids");
const claim: Locate = (dir) => join(dir, "member/wal/member-claim");

/** Kinds whose files etcd has, too. */
export const COMMON_KINDS: readonly Kind[] = [
  inFile("database: a bit of a value", database, flipInValue),
  inFile("database: a bit of a page's header", database, flipInHeader),
  inFile("database: a bit of a meta page", database, flipInMeta),
  ...kindsOfFile("database", database),
  ...kindsOfFile("log", segment),
  { ...inFile(".snap: any bit", snapshot, flipAny), isHarmless: true },
  { name: "directory: deleted", apply: ({ dir }) => remove(dir) },
  {
    name: "directory: an older copy",
    needsCopy: true,
    apply: ({ dir, copy }) => {
      remove(dir);
      renameSync(copy, dir);
    },
  },
];

export const KINDS: readonly Kind[] = [
  ...COMMON_KINDS,
  { ...inFile("directory-ids: any bit", directoryIds, flipAny), isHarmless: true },
  { ...inFile("member-claim: any bit", claim, flipAny), isHarmless: true },
];

function kindsOfFile(name: string, locate: Locate): Kind[] {
  return [
    inFile(`${name}: any bit`, locate, flipAny),
    inFile(`${name}: a block of zeros`, locate, zeroBlock),
    inFile(`${name}: a misdirected block`, locate, misdirectBlock),
    inFile(`${name}: cut short`, locate, cut),
    inFile(`${name}: deleted`, locate, remove),
    {
      name: `${name}: an older copy`,
      needsCopy: true,
      apply: ({ dir, copy }) => overwrite(locate(dir), read(locate(copy)), 0),
    },
  ];
}

function inFile(name: string, locate: Locate, change: Change): Kind {
  return { name, apply: ({ dir, random }) => change(locate(dir), random) };
}

function flipAny(path: string, random: Prng): void {
  flip(path, drawOffset(path, random), random);
}

function flipInValue(path: string, random: Prng): void {
  const bytes = read(path);
  flip(path, bytes.indexOf(VALUE_MARK, random.below(bytes.lastIndexOf(VALUE_MARK))), random);
}

/** A page begins with its own number, its kind and its count, and then its first element. */
function flipInHeader(path: string, random: Prng): void {
  const bytes = read(path);
  const blocks = Array.from({ length: bytes.length / BLOCK_BYTES }, (_, block) => block).slice(2);
  const pages = blocks.filter((block) => bytes.readUInt32LE(block * BLOCK_BYTES) === block);
  flip(path, pages[random.below(pages.length)]! * BLOCK_BYTES + random.below(32), random);
}

function flipInMeta(path: string, random: Prng): void {
  flip(path, random.below(2) * BLOCK_BYTES + random.below(96), random);
}

function zeroBlock(path: string, random: Prng): void {
  overwrite(path, new Uint8Array(BLOCK_BYTES), drawBlockOffset(path, random));
}

function misdirectBlock(path: string, random: Prng): void {
  const from = drawBlockOffset(path, random);
  overwrite(path, read(path).subarray(from, from + BLOCK_BYTES), drawBlockOffset(path, random));
}

function cut(path: string, random: Prng): void {
  truncateSync(path, drawOffset(path, random));
}

/** Retries, because a running member may add a file to a directory meanwhile. */
export function remove(path: string): void {
  rmSync(path, { recursive: true, force: true, maxRetries: 10 });
}

/** The offset of a byte that is not zero, and so has been written. */
function drawOffset(path: string, random: Prng): number {
  const bytes = read(path);
  for (;;) {
    const offset = random.below(bytes.length);
    if (bytes[offset] !== 0) return offset;
  }
}

function drawBlockOffset(path: string, random: Prng): number {
  return Math.floor(drawOffset(path, random) / BLOCK_BYTES) * BLOCK_BYTES;
}

function flip(path: string, offset: number, random: Prng): void {
  overwrite(path, Uint8Array.of(read(path)[offset]! ^ (1 << random.below(8))), offset);
}

function read(path: string): Buffer {
  const bytes = Buffer.allocUnsafe(USED_BYTES_MAX);
  const fd = openSync(path, "r");
  const count = readSync(fd, bytes);
  closeSync(fd);
  return bytes.subarray(0, count);
}

function overwrite(path: string, bytes: Uint8Array, offset: number): void {
  const fd = openSync(path, "r+");
  writeSync(fd, bytes, 0, bytes.length, offset);
  closeSync(fd);
}

function newest(directory: string, ending: string): string {
  const names = readdirSync(directory).filter((name) => name.endsWith(ending));
  return join(directory, names.toSorted().at(-1)!);
}
