import type { Drain } from "./drainer.ts";
import type { HealthCheck, Seen } from "./health.ts";
import type { Hold } from "./hold.ts";
import type { ReloadSettings } from "./reload.ts";

/** What a program is told about one of its files. A folder counts as one file. */
export interface FileSettings extends ReloadSettings {
  readonly healthy?: HealthCheck | undefined;
  /** A file with a report and without `healthy` is judged by the program's first check. */
  readonly report?: boolean | undefined;
  /** Services whose instances get no traffic from this file's reload until its check passes. */
  readonly drain?: readonly string[] | undefined;
  /** The time for clients to notice the drain. Default: 2 s. */
  readonly drainDelayMs?: number | undefined;
  /** Resolves with whether the file has the bytes that the agent has written. Never rejects. */
  isIntact(): Promise<boolean>;
  /** Records that the program has got the file. */
  onReloaded(): Promise<void>;
}

/** All that a program keeps about one of its files. Only this module changes it. */
export interface ProgramFile {
  readonly settings: FileSettings;
  /** The check that judges the file. */
  readonly check: HealthCheck | undefined;
  readonly hold: Hold;
  /** Undefined without a check, and from a write until the end of the next attempt to reload. */
  seen?: Seen | undefined;
  /** Whether the last verdict but `starting` was `failed`. A write does not change that. */
  hasFailed?: boolean;
  /** Only for a file with `drain` and a check. */
  drain?: Drain | undefined;
  /** True from the file's turn to drain until its check passes. */
  isDrained?: boolean;
}
