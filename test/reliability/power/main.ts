/**
 * Cuts the power under real file systems, at the level of blocks. It needs root, loop devices and
 * FUSE, and installs its programs. test/reliability/power/README.md has the method.
 *
 *   npm run suite -- power [--cuts 1000] [--seed 1] [--on ext4,xfs,btrfs] [SCENARIO ...]
 *   npm run suite -- power --planted [NAME ...]   finds the bugs of plants.ts
 */
import { existsSync, statfsSync } from "node:fs";
import { tmpdir } from "node:os";
import { parseArgs } from "node:util";
import { Prng } from "../../../src/common/base/index.ts";
import { needPackages } from "../../../tools/release/system.ts";
import { EXIT_SKIPPED } from "../../lib/binaries.ts";
import { isWithin, must, runWithin } from "../../lib/machine.ts";
import { freshDir } from "../../lib/processes.ts";
import { runScript } from "../sim/cluster/processes.ts";
import { DISK_PACKAGES, FILE_SYSTEMS } from "./disk.ts";
import { MEMBER_SCENARIOS } from "./of-members.ts";
import { TOOL_SCENARIOS } from "./of-tools.ts";
import { POWER_PLANTS } from "./plants.ts";
import { runTrial } from "./trial.ts";

/** The images are kept in memory if this much is free there, so that no sync waits for a disk. */
const MEMORY = { path: "/dev/shm", bytesMin: 2e9 };
/** Planted bugs are sought where pages are overwritten in place. btrfs never does that. */
const SEARCH: readonly string[] = ["compaction", "--on=ext4", "--cuts=70"];
const SEARCH_SEEDS_MAX = 10;
/** Another violation, such as a hang, does not show a missing sync. */
const FINDING = /^VIOLATION .* is (lost|damaged)/;

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    cuts: { type: "string", default: "1000" },
    seed: { type: "string", default: "1" },
    on: { type: "string", default: "ext4,xfs,btrfs" },
    planted: { type: "boolean", default: false },
  },
});

function numberOf(flag: "cuts" | "seed"): number {
  if (/^[1-9]\d*$/.test(values[flag])) return Number(values[flag]);
  throw new Error(`--${flag} must be a whole number from 1 on`);
}

/** Those with the given names, or all if no name is given. */
function chosen<T extends { readonly name: string }>(all: readonly T[], given: string[]): T[] {
  const names = all.map(({ name }) => name);
  const unknown = given.find((name) => !names.includes(name));
  if (unknown !== undefined) throw new Error(`${unknown} is none of ${names.join(", ")}`);
  return all.filter(({ name }) => given.length === 0 || given.includes(name));
}

async function runCuts(): Promise<boolean> {
  const [cuts, random] = [numberOf("cuts"), new Prng(numberOf("seed"))];
  const fileSystems = chosen(FILE_SYSTEMS, values.on.split(","));
  const scenarios = chosen([...MEMBER_SCENARIOS, ...TOOL_SCENARIOS], positionals);
  let weightLeft = fileSystems.length * scenarios.reduce((sum, { weight }) => sum + weight, 0);
  let [drawn, passed] = [0, 0];
  for (const scenario of scenarios) {
    for (const fileSystem of fileSystems) {
      const count = Math.round(((cuts - drawn) * scenario.weight) / weightLeft);
      weightLeft -= scenario.weight;
      drawn += count;
      if (count > 0) passed += await runTrial({ scenario, fileSystem, count, seed: random.next() });
    }
  }
  const seconds = Math.round(process.uptime());
  console.log(`power: ${passed} of ${cuts} cuts passed with seed ${values.seed}, in ${seconds} s`);
  return passed === cuts;
}

/** The search first runs once without a bug, and must pass then. */
async function findPlants(): Promise<boolean> {
  const [plants, seed] = [chosen(POWER_PLANTS, positionals), numberOf("seed")];
  const args = (at: number): string[] => [import.meta.filename, ...SEARCH, `--seed=${seed + at}`];
  if ((await runScript(args(0), console.log)) !== 0) return false;
  let found = 0;
  for (const { name, what } of plants) {
    const violations: string[] = [];
    const note = (line: string): unknown => FINDING.test(line) && violations.push(line);
    for (let at = 0; at < SEARCH_SEEDS_MAX && violations.length === 0; at++)
      await runScript(args(at), note, name);
    if (violations.length > 0) found++;
    console.log(`${name}: ${what}\n    ${violations[0] ?? "NOT FOUND"}`);
  }
  console.log(`planted: ${found} of ${plants.length} found`);
  return found === plants.length;
}

function skip(): number {
  console.log("skipped: power cuts need root, namespaces, loop devices and FUSE");
  return EXIT_SKIPPED;
}

/** The mounts end with the namespace, however the suite ends. This process then removes the files. */
function runInNamespace(): number {
  if (process.getuid?.() !== 0 || !["/dev/fuse", "/dev/loop-control"].every(existsSync))
    return skip();
  needPackages([...DISK_PACKAGES, "iproute2"]);
  const { bavail, bsize } = statfsSync(MEMORY.path);
  process.env["TMPDIR"] = freshDir(bavail * bsize >= MEMORY.bytesMin ? MEMORY.path : tmpdir());
  return runWithin() ?? skip();
}

if (!isWithin()) process.exit(runInNamespace());
must("ip link set dev lo up");
process.exitCode = (await (values.planted ? findPlants() : runCuts())) ? 0 : 1;
