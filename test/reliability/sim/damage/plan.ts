import { GOOD_NETWORK } from "../cluster/network.ts";
import { drawPlan, type Fault, PLAN_MS, type Plan } from "../cluster/plan.ts";

/** Damage to the database file, which its checksums must find. */
const OF_FILE = ["flippedBit", "zeroedBlock", "lostWrite", "misdirectedWrite"] as const;
/** A wrong state in intact files, which only the comparison of the members can find. */
const OF_STATE = ["alteredValue", "strayRole"] as const;

export type FileDamage = (typeof OF_FILE)[number];
export type DamageKind = FileDamage | (typeof OF_STATE)[number];

/** Faults that make members read their files, move pages and send snapshots. */
const BESIDE_FILE = ["kill", "power", "stop", "isolate", "move", "defragment"] as const;

export const isOfState = (kind: string): boolean => OF_STATE.some((one) => one === kind);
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
  const plan = drawPlan(seed, ms, kinds, seed % 7 < 2 ? 5 : 3);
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
