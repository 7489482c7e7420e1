import { Prng } from "../../../../src/common/base/index.ts";
import type { Copies } from "../copies/plan.ts";
import type { DamageKind } from "../damage/plan.ts";
import { GOOD_NETWORK, type NetworkConditions } from "./network.ts";

/** The number of a machine, or "leader" for the leader at the time of the fault. */
export type Who = "leader" | number;

/** The files that a call works on. */
export type Place = "wal" | "db" | "snap";

/** A fault, its time and its duration. */
export type Fault = { readonly at: number; readonly ms: number } & (
  | { readonly kind: "kill" | "power" | "stop"; readonly who: Who }
  | { readonly kind: "powerOfAll" | "pauseOfAll" }
  | { readonly kind: "hungDisks" }
  /** Ends the process or cuts the power at the next call to these files. */
  | {
      readonly kind: "crashAt";
      readonly who: Who;
      readonly of: Place | "damaged";
      readonly isKill: boolean;
    }
  /** Cuts the power as soon as the member acknowledges an entry that it lacks now. */
  | { readonly kind: "powerAtAck"; readonly who: Who }
  | { readonly kind: "pause"; readonly who: Who; readonly clock: "goes" | "stands" }
  | { readonly kind: "isolate"; readonly who: Who; readonly ways: "in" | "out" | "both" }
  | { readonly kind: "split"; readonly first: number }
  | { readonly kind: "cut"; readonly from: Who; readonly to: Who }
  /** The leader is replaced without noticing, and a client then reads at `who`. */
  | { readonly kind: "depose"; readonly who: Who }
  /** The others take a live leader for dead, see `refusePeers`. */
  | { readonly kind: "refuse"; readonly isSlowFirst: boolean }
  /** The leader's machine is suspended until its leases have ended, see `suspendLeader`. */
  | { readonly kind: "suspend"; readonly wallJumpMs: number }
  | { readonly kind: "flap"; readonly who: Who }
  | { readonly kind: "storm"; readonly conditions: NetworkConditions }
  | { readonly kind: "clientsCut"; readonly who: Who }
  | { readonly kind: "diskFull" | "slowDisk"; readonly who: Who }
  /** Calls that change these files do not return. With "reads", no file call returns. */
  | { readonly kind: "hungDisk"; readonly who: Who; readonly of: Place | "all" | "reads" }
  /** On all machines, each call that changes a file takes this long. */
  | { readonly kind: "slowDisks"; readonly callMs: number }
  /** On one machine, each call that changes the log takes this long. */
  | { readonly kind: "slowLog"; readonly who: Who; readonly callMs: number }
  /** The machine's messages are lost if they carry entries of the log, as with a wrong MTU. */
  | { readonly kind: "lostEntries"; readonly who: Who }
  /** The links to the other members stay open, and deliver late or only after the fault. */
  | { readonly kind: "hungLinks" | "slowLinks"; readonly who: Who }
  /** The member finishes no request in the log, while raft goes on. */
  | { readonly kind: "longEntries"; readonly who: Who }
  | { readonly kind: "diskError"; readonly who: Who; readonly of: "wal" | "db" }
  | { readonly kind: "wallJump"; readonly who: Who; readonly by: number }
  | { readonly kind: "drift"; readonly who: Who; readonly rate: number }
  | { readonly kind: "defragment"; readonly who: Who }
  | { readonly kind: DamageKind; readonly who: Who }
  /** Changes by the operator. */
  | { readonly kind: "join" | "downgrade" }
  | { readonly kind: "leave" | "update" | "move"; readonly who: Who }
);

