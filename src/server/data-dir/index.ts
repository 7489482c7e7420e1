/**
 * The start from a data directory: `examine.ts` reads the directory and refuses what cannot be
 * served, and `boot.ts` repairs the rest and makes a member of it. `damage-handler.ts` ends a member
 * whose data is damaged, at its start or later.
 */
export { type Booted, bootIn, type BootOptions } from "./boot.ts";
export { namingDamage } from "./damage.ts";
export type { DamageEvents } from "./damage-handler.ts";
export { inspectDirectory, type Inspection, refuseLostLog } from "./inspect.ts";
export {
  type Damage,
  DamagedError,
  damageText,
  firstResortOf,
  lastResortOf,
  RemovedError,
  wayOutOf,
} from "./refusals.ts";
export { type Verified, verifyDirectory } from "./verify.ts";
