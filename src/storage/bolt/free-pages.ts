/** What opening a file learns by walking its trees. */
import { DamageError, type PageMiss, retry, type Slices } from "../../common/base/index.ts";
import { readFreelist } from "./check/check.ts";
import { BoltError } from "./errors.ts";
import { type Flaw } from "./check/flaws.ts";
import { FreePages } from "./freelist.ts";
import { type Meta, NO_FREELIST } from "./meta.ts";
import { pageOverflow } from "./page.ts";
import { type Pager } from "./pager.ts";
import { type Walk } from "./check/walk.ts";
import { Sweep } from "./sweep.ts";

/**
 * Finds the pages that a commit does not use, and the flaws of the others, whose checksums and runs
 * it notes. See `Db.recoverFreePages` for `reading`.
 */
export function* findFreePages(
  pager: Pager,
  meta: Meta,
  reading: Iterable<PageMiss | undefined>,
): Slices<{ readonly free: FreePages; readonly flaws: Flaw[] }> {
  const sweep = (pager.sweep = new Sweep(pager, meta.root));
  try {
    yield* reading;
  } catch (error) {
    // This is the walk's own error.
    if (sweep.state === "begun") throw error;
    // A damaged file can mislead a reader in many ways. The walk names the cause.
    try {
      yield* finishWalk(pager, sweep, meta);
    } catch (cause) {
      // DamageError would mean that only the total is wrong, which the operator may accept.
      throw cause instanceof DamageError ? new BoltError(cause.message, { cause: error }) : cause;
    }
    throw error;
  } finally {
    pager.sweep = undefined;
  }
  yield* finishWalk(pager, sweep, meta);
  const { walk } = sweep;
  return { free: new FreePages(unused(walk.used, meta.sizeInPages)), flaws: walk.flaws };
}

function* finishWalk(pager: Pager, sweep: Sweep, meta: Meta): Slices<void> {
  const { walk } = sweep;
  yield* sweep.run();
  if (meta.freelist !== NO_FREELIST) yield* dropStoredFreelist(pager, walk, meta.freelist);
  yield* pager.source.checksums?.begin(walk.used, meta) ?? [];
}

/** Frees a stored free list with the next commit, which does not write a new one. */
function* dropStoredFreelist(pager: Pager, walk: Walk, id: number): Slices<void> {
  const pages = 1 + pageOverflow(yield* retry(() => readFreelist(pager, id)));
  walk.mark(id, pages);
  pager.free(id, pages);
}

/** Turns a bit set of used pages into a bit set of free pages, in place. */
function unused(bits: Uint32Array, sizeInPages: number): Uint32Array {
  for (let word = 0; word < bits.length; word++) {
    const pages = Math.min(32, Math.max(0, sizeInPages - word * 32));
    const existing = pages === 32 ? 0xffff_ffff : (1 << pages) - 1;
    bits[word] = ~bits[word]! & existing;
  }
  return bits;
}
