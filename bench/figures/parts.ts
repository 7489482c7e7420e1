/** The parts of the published figures. docs/reference/benchmarks.md describes their sizes. */
import type { Kind } from "../../test/lib/binaries.ts";
import { emptyMember, firstStart, idleMembers } from "./at-rest.ts";
import { compactionAfter } from "./compaction.ts";
import type { LoadName, PartName } from "./labels.ts";
import { millionKeys } from "./million.ts";
import { objects } from "./objects.ts";
import { production } from "./production.ts";
import type { Round } from "./results.ts";
import { largeStore } from "./size/measure.ts";
import { oneMember, threeMembers } from "./small-values.ts";
import { manyWatchers } from "./watchers.ts";

/** Measures one round on fresh members. `scale` is 1, or a small fraction for a quick run. */
export type Measure = (kind: Kind, scale: number) => Promise<Round>;

interface Part {
  readonly measure: Measure;
  readonly rounds?: number;
  /** The part takes long, and runs only when it is named. */
  readonly isOptional?: boolean;
  readonly isQuordOnly?: boolean;
}

const WRITES: readonly LoadName[] = ["create", "update", "catch-up"];
const ALL_LOADS: readonly LoadName[] = [
  ...WRITES,
  "get",
  "list-namespaces",
  "list-500",
  "list-10000",
  "list-json",
  "snapshot",
  "hash",
  "put-large",
  "get-large",
  "txns",
  "put-alone",
  "renew",
  "connect-grpc",
  "connect-json",
  "clear",
];

const SINGLE_RUN = { rounds: 1, isOptional: true } as const;

/** The parts run in this order. `empty` is late, because it mostly waits and times nothing. */
export const PARTS: Readonly<Record<PartName, Part>> = {
  one: { measure: oneMember },
  three: { measure: threeMembers },
  startup: { measure: firstStart },
  million: { measure: millionKeys },
  objects: { measure: objects({ count: 20_000, bytes: 4096 }, ALL_LOADS) },
  backup: { measure: largeStore({ gb: 0.2, steps: ["backup", "restore"] }) },
  "cold-one": { measure: objects({ count: 1000, bytes: 256 }, ["create", "txns"]) },
  "cold-three": { measure: objects({ count: 10_000, bytes: 256, members: 3 }, WRITES) },
  large: {
    measure: objects({ count: 100, bytes: 1e6, members: 3, hasTls: true }, [
      ...WRITES,
      "connect-grpc",
    ]),
  },
  watchers: { measure: manyWatchers },
  empty: { measure: emptyMember },
  burst: {
    measure: objects({ count: 100_000, bytes: 4096 }, ["create", "burst", "calm"]),
    isOptional: true,
  },
  idle: { measure: idleMembers, isOptional: true },
  production: { measure: production, ...SINGLE_RUN },
  compaction: { measure: compactionAfter({ objects: 300_000, updates: 100 }), isOptional: true },
  "20gb-compaction": {
    measure: compactionAfter({ objects: 5e6, updates: 50_000 }),
    ...SINGLE_RUN,
    isQuordOnly: true,
  },
  "8gb": { measure: largeStore({ gb: 8 }), ...SINGLE_RUN },
  // etcd advises no more than 8 GB.
  "20gb": { measure: largeStore({ gb: 20 }), ...SINGLE_RUN, isQuordOnly: true },
  "20gb-wal": {
    measure: largeStore({ gb: 20, steps: ["join", "compaction", "backup"], walDir: "/dev/shm" }),
    ...SINGLE_RUN,
    isQuordOnly: true,
  },
};
