/** How quord and etcd share a round. */
import type { Kind } from "../../test/lib/binaries.ts";
import type { Round, Side } from "./results.ts";

/** Measures one round on fresh members. `scale` is 1, or a small fraction for a quick run. */
export type Measure = (kind: Kind, scale: number) => Promise<Round>;

export interface Part {
  /** Measures one round of both programs. If they take turns, `first` begins. */
  readonly measure: (scale: number, first: Side) => Promise<Record<Side, Round>>;
  /** A part with mounts runs in a namespace of its own. That needs root. */
  readonly namespace?: "mount";
}

/** The programs take turns. */
export function besideEtcd(measure: Measure): Part {
  return {
    measure: async (scale, first) =>
      first === "quord"
        ? { quord: await measure("quord", scale), rival: await measure("etcd", scale) }
        : { rival: await measure("etcd", scale), quord: await measure("quord", scale) },
  };
}
