import type { CallOptions } from "./keys.ts";

/** A copy of keys in this process. While the cluster is unreachable, it keeps its last state. */
export interface LiveCopy extends AsyncDisposable {
  /** True while changes cannot arrive: from a broken watch until the next read, and when closed. */
  readonly isStale: boolean;
  /** Waits until the copy has seen the cluster's present state, as after a write of your own. */
  sync(options?: CallOptions): Promise<void>;
  /** Stops following. The last state stays readable. */
  close(): Promise<void>;
}
