import { PageMiss, retry, SliceBudget, type Slices } from "../../../common/base/index.ts";
import { WRONG_TOTAL } from "../checksums.ts";
import { BoltError } from "../errors.ts";
import { type Flaw } from "./flaws.ts";
import { bitOf } from "../freelist.ts";
import { type Meta, NO_FREELIST } from "../meta.ts";
import {
  damaged,
  FREELIST_PAGE,
  PAGE_HEADER_BYTES,
  pageCount,
  pageFlags,
  pageOverflow,
  u64,
} from "../page.ts";
import { type Pager } from "../pager.ts";
import { ROW_COST } from "../costs.ts";
import { indexesTo, type Visit } from "./page-queue.ts";
import { Walk } from "./walk.ts";

/** The most problems that a check reports. It keeps those that it meets first in the file. */
const PROBLEMS_MAX = 1000;
/**
 * The count in a free list's page header when the real count does not fit into 16 bits. The real
 * count is then the first u64 after the header.
 */
const COUNT_IN_BODY = 0xffff;

/**
 * Verifies the last committed state of a file by the rules of `flaws.ts`, which include those of
 * `bbolt check`. If that finds no damage, the checksum of the file is compared, too.
 */
export class Check {
  /** A sentence for each problem. Empty after `run`: the file is not damaged. */
  readonly problems: string[] = [];
  /** The walk's problems, in the order of the file. */
  readonly #found: { readonly problem: string; readonly indexes: readonly number[] }[] = [];
  readonly #pager: Pager;
  readonly #meta: Meta;
  readonly #walk: Walk;

  constructor(pager: Pager, meta: Meta) {
    this.#pager = pager;
    this.#meta = meta;
    this.#walk = new Walk(pager, {
      root: meta.root,
      checksKeys: true,
      report: (problem, visit) => this.#report(problem.message, visit),
    });
  }

  /** The pages that are intact, but that etcd must not write to. */
  get flaws(): readonly Flaw[] {
    return this.#walk.flaws;
  }

  get pagesRead(): number {
    return this.#walk.usedPages;
  }

  *run(): Slices<void> {
    yield* this.#walk.run();
    // Up to `PROBLEMS_MAX`, a list in the order of the keys does not depend on where the pages lie.
    const found = this.#found.toSorted((a, b) => compareIndexes(a.indexes, b.indexes));
    for (const { problem } of found) this.#add(problem);
    if (this.#meta.freelist !== NO_FREELIST) yield* this.#checkFreelist(this.#meta.freelist);
    const { checksums } = this.#pager.source;
    if (checksums === undefined || this.problems.length > 0) return;
    if (!(yield* checksums.match(this.#walk.used, this.#meta))) this.#add(WRONG_TOTAL);
  }

  #report(problem: string, visit: Visit | undefined): void {
    if (visit === undefined) return this.#add(problem);
    if (this.#found.length < PROBLEMS_MAX) this.#found.push({ problem, indexes: indexesTo(visit) });
  }

  #add(problem: string): void {
    if (this.problems.length < PROBLEMS_MAX) this.problems.push(problem);
  }

  *#checkFreelist(id: number): Slices<void> {
    const list = yield* retry(() => readFreelist(this.#pager, id));
    const free = new Uint32Array(this.#walk.used.length);
    const budget = new SliceBudget();
    this.#walk.mark(id, 1 + pageOverflow(list));
    for (const page of freelistPages(list)) {
      if (page < 2 || page >= this.#meta.sizeInPages) this.#add(`free page ${page} does not exist`);
      else if (bitOf(free, page)) this.#add(`page ${page} is freed twice`);
      else if (bitOf(this.#walk.used, page)) this.#add(`page ${page} is free and in use`);
      else free[page >>> 5]! |= 1 << (page & 31);
      budget.spend(ROW_COST);
      if (budget.isSpent()) yield;
    }
    for (let page = 2; page < this.#meta.sizeInPages; page++) {
      if (!bitOf(this.#walk.used, page) && !bitOf(free, page)) {
        this.#add(`page ${page} is neither in use nor free`);
      }
      budget.spend(ROW_COST);
      if (budget.isSpent()) yield;
    }
  }
}

/** A page comes before the pages below it. */
function compareIndexes(a: readonly number[], b: readonly number[]): number {
  const at = a.findIndex((index, depth) => index !== b[depth]);
  return at === -1 || at === b.length ? a.length - b.length : a[at]! - b[at]!;
}

/** The page of a stored free list with all its overflow. Throws PageMiss. */
export function readFreelist(pager: Pager, id: number): Uint8Array {
  const page = pager.source.read(id);
  if (page === undefined) throw new PageMiss(id);
  if (page.length < pager.pageSize || u64(page, 0) !== id || pageFlags(page) !== FREELIST_PAGE) {
    throw new BoltError(`page ${id} at offset ${id * pager.pageSize} is not the free list`);
  }
  return page;
}

/** The page numbers in a stored free list. */
export function* freelistPages(list: Uint8Array): Generator<number> {
  const isLong = pageCount(list) === COUNT_IN_BODY;
  const count = isLong ? u64(list, PAGE_HEADER_BYTES) : pageCount(list);
  const first = PAGE_HEADER_BYTES + (isLong ? 8 : 0);
  if (first + count * 8 > list.length) throw damaged(list, `${count} free pages do not fit`);
  for (let i = 0; i < count; i++) yield u64(list, first + i * 8);
}
