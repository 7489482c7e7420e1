import { lookAhead, SliceBudget, type Slices } from "../../../common/base/index.ts";
import { PAGE_COST, ROW_COST } from "../costs.ts";
import { childId, countOf, isLeaf, keyOf, type Level, openedChild } from "../node.ts";
import { damaged, isLeafPage } from "../page.ts";
import { type Pager } from "../pager.ts";
import { type Tree } from "../tree.ts";
import { BRANCHES_MAX, loading, openLeaf, openPath, Pass, type Path } from "./pass.ts";

/** What a commit may repack, in pages. */
export interface Batch {
  /** What surely finds a place in the file. */
  readonly room: number;
  /** A first group may be this long, if no shorter one gains a page. */
  readonly pagesMax: number;
}

/** The length of a leaf and its gain, in pages. See `Runs`. */
export interface LeafSize {
  readonly length: number;
  readonly gain: number;
}

/** The leaves `[from, to)` of a branch, and their length in pages. */
export interface Group {
  readonly from: number;
  readonly to: number;
  readonly length: number;
}

/**
 * Repacks sparse leaves. A pass visits all branches once, and merges groups of neighbouring leaves
 * into one node each. The next commit divides that node into full leaves, and writes them to the
 * lowest free pages, as it does with all changes. So a crash leaves the old leaves or the new ones.
 */
export class Repacker {
  readonly #pager: Pager;
  readonly #pass = new Pass();
  /** The share of its length that a group must gain. */
  #gainShareMin = 0;
  /** The pass ends after so many pages, because clients may append leaves faster than it goes. */
  #pagesLeft = 0;

  constructor(pager: Pager) {
    this.#pager = pager;
  }

  get isUnderWay(): boolean {
    return this.#pass.isUnderWay;
  }

  begin(trees: Iterable<Tree>, gainShareMin: number): void {
    this.#pass.begin(trees);
    this.#gainShareMin = gainShareMin;
    this.#pagesLeft = 2 * this.#pager.limit;
  }

  end(): void {
    this.#pass.end();
  }

  /**
   * Merges groups for the next commit. Writes wait meanwhile, so a branch that needs a slow disk is
   * the last.
   */
  *run({ room, pagesMax }: Batch): Slices<void> {
    const budget = new SliceBudget();
    let merged = 0;
    for (let visits = 0; visits < BRANCHES_MAX && this.isUnderWay; visits++) {
      let path!: Path;
      let isSlow = yield* loading(() => void (path = this.#pass.path()));
      const leaves = this.#sizesBelow(path.levels.at(-1)!);
      const batch = { room: room - merged, pagesMax };
      const group = nextGroup(leaves, path.indexes.at(-1) ?? 0, batch, this.#gainShareMin);
      budget.spend(PAGE_COST + leaves.length * ROW_COST);
      if (group === undefined) this.#pass.resumeFrom(path.next);
      else if (merged > 0 && group.length > batch.room) return;
      else {
        isSlow = (yield* this.#merge(path, group, budget)) || isSlow;
        merged += group.length;
        this.#pagesLeft -= group.length;
        if (this.#pagesLeft <= 0) this.end();
        // The group's last leaf will be partly empty. After a commit, the next group includes it.
        if (2 * merged > room) return;
      }
      if (isSlow) return;
      if (budget.isSpent()) yield;
    }
  }

  /** The sizes of a branch's leaves; undefined for one that is being changed. */
  #sizesBelow(branch: Level): (LeafSize | undefined)[] {
    if (isLeaf(branch)) return [];
    const { runs } = this.#pager;
    return Array.from({ length: countOf(branch) }, (_, i) => {
      if (openedChild(branch, i) !== undefined) return undefined;
      const id = childId(branch, i);
      return { length: runs.length(id), gain: runs.gain(id) };
    });
  }

  /**
   * Appends the leaves of a group to its first one, and goes on from its last key. The tree is
   * valid after each leaf, so it can be read between the slices. Returns whether the disk was slow.
   */
  *#merge(path: Path, { from, to }: Group, budget: SliceBudget): Slices<boolean> {
    const pager = this.#pager;
    const branch = openPath(path);
    const ids = Array.from({ length: to - from }, (_, i) => childId(branch, from + i));
    let isSlow = false;
    for (let i = 0; i < ids.length; i++) {
      const step = (): void => {
        const page = this.#readLeaf(ids, i);
        const leaf = openLeaf(path, i === 0 ? from : from + 1, page);
        budget.spend(2 * PAGE_COST + leaf.rows.count * ROW_COST + page.length / 2);
        if (i === 0) return;
        branch.children[from]!.append(leaf);
        branch.remove(from + 1);
        path.tree.reshaped();
      };
      isSlow = (yield* loading(step)) || isSlow;
      if (budget.isSpent()) yield;
    }
    const merged = branch.children[from]!;
    this.#pass.resumeFrom(keyOf(pager, merged, merged.rows.count - 1));
    return isSlow;
  }

  /** Throws a PageMiss that also names the following leaves. */
  #readLeaf(ids: readonly number[], index: number): Uint8Array {
    const read = (id: number): Uint8Array => this.#pager.readBriefly(id);
    let page: Uint8Array;
    try {
      page = read(ids[index]!);
    } catch (error) {
      throw lookAhead(error, ids.slice(index + 1), read);
    }
    if (!isLeafPage(page)) throw damaged(page, "a branch among leaves");
    return page;
  }
}

/**
 * The first group of leaves, from the index `start` on, that gains a page and `gainShareMin` of its
 * length. It begins and ends with a sparse leaf, and is the longest such group that fits the room.
 * If none fits, it is the shortest.
 */
export function nextGroup(
  leaves: readonly (LeafSize | undefined)[],
  start: number,
  { room, pagesMax }: Batch,
  gainShareMin: number,
): Group | undefined {
  for (let from = start; from < leaves.length; from++) {
    if (leaves[from]?.gain === 0) continue;
    let group: Group | undefined;
    let [length, gain] = [0, 0];
    for (let last = from; leaves[last] !== undefined; last++) {
      const leaf = leaves[last]!;
      length += leaf.length;
      gain += leaf.gain;
      if (length > (group === undefined ? pagesMax : room)) break;
      const isWorthIt = leaf.gain > 0 && gain >= Math.max(1, gainShareMin * length);
      if (isWorthIt) group = { from, to: last + 1, length };
    }
    if (group !== undefined) return group;
  }
  return undefined;
}
