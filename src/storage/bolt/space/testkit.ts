import assert from "node:assert/strict";
import { Prng } from "../../../common/base/index.ts";
import { flawOf } from "../check/flaws.ts";
import { type Commit, type Db, MemoryFile, type PageSource, type Space } from "../index.ts";
import { keyOf as keyAt } from "../node.ts";
import { childPage, isLeafPage, pageCount } from "../page.ts";
import { Pager } from "../pager.ts";
import { assertSound, FlakySource, finish, retryingMisses } from "../testkit.ts";

export const PAGES_MAX = 64;

function keyOf(number: number): Uint8Array {
  const key = Buffer.alloc(8);
  key.writeUInt32BE(number);
  return key;
}

/** A file, and a map with the same content. */
export class Store {
  readonly file = new MemoryFile();
  readonly source: PageSource;
  readonly db: Db;
  readonly content = new Map<number, number>();
  /** The largest size that a commit has had since this was last set, in pages. */
  peakPages = 0;
  readonly #random = new Prng(11);

  constructor(options: { misses?: boolean } = {}) {
    this.source = options.misses ? new FlakySource(this.file, 40) : this.file;
    this.db = this.file.open(this.source);
  }

  put(number: number, bytes: number): void {
    const bucket = this.db.bucket("key", { fillPercent: 0.9 });
    bucket.packing = "appended";
    retryingMisses(this.source, () => bucket.put(keyOf(number), Buffer.alloc(bytes, number)));
    this.content.set(number, bytes);
  }

  deleteAll(isDoomed: (number: number) => boolean): void {
    for (const number of [...this.content.keys()].filter(isDoomed)) {
      retryingMisses(this.source, () => this.db.bucket("key").delete(keyOf(number)));
      this.content.delete(number);
    }
  }

  /** Deletes nine keys in ten, at random. */
  deleteMost(): void {
    this.deleteAll(() => !this.#random.oneIn(10));
  }

  commit(): Commit | undefined {
    const commit = finish(this.source, this.db.commit());
    if (commit === undefined) return undefined;
    this.file.write(commit);
    this.db.committed(commit.txid);
    this.peakPages = Math.max(this.peakPages, commit.sizeInPages);
    this.#checkBranches(commit);
    return commit;
  }

  /** Looks for flaws in and below the new branches. Only `verify` takes the time for all pages. */
  #checkBranches({ pages, sizeInPages: limit }: Commit): void {
    const pager = new Pager({ source: this.file, pageSize: 4096, limit });
    const check = (page: number, low?: Uint8Array): void =>
      assert.equal(flawOf(pager, pager.read(page), { page, bucket: "key", low }), undefined);
    for (const { page } of pages) {
      const branch = pager.read(page);
      if (isLeafPage(branch)) continue;
      check(page);
      for (let i = 0; i < pageCount(branch); i++)
        check(childPage(branch, i), keyAt(pager, branch, i));
    }
  }

  /** Commits as long as there is something to gain. Returns the pages that each commit wrote. */
  shrink(between: () => void = () => {}, space: Space = "ample"): number[] {
    const written: number[] = [];
    while (this.db.canShrink(space)) {
      assert.ok(written.length < 2000, "it comes to an end");
      finish(this.source, this.db.shrink(PAGES_MAX, space));
      const pages = this.commit()?.pages ?? [];
      written.push(pages.reduce((sum, { bytes }) => sum + bytes.length / 4096, 0));
      between();
    }
    return written;
  }

  /** Defragments. Returns how many pages that has written. */
  defragment(between?: () => void): number {
    this.db.defragment();
    const written = this.shrink(between);
    assert.equal(this.db.isDefragmenting, false);
    return written.reduce((sum, pages) => sum + pages, 0);
  }

  /** Deletes in many commits, as a compaction does, so that few pages are free at any time. */
  thin(isDoomed: (number: number) => boolean): void {
    for (const [number] of [...this.content].filter(([one]) => isDoomed(one))) {
      retryingMisses(this.source, () => this.db.bucket("key").delete(keyOf(number)));
      this.content.delete(number);
      if (this.db.pendingBytes > 8 * 4096) this.commit();
    }
    this.commit();
  }

  /** The pages that the keys and values would take if no byte were wasted. */
  get contentPages(): number {
    return [...this.content.values()].reduce((sum, bytes) => sum + 16 + 8 + bytes, 0) / 4096;
  }

  get usedPages(): number {
    return this.db.sizeInPages - this.db.freePages;
  }

  verify(): void {
    const reopened = this.file.open();
    const cursor = reopened.bucket("key").cursor();
    const numbers = [...this.content.keys()].toSorted((a, b) => a - b);
    let found = cursor.first();
    for (const number of numbers) {
      assert.ok(found && Buffer.from(cursor.key).equals(keyOf(number)), `key ${number}`);
      const value = Buffer.alloc(this.content.get(number)!, number);
      assert.ok(Buffer.from(cursor.value).equals(value), `value of ${number}`);
      found = cursor.next();
    }
    assert.equal(found, false);
    assertSound(this.file);
  }
}

export function filled(keys: number, bytes: number, options: { misses?: boolean } = {}): Store {
  const store = new Store(options);
  for (let number = 0; number < keys; number++) {
    store.put(number, bytes);
    if (number % 1000 === 999) store.commit();
  }
  store.commit();
  return store;
}
