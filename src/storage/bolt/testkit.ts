import { assert, PageMiss, retry, type Slices } from "../../common/base/index.ts";
import { toEnd } from "../../common/base/testkit.ts";
import { Db } from "./db.ts";
import { type BoltError } from "./errors.ts";
import { bitOf } from "./freelist.ts";
import { MemoryFile } from "./memory-file.ts";
import { readMeta } from "./meta.ts";
import { pageOverflow } from "./page.ts";
import { Pager, type PageSource } from "./pager.ts";
import { Walk } from "./walk.ts";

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

  open(): Db {
    const [meta0, meta1] = [this.page(0), this.page(1)];
    return Db.open({ source: this, meta0, meta1, fileSizeBytes: this.image.length });
  }
}

/** The bytes of a file with the content that `fill` adds. Each yield commits. */
export function imageOf(pageSize: number, fill: (db: Db) => Iterable<void>): ImageSource {
  const file = new MemoryFile(pageSize);
  const db = file.open();
  for (const _ of fill(db)) {
    const commit = finish(file, db.commit());
    if (commit === undefined) continue;
    file.write(commit);
    db.committed(commit.txid);
  }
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
