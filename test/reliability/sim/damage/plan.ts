import { Prng } from "../../../../src/common/base/index.ts";
import { GOOD_NETWORK } from "../cluster/network.ts";
import { drawFault, drawPlan, type Fault, PLAN_MS, type Plan } from "../cluster/plan.ts";

/** Damage to the database file, which its checksums must find. */
const OF_FILE = ["flippedBit", "zeroedBlock", "lostWrite", "misdirectedWrite"] as const;
/** A wrong or an earlier state in intact files, which only the other members can reveal. */
const OF_STATE = ["alteredValue", "strayRole", "earlierDisk"] as const;

export type FileDamage = (typeof OF_FILE)[number];
type StateDamage = (typeof OF_STATE)[number];
export type DamageKind = FileDamage | StateDamage;

/** Faults that make members read their files, move pages and send snapshots. */
const BESIDE_FILE = ["kill", "power", "stop", "isolate", "move", "defragment"] as const;

/** Damage to a file is repeated, because much of it hits pages that are never read again. */
const HITS = { count: 20, apartMs: 100 };
/** Most damaged members are found and replaced within this time. */
const REPLACED_MS = 12_000;

export const isOfState = (kind: string): kind is StateDamage =>
  OF_STATE.some((one) => one === kind);
export const isDamage = (kind: string): boolean =>
  isOfState(kind) || OF_FILE.some((one) => one === kind);

/**
 * A plan in which members are damaged and replaced, see `Damages`. With a wrong state, right
 * answers are promised only if a majority can be asked, and no snapshot spreads that state first.
 * So those plans have a good network and no crashes, and leaders keep their entries.
 */
export function drawDamagePlan(
  seed: number,
  ms = PLAN_MS,
  kinds: readonly Fault["kind"][] = seed % 4 === 0
    ? [...OF_STATE, "move"]
    : [...OF_FILE, ...OF_FILE, ...OF_FILE, ...BESIDE_FILE],
): Plan {
  return fitForDamage(drawPlan(seed, ms, kinds, seed % 7 < 2 ? 5 : 3), kinds);
}

/** Makes a plan go on with damage to one member, from the time `at`. Its faults must be over then. */
export function endWithDamage(plan: Plan, at: number): Plan {
  const random = new Prng(plan.seed ^ 0xe2da);
  const kinds = random.oneIn(3) ? OF_FILE : OF_STATE;
  const fault = drawFault(random, kinds[random.below(kinds.length)]!, plan.machines, at);
  const length = kinds === OF_FILE ? HITS.count : 1;
  const hits = Array.from({ length }, (_, i) => ({ ...fault, at: at + i * HITS.apartMs }));
  return fitForDamage({ ...plan, ms: at + REPLACED_MS, faults: [...plan.faults, ...hits] }, kinds);
}

function fitForDamage(plan: Plan, kinds: readonly string[]): Plan {
  // etcd's checks would read the damage before any client, and raise an alarm for a wrong state.
  const unchecked = { corruptCheckMs: 0, compactHashCheckMs: 3_600_000, checksInitially: false };
  const settings = { ...plan.settings, ...unchecked };
  if (!kinds.some(isOfState)) return { ...plan, settings };
  return {
    ...plan,
    conditions: GOOD_NETWORK,
    settings: { ...settings, snapshotCatchUpEntries: 100_000 },
  };
}
