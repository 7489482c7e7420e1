import { setTimeout as sleep } from "node:timers/promises";
import type { Prng } from "../../../src/common/base/index.ts";
import type {
  RestoreOptions,
  TestCluster,
  TestMember,
} from "../../../src/server/embedded/index.ts";

/** Clients leave a member that is silent for this long. */
export const SILENCE_MS = 300;

interface Target {
  readonly servers: TestCluster;
  readonly leader: TestMember;
  /** The leader, more often than not. */
  readonly victim: TestMember;
  readonly backup: Uint8Array;
  readonly random: Prng;
}

export interface Fault {
  /** The calls that the cluster serves between `begin` and `end`. */
  readonly serves: "all" | "reads" | "none";
  /** Set if the cluster goes back to the backup. */
  readonly restore?: RestoreOptions;
  begin(target: Target): Promise<unknown>;
  end(target: Target): Promise<void>;
}

/** Waits for a random time, so that clients notice some outages and miss others. */
const linger = (random: Prng): Promise<void> => sleep(random.below(3 * SILENCE_MS));

function restoring(restore: RestoreOptions): Fault {
  return {
    serves: "none",
    restore,
    begin: ({ servers, random }) => (random.oneIn(3) ? servers.pause() : servers.kill()),
    end: ({ servers, backup }) => servers.restore(backup, restore),
  };
}

export const FAULTS = {
  kill: {
    serves: "all",
    begin: ({ victim }) => victim.kill(),
    end: ({ victim }) => victim.restart(),
  },
  pause: {
    serves: "all",
    begin: ({ victim }) => victim.pause(),
    end: ({ victim }) => victim.resume(),
  },
  partition: {
    serves: "all",
    begin: ({ servers, victim }) => servers.partition([victim]),
    end: ({ servers }) => servers.heal(),
  },
  "pause-all": {
    serves: "none",
    begin: ({ servers }) => servers.pause(),
    end: ({ servers, random }) => linger(random).then(() => servers.resume()),
  },
  "partition-all": {
    serves: "none",
    begin: ({ servers }) => servers.partition(...servers.members.map((member) => [member])),
    end: ({ servers, random }) => linger(random).then(() => servers.heal()),
  },
  "full-election": {
    serves: "reads",
    begin: ({ servers, leader }) => servers.fillDatabase().then(() => leader.kill()),
    end: ({ servers, leader }) => leader.restart().then(() => servers.freeDatabase()),
  },
  "full-restart": {
    serves: "reads",
    begin: ({ servers }) => servers.fillDatabase().then(() => servers.restart()),
    end: ({ servers }) => servers.freeDatabase(),
  },
  restore: restoring({}),
  "restore-bumped": restoring({ bumpRevision: 1e9 }),
  "restore-caught-up": restoring({ catchUp: true }),
  "restore-new-id": restoring({ catchUp: true, newClusterId: true }),
} as const satisfies Record<string, Fault>;

export type FaultName = keyof typeof FAULTS;
export const FAULT_NAMES = Object.keys(FAULTS) as FaultName[];
