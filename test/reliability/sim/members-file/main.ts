/**
 * The loops and decisions of `--members-file` (`server/members-file`, `state/member-list`) over the
 * real raft, WAL and rules for changes of the members, with late writes and applies. The rest of a
 * member is a model, which makes seeds cheap; `../listed` runs the same loops over whole members.
 * `process.ts` has the ports of the loops, `faults.ts` has the faults, and `judge.ts` the
 * invariants. A seed is 40 simulated seconds of faults under writes. Then the faults end, and the
 * members have to become the list, under a plain voter.
 * One of the faults is a takeover, after which old members return: see `progress.ts`.
 * Last, a person may make one of the mistakes of `mistakes.ts`, or a change of `operations.ts`.
 * These are chosen like faults, but not mixed with them.
 *
 *   npm run suite -- sim-members [--seeds 5000] [--from 1] [--faults wipe,twin]
 *   npm run suite -- sim-members --seed 7                 one seed again, with its log
 *   npm run suite -- sim-members --planted [NAME ...]     finds each of the bugs in plants.ts
 *
 * One combination of faults can give a second cluster, because it looks like a first start. A run
 * that meets it ends there, and is counted:
 *
 * - "all listed processes were empty": each voter's line leads to an empty process of its name
 *   that has this list and no flag against founding. That takes the loss of all disks, a second
 *   process for each name, a list that keeps no member with data (also a half-written one that has
 *   only the reader's own line), or a mix of these.
 *
 * Three combinations need a person. Such a run must keep all invariants, but need not heal:
 *
 * - "a quorum of disks was lost": no member can be elected by those whom it takes for the voters.
 *   One disk is enough while a cluster of two voters grows, shrinks or is repaired. A damaged disk
 *   counts as lost.
 * - "a founding was abandoned": a disk was lost, a second process answered or the list changed
 *   before all founders had started, and those that had started are left without the others.
 * - "the list named no voter with data": the listed processes cannot find the cluster.
 *
 * These faults are not injected, because the design does not cover them: a volume that goes back to
 * an earlier state or whose copy starts under the same name while the original is silent, a change
 * of the list before the cluster has taken a member's new URL, a lost disk while members swap URLs,
 * and half-written files on several members at once. The model has no snapshots, no one-way cuts
 * but those of TLS, and no backup as a witness.
 */
import { parseArgs } from "node:util";
import { runScript } from "../cluster/processes.ts";
import { ALL_FAULTS, type Fault } from "./faults.ts";
import { MEMBERS_FILE_PLANTS } from "./plants.ts";
import { simulate } from "./run.ts";

/** Seeds to try before a bug counts as not found. */
const PLANTED_SEEDS_MAX = 3000;

const { values, positionals } = parseArgs({
  options: {
    seed: { type: "string" },
    seeds: { type: "string", default: "5000" },
    from: { type: "string", default: "1" },
    faults: { type: "string" },
    /** Stops at the first violation. */
    first: { type: "boolean", default: false },
    planted: { type: "boolean", default: false },
  },
  allowPositionals: true,
});

async function runSeeds(): Promise<boolean> {
  const faults = values.faults?.split(",") as Fault[] | undefined;
  const unknown = faults?.find((fault) => !ALL_FAULTS.includes(fault));
  if (unknown !== undefined) throw new Error(`no fault ${unknown}, but ${ALL_FAULTS}`);
  const from = Number(values.seed ?? values.from);
  const count = values.seed === undefined ? Number(values.seeds) : 1;
  const ends = new Map<string, number>();
  let [seed, violations] = [from, 0];
  for (; seed < from + count && !(values.first && violations > 0); seed++) {
    const { end, violation, lines, ...run } = await simulate(seed, faults);
    if (values.seed !== undefined) console.log(lines.join("\n"));
    if (end !== undefined) ends.set(end, (ends.get(end) ?? 0) + 1);
    if (violation === undefined) continue;
    violations++;
    console.log(`VIOLATION in seed ${seed} (${run.faults}): ${violation}`);
  }
  for (const [end, times] of ends) console.log(`${`${times}`.padStart(7)} ${end}`);
  console.log(`sim-members: ${seed - from} seeds, ${violations} violations`);
  return violations === 0 && seed > from;
}

async function findPlants(): Promise<boolean> {
  const named = MEMBERS_FILE_PLANTS.filter(({ name }) => positionals.includes(name));
  const plants = named.length > 0 ? named : MEMBERS_FILE_PLANTS;
  let found = 0;
  for (const { name, what, faults } of plants) {
    const args = ["--first", `--seeds=${PLANTED_SEEDS_MAX}`];
    if (faults !== undefined) args.push(`--faults=${faults}`);
    const lines: string[] = [];
    await runScript([import.meta.filename, ...args], (line) => lines.push(line), name);
    const sign = lines.find((line) => line.startsWith("VIOLATION"));
    // A seed that also fails without the bug proves nothing.
    const control = sign && (await simulate(Number(/\d+/.exec(sign)), faults));
    const isFound = typeof control === "object" && control.violation === undefined;
    if (isFound) found++;
    console.log(`${name}: ${what}\n    ${isFound ? sign!.slice(0, 200) : "NOT FOUND"}`);
  }
  console.log(`planted: ${found} of ${plants.length} found`);
  return found === plants.length;
}

process.exitCode = (await (values.planted ? findPlants() : runSeeds())) ? 0 : 1;
