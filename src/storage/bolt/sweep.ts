import { copyBytes, type Slices } from "../../common/base/index.ts";
import { type Visit } from "./check/page-queue.ts";
import { Walk } from "./check/walk.ts";
import { PLACE_COST } from "./costs.ts";
import { keyOf, valueOf } from "./node.ts";
import { isLeafPage, pageCount } from "./page.ts";
import { type Pager } from "./pager.ts";
import { type PairListener } from "./places.ts";

/**
 * The limit of `Sweep.kept`, as a multiple of the cache's. That is an eighth of a member's limit of
 * memory, and holds about as many leases as the member does. Further leaves are read a second time.
 */
const KEPT_CACHES = 4;

/** The bucket whose pairs the walk hands out. */
interface Reader {
  readonly root: number;
  readonly take: PairListener;
  /** For each leaf of the bucket, the number of its first call of `take`, and how many it made. */
  readonly firstCalls: Uint32Array;
  readonly counts: Uint16Array;
  calls: number;
}

/**
 * The walk with which a file is opened. It reads each page in use once, and the leaves from front
 * to back, so nothing has to stay in the system's cache. It throws at the first problem.
 */
export class Sweep {
  readonly walk: Walk;
  /** It stays "begun" if the walk has thrown. */
  state: "new" | "begun" | "done" = "new";
  /**
   * The leaves that `read` has found of the other buckets, such as the leases, by their pages. Their
   * readers come afterwards, and go by key, which would lead all over the file.
   */
  readonly kept = new Map<number, Uint8Array>();
  #roomBytes: number;
  readonly #pager: Pager;
  #reader: Reader | undefined;

  constructor(pager: Pager, root: number) {
    this.#pager = pager;
    this.#roomBytes = KEPT_CACHES * (pager.source.cacheBytes ?? 0);
    this.walk = new Walk(pager, {
      root,
      checksKeys: false,
      report: (problem) => {
        throw problem;
      },
      onPage: (page, visit) => this.#onPage(page, visit),
    });
  }

  /** Runs the walk, unless that is done. */
  *run(): Slices<void> {
    if (this.state === "done") return;
    this.state = "begun";
    yield* this.walk.run();
    this.state = "done";
  }

  /** Runs the walk as `Bucket.sweep` describes, for the bucket with this root page. */
  *read(root: number, take: PairListener): Slices<Iterable<number>> {
    const { limit } = this.#pager;
    const [firstCalls, counts] = [new Uint32Array(limit), new Uint16Array(limit)];
    this.#reader = { root, take, firstCalls, counts, calls: 0 };
    yield* this.run();
    return callsOf(this.walk.leavesOf(root), this.#reader);
  }

  #onPage(page: Uint8Array, visit: Visit): void {
    const [pager, reader] = [this.#pager, this.#reader];
    pager.runs.add(page);
    if (reader === undefined || !isLeafPage(page)) return;
    if (visit.root !== reader.root) return this.#keep(visit.page, page);
    const count = pageCount(page);
    for (let i = 0; i < count; i++) {
      reader.take(keyOf(pager, page, i), valueOf(pager, page, i), pager.places.of(page, i));
    }
    reader.firstCalls[visit.page] = reader.calls;
    reader.counts[visit.page] = count;
    reader.calls += count;
    this.walk.budget.spend(count * PLACE_COST);
  }

  #keep(id: number, leaf: Uint8Array): void {
    if (leaf.length > this.#roomBytes) return;
    this.#roomBytes -= leaf.length;
    this.kept.set(id, copyBytes(leaf));
  }
}

function* callsOf(leaves: Iterable<number>, { firstCalls, counts }: Reader): Generator<number> {
  for (const leaf of leaves) {
    for (let i = 0; i < counts[leaf]!; i++) yield firstCalls[leaf]! + i;
  }
}
