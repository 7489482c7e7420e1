import { assert, PageMiss, retry, type Slices } from "../../common/base/index.ts";
import { toEnd } from "../../common/base/testkit.ts";
import { type Check } from "./check/check.ts";
import { type Commit, Db } from "./db.ts";
import { type BoltError } from "./errors.ts";
import { bitOf } from "./freelist.ts";
import { MemoryFile } from "./memory-file.ts";
import { readMeta } from "./meta.ts";
import { pageOverflow } from "./page.ts";
import { Pager, type PageSource } from "./pager.ts";
import { Walk } from "./check/walk.ts";

/** For tests: keeps only a few pages in memory. Every other page must be loaded first. */
export class FlakySource implements PageSource {
  readonly #whole: PageSource;
  readonly #inMemory: number[] = [];
  readonly #pagesMax: number;

  constructor(whole: PageSource, pagesMax = 12) {
    this.#whole = whole;
    this.#pagesMax = pagesMax;
  }

  read(id: number): Uint8Array | undefined {
    return this.#inMemory.includes(id) ? this.#whole.read(id) : undefined;
  }

  load(id: number): void {
    this.#inMemory.push(id);
    if (this.#inMemory.length > this.#pagesMax) this.#inMemory.shift();
  }
}

/** Calls an operation until it misses no page. */
export function retryingMisses<T>(source: PageSource, operation: () => T): T {
  return finish(source, retry(operation));
}

/** Runs sliced work to its end and loads missing pages. `between` runs after every other slice. */
export function finish<T>(
  source: PageSource,
  slices: Slices<T>,
  between: () => void = () => {},
): T {
  return toEnd(slices, (yielded) => {
    if (!(yielded instanceof PageMiss)) return between();
    if (!(source instanceof FlakySource)) throw yielded;
    source.load(yielded.page);
  });
}

/** Checks the newest commit of a file. */
export function checkOf(file: { open(): Db }): Check {
  const check = file.open().check();
  toEnd(check.run());
  return check;
}

/** Throws unless the newest commit of a file keeps all rules of `check/flaws.ts`. */
export function assertSound(file: { open(): Db }): void {
  const { problems, flaws } = checkOf(file);
  const [fault] = [...problems, ...flaws.map(({ page, what }) => `page ${page}: ${what}`)];
  assert(fault === undefined, `bbolt can write to each commit, but: ${fault}`);
}

/** Makes a commit, writes it and checks the file. `source` is the one that `db` reads. */
export function commitChecked(
  file: MemoryFile,
  db: Db,
  source: PageSource = file,
): Commit | undefined {
  const commit = finish(source, db.commit());
  if (commit === undefined) return undefined;
  file.write(commit);
  db.committed(commit.txid);
  assertSound(file);
  return commit;
}

/** A file as one piece of bytes, to be damaged at will. */
export class ImageSource implements PageSource {
  readonly image: Uint8Array;
  readonly #pageSize: number;

  constructor(image: Uint8Array, pageSize: number) {
    this.image = image;
    this.#pageSize = pageSize;
  }

  read(id: number): Uint8Array {
    const length = (1 + pageOverflow(this.page(id))) * this.#pageSize;
    return this.image.subarray(id * this.#pageSize, id * this.#pageSize + length);
  }

  /** A page without its overflow. */
  page(id: number): Uint8Array {
    return this.image.subarray(id * this.#pageSize, (id + 1) * this.#pageSize);
  }

  open(source: PageSource = this): Db {
    const [meta0, meta1] = [this.page(0), this.page(1)];
    return Db.open({ source, meta0, meta1, fileSizeBytes: this.image.length });
  }

  /** Makes a commit and writes it, without a check. The image must be long enough. */
  commit(db: Db, source: PageSource = this): void {
    const commit = finish(source, db.commit());
    if (commit === undefined) return;
    for (const { page, bytes } of [...commit.pages, commit.meta]) {
      this.image.set(bytes, page * this.#pageSize);
    }
    db.committed(commit.txid);
  }
}

/** The bytes of a file with the content that `fill` adds. Each yield commits. */
export function imageOf(pageSize: number, fill: (db: Db) => Iterable<void>): ImageSource {
  const file = new MemoryFile(pageSize);
  const db = file.open();
  for (const _ of fill(db)) commitChecked(file, db);
  const image = new Uint8Array(db.sizeInPages * pageSize);
  for (let page = 0; page < db.sizeInPages; page++) {
    const bytes = file.read(page);
    if (bytes !== undefined) image.set(bytes, page * pageSize);
  }
  return new ImageSource(image, pageSize);
}

/** Which pages the commit of a meta refers to. */
export function pagesInUse(source: PageSource, metaPage: Uint8Array): (page: number) => boolean {
  const meta = readMeta(metaPage);
  assert(typeof meta !== "string", "the meta is valid");
  const { pageSize, sizeInPages, root } = meta;
  const pager = new Pager({ source, pageSize, limit: sizeInPages });
  const walk = new Walk(pager, { root, checksKeys: false, report: fail });
  finish(source, walk.run());
  return (page) => page < sizeInPages && bitOf(walk.used, page);
}

function fail(problem: BoltError): never {
  throw problem;
}