/** Everything that a seed decides before the simulation starts. Times are in milliseconds. */
export interface Plan {
  readonly seed: number;
  readonly ms: number;
  readonly machines: number;
  /** Machines without a member, which may join later. */
  readonly spares: number;
  readonly clients: number;
  /** The approximate pause between two requests of a client. */
  readonly pauseMs: number;
  readonly watchers: number;
  /** Whether authentication is turned on, see `Users`. */
  readonly hasUsers: boolean;
  /** Whether some keys are rolled back, see `Rollbacks`. */
  readonly hasRollbacks: boolean;
  readonly conditions: NetworkConditions;
  readonly settings: {
    readonly snapshotEntries: number;
    readonly snapshotCatchUpEntries: number;
    readonly compactionBatch: number;
    readonly batchIntervalMs: number;
    readonly batchOperations: number;
    readonly pageCacheBytes: number;
    /** Time between two comparisons of the members' stores. */
    readonly corruptCheckMs: number;
    readonly compactHashCheckMs: number;
    readonly checksInitially: boolean;
    /** Time between two passes of the reader that checks all files. */
    readonly verifyIntervalMs: number;
  };
  /** Length of a slice of the store, in nanoseconds. */
  readonly sliceNanoseconds: number;
  readonly faults: readonly Fault[];
  /** Whether calls must finish in time, see `drawProgressPlan`. */
  readonly checksProgress?: boolean;
  /** Whether there are a replica and a follower, see `withRoles`. */
  readonly hasRoles?: boolean;
  /** Whether the members change all the time, see `drawChurnPlan`. */
  readonly hasChurn?: boolean;
  /** Whether some keys have a limit, see `Policy`. */
  readonly hasPolicy?: boolean;
  /** Whether members have `--fair-shares` and little memory, see `pressMemory`. */
  readonly hasShares?: boolean;
  /** Whether the clients' values must fit a schema, see `Schema`. */
  readonly hasSchema?: boolean;
  /** Whether members have `--fair-shares` and little room for keys, see `FullShare`. */
  readonly hasFullShare?: boolean;
  /** Whether the members compact in place of the clients, see `watchRetention`. */
  readonly hasAutoCompaction?: boolean;
  /** Whether all reads of files are slow. Members then measure their pace as in production. */
  readonly hasSlowReads?: boolean;
  /** Whether all machines have a CPU limit, see `MachineClock.throttle`. */
  readonly hasSlowProcessor?: boolean;
  /** Whether a compaction meets a long history, see `writeBacklog`. */
  readonly hasBacklog?: boolean;
  /** Whether members defragment files with sparse leaves, see `repack`. */
  readonly hasRepacking?: boolean;
  /** Whether the members are far apart, see `spreadMachines`. */
  readonly hasDistance?: boolean;
  /** Whether disks go back after all other checks, see `endWithCopies`. */
  readonly endsWithCopies?: boolean;
  /** The names that `withFeatures` was given, for the report. */
  readonly features?: readonly string[];
  /** With these steps, the plan is one for `runCopies`, and members need not agree. */
  readonly copies?: Copies;
}

export const PLAN_MS = 40_000;
/** Rates of drifting clocks. */
export const FASTEST = 1.25;
const RATES = [0.8, FASTEST] as const;

/** With `kinds`, the plan has `size` machines and many faults, all of these kinds. */
export function drawPlan(
  seed: number,
  ms = PLAN_MS,
  kinds?: readonly Fault["kind"][],
  size = 3,
): Plan {
  const random = new Prng(seed);
  const drawn = [3, 3, 3, 3, 5, 1][random.below(6)]!;
  const machines = kinds === undefined ? drawn : size;
  const hasSpares = kinds === undefined ? random.oneIn(2) : kinds.includes("join");
  const spares = machines > 1 && hasSpares ? 1 + random.below(2) : 0;
  const conditions = { ...drawConditions(random), hasProxy: !new Prng(seed ^ 0x1a7e).oneIn(4) };
  return {
    seed,
    ms,
    machines,
    spares,
    clients: 2 + random.below(4),
    pauseMs: [40, 80, 160][random.below(3)]!,
    watchers: 2 + random.below(3),
    hasUsers: seed % 3 === 0,
    hasRollbacks: seed % 4 === 1,
    conditions,
    settings: {
      snapshotEntries: [20, 60, 200][random.below(3)]!,
      snapshotCatchUpEntries: [1, 10, 50][random.below(3)]!,
      compactionBatch: [5, 20, 1000][random.below(3)]!,
      batchIntervalMs: [20, 60, 100][random.below(3)]!,
      batchOperations: [20, 100, 1000][random.below(3)]!,
      pageCacheBytes: [16, 64][random.below(2)]! * 1024,
      corruptCheckMs: [0, 2000][random.below(2)]!,
      compactHashCheckMs: 2500,
      checksInitially: random.oneIn(3),
      verifyIntervalMs: seed % 3 === 1 ? 3000 : 3_600_000,
    },
    sliceNanoseconds: [10_000, 100_000][random.below(2)]!,
    faults: [
      ...drawFaults(random, { machines, spares, kinds }, ms),
      ...(kinds === undefined && machines > 1 ? drawDeposals(seed, machines, ms) : []),
    ].toSorted((a, b) => a.at - b.at),
  };
}

function drawConditions(random: Prng): NetworkConditions {
  if (random.oneIn(2)) return GOOD_NETWORK;
  return {
    lostPerMille: [0, 5, 30][random.below(3)]!,
    doubledPerMille: [0, 10, 100][random.below(3)]!,
    delayMs: [0.2, [1, 5, 30][random.below(3)]!],
    lateOneIn: [20, 100][random.below(2)]!,
    isOrdered: random.oneIn(2),
    brokenPerMille: [0, 1, 5][random.below(3)]!,
  };
}

const BAD_NETWORK: NetworkConditions = {
  lostPerMille: 200,
  doubledPerMille: 100,
  delayMs: [1, 150],
  lateOneIn: 10,
  isOrdered: false,
  brokenPerMille: 10,
};

