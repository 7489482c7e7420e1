import type { State } from "../../../state/apply/index.ts";
import { isBelow } from "../../../state/cluster/index.ts";
import type { StateSummary } from "../ports.ts";

/** The summaries after this many of the latest entries are kept. */
const RECENT_COUNT = 4096;
/** Of older ones, each 1,024th is kept for about a million entries. Then they are overwritten. */
const SPARSE_STEP = 1024;
const SPARSE_COUNT = 1024;

/** From this version on, etcd stores the applied index with each change of a lease or a user. */
const EXACT_INDEX_VERSION = "3.5.0";

const FIELDS = 5;

/**
 * Remembers the summaries of this member's state by applied index. Members under load are hardly
 * ever at the same index at the same moment, so they compare an index that they have all passed.
 */
export class StateHistory {
  readonly #state: State;
  readonly #recent = new Ring(RECENT_COUNT, 1);
  readonly #sparse = new Ring(SPARSE_COUNT, SPARSE_STEP);
  readonly #firstIndex: number;
  #latestIndex = 0;

  /** `lastIndex` is the last entry of the log with which the member starts. */
  constructor(state: State, lastIndex: number) {
    this.#state = state;
    // The file of an older etcd may be ahead of its own index, until the log has been replayed.
    this.#firstIndex = isBelow(state.members.version, EXACT_INDEX_VERSION) ? lastIndex + 1 : 1;
    this.record();
  }

  get latest(): StateSummary | undefined {
    return this.upTo(this.#latestIndex);
  }

  /** To be called after each entry or snapshot, and never while an entry is half applied. */
  record(): void {
    const state = this.#state;
    // Entries that the page file already has are skipped, so the state can be ahead of them.
    const index = Math.max(state.appliedIndex, state.storedIndex);
    if (index < this.#firstIndex) return;
    this.#latestIndex = index;
    this.#recent.set(index, state);
    if (index % SPARSE_STEP === 0) this.#sparse.set(index, state);
  }

  /**
   * The summary at `index`. A member that has yet to reach that index gives its latest summary, and
   * one that is far past it gives a slightly earlier one. Undefined if neither is known.
   */
  upTo(index: number): StateSummary | undefined {
    const reached = Math.min(index, this.#latestIndex);
    return this.#recent.get(reached) ?? this.#sparse.get(reached - (reached % SPARSE_STEP));
  }
}

/** Summaries at the last `count` multiples of `step`. Storing one allocates nothing. */
class Ring {
  readonly #numbers: Float64Array;
  readonly #count: number;
  readonly #step: number;

  constructor(count: number, step: number) {
    this.#numbers = new Float64Array(count * FIELDS);
    this.#count = count;
    this.#step = step;
  }

  set(index: number, { store, lessor, auth }: State): void {
    const numbers = this.#numbers;
    const at = this.#offsetOf(index);
    numbers[at] = index;
    numbers[at + 1] = store.currentRevision;
    numbers[at + 2] = store.digest;
    numbers[at + 3] = lessor.digest;
    numbers[at + 4] = auth.digest;
  }

  get(index: number): StateSummary | undefined {
    const numbers = this.#numbers;
    const at = this.#offsetOf(index);
    if (index === 0 || numbers[at] !== index) return undefined;
    return {
      index,
      revision: numbers[at + 1]!,
      keys: numbers[at + 2]!,
      leases: numbers[at + 3]!,
      auth: numbers[at + 4]!,
    };
  }

  #offsetOf(index: number): number {
    return ((index / this.#step) % this.#count) * FIELDS;
  }
}
