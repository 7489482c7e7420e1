/**
 * The gate's record: the runs that have passed on one state of the sources. Git tracks the file, so
 * the gate can be continued on another machine, and the release's workflow can read it.
 */
import { existsSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Row } from "./record.ts";

/** From the root of the checkout. */
export const GATE_RECORD: string = "tools/suites/gate-record.json";

const VERSION = 1;

export interface GateRecord {
  /** By `digestOfRelease`. */
  readonly sources: string;
  /** By the run with its seeds, such as `crash --seed 255`. */
  readonly passes: Readonly<Record<string, Pick<Row, "at" | "seconds">>>;
}

/**
 * The passes on `sources`. A record of other sources has none. Throws if the file cannot be read,
 * as after a conflict of a merge, because overwriting the file would lose hours of runs.
 */
export function readRecord(root: string, sources: string): GateRecord {
  const file = join(root, GATE_RECORD);
  if (!existsSync(file)) return { sources, passes: {} };
  let stored: GateRecord & { readonly version: number };
  try {
    stored = JSON.parse(readFileSync(file, "utf8"));
  } catch (cause) {
    throw new Error(`${GATE_RECORD} is no JSON: correct the file, or delete it`, { cause });
  }
  if (stored.version !== VERSION) throw new Error(`${GATE_RECORD} is not of version ${VERSION}`);
  return { sources, passes: stored.sources === sources ? stored.passes : {} };
}

/** Records the result of a run. A failure or a skip withdraws the run's earlier pass. */
export function recordResult(root: string, { sources, run, verdict, at, seconds }: Row): void {
  const passes = { ...readRecord(root, sources).passes };
  if (verdict === "passed") passes[run] = { at, seconds };
  else delete passes[run];
  const file = join(root, GATE_RECORD);
  writeFileSync(
    `${file}.new`,
    `${JSON.stringify({ version: VERSION, sources, passes }, null, 2)}\n`,
  );
  renameSync(`${file}.new`, file);
}