/** Some seeds have only one kind of fault, because faults can hide each other's effects. */
function drawFaults(
  random: Prng,
  options: {
    machines: number;
    spares: number;
    kinds: readonly Fault["kind"][] | undefined;
  },
  ms: number,
): Fault[] {
  const { machines, spares } = options;
  const all = machines === 1 ? KINDS_OF_ONE : spares === 0 ? KINDS : [...KINDS, ...CHANGES];
  const chosen = options.kinds ?? (random.oneIn(3) ? [all[random.below(all.length)]!] : all);
  const faults: Fault[] = [];
  const gapMs = options.kinds === undefined ? [800, 2000, 5000][random.below(3)]! : 1500;
  for (let at = 1500 + random.below(gapMs); at < ms; at += 100 + random.below(2 * gapMs)) {
    faults.push(drawFault(random, chosen[random.below(chosen.length)]!, machines + spares, at));
  }
  return faults;
}

/** Each seed has one of the ways in which a leader is replaced without noticing. */
function drawDeposals(seed: number, machines: number, ms: number): Fault[] {
  const random = new Prng(seed ^ 0xde90);
  const kind = (["depose", "refuse", "suspend"] as const)[random.below(3)]!;
  const times = Array.from({ length: 3 }, () => 1500 + random.below(ms));
  return times.filter((at) => at < ms).map((at) => drawFault(random, kind, machines, at));
}

const KINDS_OF_ONE: readonly Fault["kind"][] = [
  "kill",
  "kill",
  "power",
  "power",
  "stop",
  "pause",
  "diskFull",
  "slowDisk",
  "hungDisk",
  "diskError",
  "crashAt",
  "crashAt",
  "wallJump",
  "clientsCut",
  "defragment",
];

const KINDS: readonly Fault["kind"][] = [
  ...KINDS_OF_ONE,
  "powerOfAll",
  "hungDisk",
  "hungDisks",
  "slowDisks",
  "slowLog",
  "lostEntries",
  "hungLinks",
  "slowLinks",
  "isolate",
  "isolate",
  "isolate",
  "split",
  "split",
  "cut",
  "cut",
  "flap",
  "storm",
  "drift",
  "move",
];

const CHANGES: readonly Fault["kind"][] = [
  "join",
  "join",
  "join",
  "leave",
  "leave",
  "update",
  "downgrade",
];

const PLACES: readonly Place[] = ["wal", "wal", "db", "snap"];
const HUNG = ["all", "all", "reads", ...PLACES] as const;

export function drawFault(random: Prng, kind: Fault["kind"], machines: number, at: number): Fault {
  const drawWho = (): Who => (random.oneIn(2) ? "leader" : random.below(machines));
  const who = drawWho();
  const shortOrLong = [300, 1500, 4000, 9000][random.below(4)]!;
  const ms = 100 + random.below(shortOrLong);
  const base = { at, ms };
  switch (kind) {
    case "powerOfAll":
    case "pauseOfAll":
    case "hungDisks":
    case "join":
    case "downgrade":
      return { ...base, kind };
    case "pause":
      return { ...base, kind, who, clock: random.oneIn(3) ? "stands" : "goes" };
    case "depose":
      // The others need up to two election timeouts for a new leader.
      return { ...base, kind, who, ms: 1200 };
    case "refuse":
      // The leader steps down within two election timeouts.
      return { ...base, kind, ms: 1500, isSlowFirst: random.oneIn(2) };
    case "suspend":
      // An election, the extension, the TTL and the revoke take up to three seconds. No jump undoes
      // that time, because nothing is promised if both clocks seem to have stood still.
      return { ...base, kind, ms: 3200, wallJumpMs: [0, 0, 60_000, -60_000][random.below(4)]! };
    case "crashAt": {
      const of = PLACES[random.below(PLACES.length)]!;
      return { ...base, kind, who, of, isKill: random.oneIn(4) };
    }
    case "hungDisk":
      return { ...base, kind, who, of: HUNG[random.below(HUNG.length)]! };
    case "slowDisks":
      // A third of an election timeout, or one and a half.
      return { ...base, kind, callMs: random.oneIn(2) ? 150 : 750 };
    case "slowLog":
      return { ...base, kind, who, callMs: [150, 750, 2500][random.below(3)]! };
    case "isolate":
      return { ...base, kind, who, ways: (["both", "in", "out"] as const)[random.below(3)]! };
    case "split":
      return { ...base, kind, first: 1 + random.below(machines - 1) };
    case "cut":
      return { ...base, kind, from: who, to: random.below(machines) };
    case "storm":
      return { ...base, kind, conditions: BAD_NETWORK };
    case "diskError":
      return { ...base, kind, who, of: random.oneIn(2) ? "wal" : "db" };
    case "wallJump":
      return { ...base, kind, who, by: (random.below(7200) - 3600) * 1000 };
    case "drift":
      return { ...base, kind, who, rate: RATES[random.below(2)]! };
    default:
      return { ...base, kind, who };
  }
}
