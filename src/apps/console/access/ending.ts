/**
 * Why a session has ended. `idle` and `old`: it has reached a limit of time. `evicted`: newer
 * sessions have taken its place. `refused`: the cluster no longer accepts its credentials.
 */
export type Ending = "idle" | "old" | "evicted" | "refused" | "signed-out";
