import type { Slices } from "../../../common/base/index.ts";
import type { WatchStream } from "./stream.ts";

/**
 * Streams whose request for progress is to be tried again, each at most once. They wait for a slice
 * of their own: from within a send or a cancellation, a notice could overtake other responses.
 */
export class ProgressQueue {
  readonly #streams = new Set<WatchStream>();
  readonly #wake: () => void;

  /** `wake` must have `step` called soon, for as long as there is work. */
  constructor(wake: () => void) {
    this.#wake = wake;
  }

  get hasWork(): boolean {
    return this.#streams.size > 0;
  }

  add(stream: WatchStream): void {
    this.#streams.add(stream);
    this.#wake();
  }

  /** Serves the stream that has waited longest, if there is one. */
  *step(): Slices<void> {
    const [stream] = this.#streams;
    if (stream === undefined) return;
    this.#streams.delete(stream);
    stream.retryProgress();
    yield;
  }
}
