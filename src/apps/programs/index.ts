/**
 * Programs: what the agent does for a program whose files have changed. It takes the program's
 * instances out of discovery, runs `reload`, waits for the health check, and measures the hold of a
 * staged file. It knows neither how the files are made nor where they lie.
 *
 * Read `program.ts` first, which names the states. `turns.ts` drains. `monitor.ts` runs each check
 * in one loop for all files, `health.ts` makes a verdict of the runs, and `hold.ts` the evidence.
 */
export { CheckLoop, type Pace, Streak } from "./check-loop.ts";
export type { Drain, Drainer, DrainOptions, Reload } from "./drainer.ts";
export type { ProgramFile } from "./file.ts";
export type { HealthCheck, Unhealthy } from "./health.ts";
export { type Attempt, type FileState, Program } from "./program.ts";
export { runReload } from "./reload.ts";
export type { Write } from "./turns.ts";
