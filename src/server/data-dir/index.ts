/**
 * The start from a data directory: `examine.ts` reads the directory and refuses what cannot be
 * served, and `boot.ts` repairs the rest and makes a member of it.
 */
export { type Booted, bootIn, type BootOptions } from "./boot.ts";
export { namingDamage } from "./damage.ts";
export { inspectDirectory, type Inspection, refuseLostLog } from "./inspect.ts";
export { RemovedError } from "./refusals.ts";
