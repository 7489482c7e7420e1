/** Gives a run its seeds, by the arguments that the first comment of its suite's file names. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "../../test/lib/binaries.ts";
import { findSuite, SUITES } from "./table.ts";

/** No suite runs more seeds than this, so no number repeats a seed of another. */
const SEEDS_PER_NUMBER = 10_000;

const sourceOf = (name: string): string =>
  readFileSync(join(ROOT, findSuite(SUITES, name)!.file), "utf8");

export const usageOf = (name: string): string => sourceOf(name).split("*/")[0]!;

/** A suite takes a range of seeds, one seed, or none. `readArguments` always takes one. */
export function withSeeds(run: string, number: number): string {
  const [name = "", ...args] = run.split(" ");
  const usage = usageOf(name);
  if (usage.includes("--seeds ")) args.unshift(`--from ${number * SEEDS_PER_NUMBER}`);
  else if (usage.includes("--seed ") || sourceOf(name).includes("readArguments("))
    args.unshift(`--seed ${number}`);
  return [name, ...args].join(" ");
}
