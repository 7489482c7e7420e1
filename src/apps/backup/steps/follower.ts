import type { Entry } from "../../../wire/proto/index.ts";
import { isSameEntry } from "../../../storage/archive/index.ts";
import type { Context } from "./context.ts";
import type { Batch } from "./events.ts";
import type { Shipper } from "./shipper.ts";

type State =
  /** The member has yet to send these entries, which the backup has already. */
  | { readonly kind: "matching"; readonly known: readonly Entry[] }
  /** With the entries up to `confirmedIndex`, the backup has all writes. Infinity if unknown. */
  | { readonly kind: "reading"; readonly confirmedIndex: number }
  /** The next batch is asked for once the shipper has room. */
  | { readonly kind: "holding"; readonly confirmedIndex: number };

/** What a batch has shown. With `complete`, the shipper has all that the cluster has. */
export type Progress =
  | { readonly kind: "none" | "entries" | "complete" }
  | { readonly kind: "log-lost"; readonly text: string };

/** Hands one stream of a member's log to the shipper, if it goes on from the shipper's tail. */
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

/** Index, term and cluster id may all repeat after a restore, so only the bytes show the same log. */
function mismatchOf(known: readonly Entry[], batch: Batch): string | undefined {
  const { entries, confirmedIndex } = batch;
  const other = known.find((entry, at) => at < entries.length && !isSameEntry(entry, entries[at]!));
  if (other !== undefined) return `the member has another entry ${other.index}`;
  const last = known.at(-1)?.index ?? 0;
  if (confirmedIndex === 0 || confirmedIndex >= last) return undefined;
  return `the log of the cluster ends at entry ${confirmedIndex}, before ${last}`;
}
