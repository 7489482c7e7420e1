import type { Entry } from "../../../wire/proto/index.ts";
import { isSameEntry, withoutContent } from "../../../storage/archive/index.ts";
import type { Context } from "./context.ts";
import type { Batch } from "./events.ts";
import type { Shipper } from "./shipper.ts";

type State =
  /**
   * The backup has the entries `known` already. The member must send them again, to show that its
   * log is the same.
   */
  | { readonly kind: "matching"; readonly known: readonly Entry[] }
  /**
   * The backup has all writes once it has the entries up to `confirmedIndex` (Infinity if unknown).
   */
  | { readonly kind: "reading"; readonly confirmedIndex: number }
  /** The next batch is requested as soon as the shipper's buffer is not full. */
  | { readonly kind: "holding"; readonly confirmedIndex: number };

/** The result of handling a batch. `complete`: the shipper has every entry that the cluster has. */
export type Progress =
  | { readonly kind: "none" | "entries" | "complete" }
  | { readonly kind: "log-lost"; readonly text: string };

/**
 * Passes one stream of a member's log to the shipper, if that log continues the shipper's `tail`.
 */
export class Follower {
  readonly #context: Context;
  readonly #shipper: Shipper;
  readonly #endpoint: string;
  #state: State;

  constructor(context: Context, shipper: Shipper, endpoint: string) {
    this.#context = context;
    this.#shipper = shipper;
    this.#endpoint = endpoint;
    this.#state = { kind: "matching", known: shipper.tail };
    context.emit({ kind: "stream", fromIndex: shipper.receivedIndex + 1 - shipper.tail.length });
  }

  receive(batch: Batch): Progress {
    const { logger, status } = this.#context;
    const state = this.#state;
    if (state.kind !== "matching") return this.#ship(batch, state.confirmedIndex);
    const text = mismatchOf(state.known, batch);
    if (text !== undefined) return { kind: "log-lost", text };
    const known = state.known.slice(batch.entries.length);
    if (known.length > 0) {
      this.#state = { kind: "matching", known };
      this.#context.emit({ kind: "read" });
      return { kind: "none" };
    }
    logger.info("following the log", { endpoint: this.#endpoint });
    status.mode = "following";
    status.problems.delete("cluster");
    return this.#ship({ ...batch, entries: batch.entries.slice(state.known.length) }, Infinity);
  }

  advance(): void {
    if (this.#state.kind !== "holding" || this.#shipper.isFull) return;
    this.#state = { ...this.#state, kind: "reading" };
    this.#context.emit({ kind: "read" });
  }

  #ship({ entries, revision, ...batch }: Batch, earlierIndex: number): Progress {
    this.#shipper.add(entries, revision);
    const confirmedIndex = batch.confirmedIndex || earlierIndex;
    const isComplete = this.#shipper.receivedIndex >= confirmedIndex;
    this.#state = { kind: "holding", confirmedIndex: isComplete ? Infinity : confirmedIndex };
    if (!isComplete) return { kind: entries.length > 0 ? "entries" : "none" };
    this.#shipper.markComplete();
    return { kind: "complete" };
  }
}

/**
 * Why the member's log is not the one that the backup has; undefined if it may be. Index, term and
 * cluster id can all repeat after a restore, so the entries' bytes are compared.
 */
function mismatchOf(known: readonly Entry[], batch: Batch): string | undefined {
  const { entries, confirmedIndex } = batch;
  const other = known.find((entry, at) => at < entries.length && !isCopyOf(entry, entries[at]!));
  if (other !== undefined) return `the member has another entry ${other.index}`;
  const last = known.at(-1)?.index ?? 0;
  if (confirmedIndex === 0 || confirmedIndex >= last) return undefined;
  return `the log of the cluster ends at entry ${confirmedIndex}, before ${last}`;
}

/** The backup has no content of the entries up to a timeline's first snapshot. */
function isCopyOf(known: Entry, sent: Entry): boolean {
  return isSameEntry(known, sent) || isSameEntry(known, withoutContent(sent));
}
