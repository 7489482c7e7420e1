/** Safeguards of backups, taken out of the sources as they are loaded. See `../planted/`. */
import { type Plant, plant } from "../planted/plant.ts";
import type { Fault } from "./faults.ts";

export interface BackupPlant extends Plant {
  /** The faults that bring it out. */
  readonly faults: readonly Fault[];
}

const STEPS = "apps/backup/steps";
const PLANS = "storage/archive/plans";

const under = (faults: readonly Fault[], ...plants: Plant[]): BackupPlant[] =>
  plants.map(({ name, what, edits }) => ({ name, what, edits, faults }));

export const BACKUP_PLANTS: readonly BackupPlant[] = [
  ...under(
    ["empty", "replace", "stop"],
    plant(
      "backup-probe-believed",
      "a probe that finds nothing is taken for a good one",
      `${STEPS}/checker.ts`,
      "if (isThere) status.verdict =",
      "if (true) status.verdict =",
    ),
    plant(
      "backup-probes-last-upload",
      "a probe asks for the last upload, which has gone into the replacement",
      `${STEPS}/checker.ts`,
      "piece: this.#witness ?? base",
      "piece: asking.last",
    ),
  ),
  ...under(
    ["lose", "confirm"],
    plant(
      "backup-never-lists",
      "only a probe or a snapshot leads to a list",
      `${STEPS}/checker.ts`,
      "settings.isOnce && ms > 0 ? Infinity",
      "ms > 0 ? Infinity",
    ),
    plant(
      "backup-loss-not-mended",
      "a loss is reported, but no snapshot follows",
      `${STEPS}/checker.ts`,
      "return this.base === this.#unfit ||",
      "return this.base === undefined ||",
    ),
  ),
  ...under(
    ["empty", "full"],
    plant(
      "backup-green-with-loss",
      "health stays green until the snapshot that mends a loss is stored",
      `${STEPS}/status.ts`,
      'if (verdict.kind === "lost") return',
      'if (verdict.kind === "lost") return undefined; if (false) return',
    ),
  ),
  ...under(
    ["empty", "kill"],
    plant(
      "backup-green-at-start",
      "health is green before anything that can be restored was seen",
      `${STEPS}/status.ts`,
      'if (verdict.kind === "none") return',
      'if (verdict.kind === "none") return undefined; if (false) return',
    ),
  ),
  ...under(
    ["empty", "hang"],
    plant(
      "backup-green-while-hung",
      "a check that never ends keeps health green",
      `${STEPS}/status.ts`,
      "probe: 45_000",
      "probe: Infinity",
    ),
  ),
  ...under(
    ["cut"],
    plant(
      "backup-size-ignored",
      "an object counts if its name is listed",
      "apps/backup/destination.ts",
      "(sizes.get(name) ?? 0) < bytes",
      "!sizes.has(name)",
    ),
  ),
  ...under(
    ["restore", "lost-disk"],
    plant(
      "backup-log-not-compared",
      "a timeline goes on with the log of a restored cluster",
      `${STEPS}/follower.ts`,
      'if (text !== undefined) return { kind: "log-lost", text };',
      "",
    ),
  ),
  ...under(
    ["key"],
    plant(
      "backup-key-without-snapshot",
      "a new key gets no snapshot",
      `${STEPS}/checker.ts`,
      " || this.#keyIds.size > 1 || !this.#keyIds.has(keyId)",
      "",
    ),
  ),
  ...under(
    ["by-hand"],
    plant(
      "backup-retention-forgotten",
      "a run by hand shortens the retention of the service",
      `${PLANS}/retention-record.ts`,
      "if (wish.mayShorten && old.serial",
      "if (old.serial",
    ),
  ),
  ...under(["clock", "kill"], {
    name: "backup-one-clock-deletes",
    what: "retention believes the times in the names and the writer's clock",
    edits: [
      {
        file: `${PLANS}/retention.ts`,
        find: "return endMs - keepMs - pauseMs;",
        replace: "return endMs - keepMs;",
      },
      { file: `${PLANS}/retention.ts`, find: "storedEndMs - policy.keepMs", replace: "Infinity" },
      {
        file: "storage/archive/pruning.ts",
        find: "this.#measuredMs(now, keepMs)",
        replace: "now.wallMs",
      },
    ],
  }),
  ...under(
    ["rot"],
    plant(
      "backup-no-fallback",
      "a restore gives up at a damaged snapshot, although an older one and the log are there",
      "storage/archive/fallback.ts",
      "const ATTEMPTS_MAX = 32;",
      "const ATTEMPTS_MAX = 0;",
    ),
  ),
  ...under(
    ["clock"],
    plant(
      "backup-time-guessed",
      "a time over which a clock went back is restored without a question",
      `${PLANS}/restore-plan.ts`,
      "if (plans.length > 1 || mayBeEarlier)",
      "if (mayBeEarlier)",
    ),
  ),
  ...under(
    ["lost-disk"],
    plant(
      "backup-empty-is-latest",
      "a cluster that began empty passes for the latest state",
      `${PLANS}/succession.ts`,
      "if (first === undefined || earlier.lastRevision <= 1) return false;",
      "return false;",
    ),
  ),
];
