/**
 * The log's last index at a tick at which that index had changed. The sample waits until the index
 * is committed.
 */
interface Sample {
  readonly lastIndex: number;
  readonly tick: number;
}

/** Samples that may wait for their commit. While there are this many, no further ones are taken. */
const SAMPLES_MAX = 1000;

/**
 * How many ticks the cluster needs to commit an entry after it has reached this member. A majority
 * has to write it in that time, so the number says how slow the disks of the cluster are.
 */
export class CommitLatency {
  #samples: Sample[] = [];
  #tick = 0;
  #lastIndex = 0;
  #latestTicks = 0;

  /**
   * The ticks that the latest commit took, or that the pending one has taken so far, if that is
   * more.
   */
  get ticks(): number {
    const oldest = this.#samples[0];
    return Math.max(this.#latestTicks, oldest === undefined ? 0 : this.#tick - oldest.tick);
  }

  /** To be called with each tick of raft's clock. */
  ticked({ lastIndex, commit }: { readonly lastIndex: number; readonly commit: number }): void {
    const tick = ++this.#tick;
    // A new leader has replaced entries, which will never be committed.
    if (lastIndex < this.#lastIndex) this.#samples = [];
    if (lastIndex !== this.#lastIndex && this.#samples.length < SAMPLES_MAX) {
      this.#samples.push({ lastIndex, tick });
    }
    this.#lastIndex = lastIndex;
    const [oldest] = this.#samples;
    if (oldest === undefined || oldest.lastIndex > commit) return;
    this.#latestTicks = tick - oldest.tick;
    this.#samples = this.#samples.filter((sample) => sample.lastIndex > commit);
  }
}
