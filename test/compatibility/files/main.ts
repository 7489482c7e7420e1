/**
 * quord and etcd on the same files: random histories in turns (`turns/`), snapshots both ways, a
 * directory and a snapshot written by real etcd, and never two servers on one directory.
 *
 *   npm run suite -- files [--seed N] [--only REGEXP]
 *   npm run suite -- files --rounds 5             each etcd gets each directory five times
 *   npm run suite -- files --quick                has only the first of the random histories
 *   npm run suite -- files --planted [NAME ...]   etcd finds the bugs of turns/planted.ts
 */
import assert from "node:assert/strict";
import { parseArgs } from "node:util";
import { peer } from "../../lib/binaries.ts";
import { freshDir } from "../../lib/processes.ts";
import { keepsOthersOut } from "./lock.ts";
import { etcdGoesOnAfter, REMEDIES } from "./mended.ts";
import { etcdOpensShrunkFile } from "./shrunk.ts";
import { opensStoredDirectory, readsStoredSnapshot } from "./stored.ts";
import { snapshotToEtcd, snapshotToQuord } from "./snapshots.ts";
import { playHistory } from "./turns/history.ts";
import { findPlants } from "./turns/planted.ts";
import { MIXED, PROFILES } from "./turns/workload.ts";
import { bothOpenBumped, etcdOpensMigrated } from "./utl.ts";

interface Check {
  readonly name: string;
  readonly needsEtcd: boolean;
  readonly run: (dir: string) => Promise<void>;
}

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    seed: { type: "string", default: `${Date.now() % 1_000_000}` },
    rounds: { type: "string", default: "1" },
    only: { type: "string", default: "" },
    quick: { type: "boolean", default: false },
    planted: { type: "boolean", default: false },
  },
});
const [seed, rounds] = [Number(values.seed), Number(values.rounds)];
assert.ok(Number.isInteger(seed), "--seed takes a whole number");
assert.ok(rounds >= 1, "--rounds takes a number from 1 on");
const report = (line: string): void => console.log(`           ${line}`);

const CHECKS: readonly Check[] = [
  { name: "opens a directory that etcd left", needsEtcd: false, run: opensStoredDirectory },
  { name: "reads a snapshot that etcd saved", needsEtcd: false, run: readsStoredSnapshot },
  ...(values.quick ? [MIXED] : PROFILES).map((profile) => ({
    name: `quord and etcd take turns with ${profile.name}`,
    needsEtcd: true,
    run: (dir: string) => playHistory(dir, { profile, seed, rounds, report }),
  })),
  {
    name: "etcd opens a file that became small by itself",
    needsEtcd: true,
    run: etcdOpensShrunkFile,
  },
  ...Object.entries(REMEDIES).map(([name, remedy]) => ({
    name: `etcd writes to a file of 1.1.0 after ${name}`,
    needsEtcd: true,
    run: (dir: string) => etcdGoesOnAfter(remedy, dir),
  })),
  { name: "quord's snapshot restored by etcdutl", needsEtcd: true, run: snapshotToEtcd },
  { name: "etcd's snapshot restored by quordutl", needsEtcd: true, run: snapshotToQuord },
  { name: "etcd opens what quordutl migrated", needsEtcd: true, run: etcdOpensMigrated },
  { name: "a revision that a restore moved on", needsEtcd: true, run: bothOpenBumped },
  {
    name: "a second quord ends and names the directory",
    needsEtcd: false,
    run: (dir) => keepsOthersOut(dir, { first: "quord", second: "quord" }),
  },
  {
    name: "quord ends where etcd runs",
    needsEtcd: true,
    run: (dir) => keepsOthersOut(dir, { first: "etcd", second: "quord" }),
  },
  {
    name: "etcd does not serve where quord runs",
    needsEtcd: true,
    run: (dir) => keepsOthersOut(dir, { first: "quord", second: "etcd" }),
  },
];

async function runChecks(): Promise<boolean> {
  const checks = CHECKS.filter(({ name }) => new RegExp(values.only).test(name));
  let failed = 0;
  let skipped = 0;
  for (const { name, needsEtcd, run } of checks) {
    if (needsEtcd && peer("etcd") === undefined) {
      skipped++;
      console.log(`skipped  ${name}: etcd not found; run: npm run interop`);
      continue;
    }
    try {
      await run(freshDir());
      console.log(`ok       ${name}`);
    } catch (error) {
      failed++;
      console.log(`FAILED   ${name}: ${error instanceof Error ? error.message : error}`);
    }
  }
  console.log(
    `files: ${checks.length} checks, ${failed} failed, ${skipped} skipped (seed ${seed})`,
  );
  return failed === 0 && checks.length > 0;
}

const hasPassed = await (values.planted ? findPlants(positionals) : runChecks());
process.exit(hasPassed ? 0 : 1);
