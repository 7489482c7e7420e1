/**
 * Members of quord and of etcd in one cluster. In a walk, three members of etcd are replaced by
 * quord under load, one after the other, and then by etcd again. There are three methods of
 * replacing a member. `PARTS` lists what follows the walks.
 *
 *   npm run suite -- mixed [--quick] [--seed N] [--walks 3] [--rate 250] [--to quord|etcd]
 *                    [--controls 1] [--only REGEXP] [--any-speed]
 *
 * `--controls` says how often the same walks are made with etcd in quord's place. A client of quord
 * may get only the failures that clients get there, or that known-failures.ts lists. `--to etcd`
 * puts etcd in quord's place in the first four parts, which tests the command itself. `--quick`
 * runs only the first two. A walk must reach 200 requests/s; `--any-speed` only prints its rate.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { Cluster } from "../../lib/cluster/cluster.ts";
import { blame, readArguments, runCommand, say } from "../../lib/cluster/command.ts";
import { andBack } from "./and-back.ts";
import { hashChecks } from "./hash-checks.ts";
import { ignoredChanges } from "./ignored-changes.ts";
import { KNOWN_AT_ETCD, KNOWN_FAILURES, WALKS } from "./known-failures.ts";
import { Load } from "../../lib/cluster/load.ts";
import { emptyLearners } from "./snapshots.ts";
import { oddEntries } from "./odd-entries.ts";
import { olderCluster, olderDirectory } from "./older.ts";
import { renewals } from "./renewals.ts";
import { rollbacks } from "./rollback.ts";
import { times } from "./times.ts";
import { users } from "./users.ts";
import type { Program, ClusterNode } from "../../lib/cluster/node.ts";
import { equalHashes, judge } from "../../lib/cluster/verdict.ts";
import { awaitMoreWrites } from "../../lib/cluster/writes.ts";

/** Members that join must now and then need a snapshot. */
const FLAGS = ["--snapshot-count", "1000", "--snapshot-catchup-entries", "200"];

/** The methods of replacing a member. */
const METHODS = ["on the same directory", "removed and added", "through a learner"] as const;
type Method = (typeof METHODS)[number];

const args = readArguments(["walks", "rate", "to", "dwell", "controls", "only"], ["any-speed"]);
const perSecond = args.number("rate", { full: 250, quick: 250 });
const walks = args.number("walks", { full: 3, quick: 1 });
const controls = args.number("controls", { full: 1, quick: 1 });
const dwellMs = args.number("dwell", { full: 2_000, quick: 300 });

let replaced = 0;

async function replace(cluster: Cluster, node: ClusterNode, program: Program, method: Method) {
  if (method === "on the same directory") {
    await node.stop();
    node.start(program);
    await node.serving();
    return;
  }
  const name = `r${++replaced}`;
  if (method === "removed and added") {
    await cluster.remove(node);
    await cluster.add(program, { name });
    return;
  }
  const learner = await cluster.add(program, { name, isLearner: true });
  await cluster.promote(learner);
  await cluster.remove(node);
}

interface Walked {
  readonly failures: ReadonlyMap<string, number>;
  /** For each kind of failure, the programs of the members at which it happened. */
  readonly failedAt: ReadonlyMap<string, ReadonlySet<string>>;
  readonly problems: readonly string[];
}

/** Replaces all members by a program and back, as many times as `--walks` says. */
async function walk(to: Program): Promise<Walked> {
  const cluster = await Cluster.start({ programs: ["etcd", "etcd", "etcd"], flags: FLAGS });
  const load = new Load({ nodes: () => cluster.running(), seed: args.seed, perSecond });
  load.start();
  for (let number = 0; number < walks; number++) {
    // A quick run goes one way only, and uses another method for each member.
    const programs: readonly Program[] = args.isQuick ? [to] : [to, "etcd"];
    for (const program of programs) {
      for (const [at, node] of cluster.nodes.slice().entries()) {
        const method = METHODS[(args.isQuick ? at : number) % METHODS.length]!;
        await replace(cluster, node, program, method);
        await Promise.all([sleep(dwellMs), awaitMoreWrites(load.acknowledgedAt)]);
        await equalHashes(cluster);
        say(`walk ${number + 1}: ${node.name} is ${program}, ${method}; hashes equal`);
      }
    }
  }
  const rate = load.perSecond;
  const problems = await judge(cluster, load);
  await cluster.stop();
  if (rate < 200 && !args.has("any-speed")) problems.push(`only ${rate.toFixed(0)} requests/s`);
  say(`${to}: ${load.count} requests at ${rate.toFixed(0)}/s, ${problems.length} problems`);
  for (const [kind, count] of load.failures) say(`  ${to}: ${count} x ${kind}`);
  return { failures: load.failures, failedAt: load.failedAt, problems: blame([to], problems) };
}

/**
 * Returns the failures that clients got only in quord's walk. Prints where the others were seen.
 */
function unusual(ours: Walked, usual: readonly Walked[]): string[] {
  const problems: string[] = [];
  for (const [kind, count] of ours.failures) {
    const seen = usual.filter(({ failures }) => failures.has(kind)).length;
    const known = KNOWN_FAILURES.get(kind);
    const at = [...ours.failedAt.get(kind)!].join(" and ");
    if (seen > 0) say(`in ${seen} of ${usual.length} walks of etcd in this run, too: ${kind}`);
    else if (at === "etcd" && KNOWN_AT_ETCD.has(kind)) say(`only at members of etcd: ${kind}`);
    else if (known === undefined) {
      problems.push(`${count} x a failure that etcd has not: ${kind} (at ${at})`);
    } else say(`not in this run's walk of etcd, but in ${known} of ${WALKS} before: ${kind}`);
  }
  return problems;
}

async function compareWalks(to: Program): Promise<string[]> {
  const usual: Walked[] = [];
  for (let done = 0; done < controls; done++) usual.push(await walk("etcd"));
  const problems = usual.flatMap((one) => one.problems);
  if (to !== "etcd") {
    const ours = await walk(to);
    problems.push(...ours.problems, ...unusual(ours, usual));
  }
  return problems;
}

/** A part resolves with its problems, or rejects at the first one. */
const PARTS: Readonly<Record<string, (to: Program) => Promise<string[] | void>>> = {
  walks: compareWalks,
  snapshots: emptyLearners,
  "older-cluster": olderCluster,
  "older-directory": olderDirectory,
  "odd-entries": oddEntries,
  renewals,
  rollbacks,
  users,
  "hash-checks": hashChecks,
  "ignored-changes": ignoredChanges,
  times: () => times(args.seed),
  "and-back": andBack,
};

async function main(): Promise<string[]> {
  say(`seed ${args.seed}`);
  const to = (args.text("to") ?? "quord") as Program;
  const only = new RegExp(args.text("only") ?? (args.isQuick ? "walks|snapshots" : ""));
  const chosen = Object.entries(PARTS).filter(([name]) => only.test(name));
  if (chosen.length === 0) return [`the parts are ${Object.keys(PARTS).join(", ")}`];
  const problems: string[] = [];
  for (const [name, part] of chosen) {
    const found = await part(to).catch((error: Error) => [`${error.stack}`]);
    for (const problem of found ?? []) problems.push(`${name}: ${problem}`);
  }
  return problems;
}

await runCommand("mixed", main);
