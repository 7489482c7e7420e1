/**
 * How long does a call through a healthy member wait when the leader is lost? A cluster of etcd and
 * one of quord go through each fault. No write and no renewed lease may be lost. In the last
 * scenarios all members are equally slow, and the elections are counted. Then `sweep.ts` compares
 * the two programs on slow disks.
 *
 *   npm run suite -- failover [--trials 10] [--only etcd|quord] [--rate 100] [--seed N] [--quick]
 *       [--faults kill,stop,pause,cut,disk,follower-disk,busy,slow-disks,slower-disks,disk-sweep]
 *       [--kills N] [--stops N] [--pauses N] [--cells REGEXP]
 *
 * `--quick` makes two trials of each fault, and has no limits on time: the callers only have to be
 * served again while the fault lasts.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { blame, readArguments, runCommand, say } from "../../lib/cluster/command.ts";
import { slowDisk } from "../../lib/cluster/disk-faults.ts";
import type { Program } from "../../lib/cluster/node.ts";
import { median, quantile } from "../../lib/figures.ts";
import { CALL_KINDS, type Call, Callers } from "./callers.ts";
import { sweep } from "./sweep.ts";
import { FAULTS, type Fault, needFaults, type Outcome, Trials } from "./trials.ts";

/** No caller may go without success for longer, in nine of ten trials. */
const GOAL_MS: Readonly<Record<Fault, number>> = {
  kill: 1_000,
  stop: 1_000,
  pause: 3_000,
  cut: 3_000,
  disk: 3_000,
  "follower-disk": 1_000,
};

/**
 * A fault outlasts a lease's TTL, so that the old leader returns with leases that it considers
 * expired. It also outlasts the 7 s after which a disk counts as stalled.
 */
const TIMED = { leaseTtlSeconds: 5, faultMsMin: 8_500, faultMsMax: 10_000 };
const COUNTED = { leaseTtlSeconds: 600, faultMsMin: 8_500, faultMsMax: 120_000 };

/** A trial of quord begins this long after that of etcd, whose election is over by then. */
const TURN_MS = 2_000;

/** A condition that slows all members equally, so that an election would not help. */
interface Stress {
  readonly name: string;
  readonly seconds: number;
  /**
   * The delay of each write and sync. Without it, the members get as much load as they can take.
   */
  readonly diskMs?: number;
}

const STRESSES: Readonly<Record<string, Stress>> = {
  busy: { name: "a busy cluster", seconds: 8 },
  "slow-disks": { name: "disks of 300 ms", seconds: 12, diskMs: 300 },
  "slower-disks": { name: "disks of 1.5 s", seconds: 30, diskMs: 1_500 },
};

const SWEEP = "disk-sweep";

/** The number of callers of each kind at each member of the busy cluster. */
const BUSY_CALLERS = 8;

const args = readArguments([
  "trials",
  "faults",
  "kills",
  "pauses",
  "stops",
  "rate",
  "only",
  "cells",
]);
const { seed } = args;
const perSecond = args.number("rate", { full: 100, quick: 100 });

function trialsOf(fault: Fault): number {
  const usual = args.number("trials", { full: fault === "follower-disk" ? 2 : 10, quick: 2 });
  return args.number(`${fault}s`, { full: usual, quick: usual });
}

/** Repeats the fault many times in one cluster of each program. */
async function series(fault: Fault, programs: readonly Program[]): Promise<string[]> {
  const options = { seed, perSecond, mayCut: fault === "cut" };
  const sides = await Promise.all(
    programs.map(async (program) => {
      const trials = await Trials.start([program, program, program], options);
      return { program, trials, term: await trials.term(), outcomes: [] as Outcome[] };
    }),
  );
  for (let number = 0; number < trialsOf(fault); number++) {
    const round = sides.map(async ({ trials, outcomes }, turn) => {
      await sleep(turn * TURN_MS);
      outcomes.push(await trial(trials, fault, number));
    });
    await Promise.all(round);
  }
  const problems: string[] = [];
  for (const { program, trials, term, outcomes } of sides) {
    report(`${FAULTS[fault]}, ${program}`, outcomes);
    for (const [kind, count] of trials.load.failures) say(`    all members: ${count} x ${kind}`);
    const found = program === "quord" ? missedGoals(fault, outcomes) : [];
    if (fault === "follower-disk" && !args.isQuick && (await trials.term()) > term)
      found.push("there was an election");
    found.push(...(await trials.end()));
    if (found.length > 0) trials.keepLogs();
    problems.push(...blame([program], found).map((problem) => `${FAULTS[fault]}: ${problem}`));
  }
  return problems;
}

async function trial(trials: Trials, fault: Fault, number: number): Promise<Outcome> {
  const leader = await trials.cluster.leader();
  const follower = trials.cluster.nodes.find((node) => node !== leader)!;
  const plan = { fault, number, ...(args.isQuick ? COUNTED : TIMED) };
  return trials.run(fault === "follower-disk" ? follower : leader, plan);
}

const slowestOf = (calls: readonly Call[]): Call =>
  calls.reduce((slowest, call) => (call.tookMs > slowest.tookMs ? call : slowest));
const longestUnserved = (calls: readonly Call[]): number =>
  calls.reduce((longest, { unservedMs }) => Math.max(longest, unservedMs), 0);

/** Takes the worst wait of each trial, and prints the median and the maximum of these. */
function report(title: string, outcomes: readonly Outcome[]): void {
  const spread = (each: readonly number[]) =>
    `${median(each).toFixed(0)} / ${quantile(each, 1).toFixed(0)}`.padStart(14);
  const line = (name: string, trials: readonly (readonly Call[])[]) => {
    const slowest = spread(trials.map((calls) => slowestOf(calls).tookMs));
    const errors = trials.flat().filter(({ failure }) => failure !== undefined).length;
    const unserved = spread(trials.map(longestUnserved));
    say(`    ${name.padEnd(13)} call${slowest}   until success${unserved}   ${errors} errors`);
  };
  const lost = outcomes.reduce((sum, { lostLeases }) => sum + lostLeases, 0);
  const trials = outcomes.map(({ calls }) => calls);
  const each = trials.map((calls) => slowestOf(calls).tookMs.toFixed(0));
  say(`${title}: ${lost} leases lost; the slowest call of each trial, in ms: ${each.join(" ")}`);
  line("median / max", trials);
  for (const kind of CALL_KINDS) {
    const ofKind = trials.map((calls) => calls.filter((call) => call.kind === kind));
    line(kind, ofKind);
  }
}

function missedGoals(fault: Fault, outcomes: readonly Outcome[]): string[] {
  const problems: string[] = [];
  const late: string[] = [];
  for (const [number, { calls, faultAt, isServed, lostLeases }] of outcomes.entries()) {
    if (lostLeases > 0) problems.push(`trial ${number}: ${lostLeases} renewed leases were lost`);
    if (!isServed) problems.push(`trial ${number}: callers were not served while the fault lasted`);
    // A member that refuses every call at once has no slow call, so failed calls add up.
    const ms = longestUnserved(calls);
    if (ms <= GOAL_MS[fault] || args.isQuick) continue;
    const { kind, through, calledAt, failure } = calls.find((call) => call.unservedMs === ms)!;
    const what = `${kind} through ${through.name}, ${(calledAt - faultAt).toFixed(0)} ms into the fault`;
    late.push(
      `trial ${number}: ${what}, ended a wait of ${ms.toFixed(0)} ms: ${failure ?? "success"}`,
    );
  }
  for (const text of late) say(`    late: ${text}`);
  if (late.length > outcomes.length / 10)
    problems.push(
      `waits above ${GOAL_MS[fault]} ms in ${late.length} of ${outcomes.length} trials`,
    );
  return problems;
}

async function endure(stress: Stress, program: Program): Promise<string[]> {
  const { name, seconds, diskMs } = stress;
  const options = { seed, perSecond, mayCut: false };
  const trials = await Trials.start([program, program, program], options);
  const { cluster, load } = trials;
  const term = await trials.term();
  const callers = await Callers.open(load, cluster.nodes, TIMED.leaseTtlSeconds);
  callers.isRushing = diskMs === undefined;
  for (let i = 0; i < (callers.isRushing ? BUSY_CALLERS : 1); i++) callers.start(CALL_KINDS);
  const heals =
    diskMs === undefined
      ? []
      : await Promise.all(cluster.nodes.map(({ pid }) => slowDisk(pid, diskMs)));
  await sleep(seconds * 500);
  const before = load.acknowledgedAt.length;
  await sleep(seconds * 500);
  const writes = load.acknowledgedAt.length - before;
  await Promise.all(heals.map((heal) => heal()));
  await cluster.serving();
  const lost = await callers.stop();
  const elections = (await trials.term()) - term;
  const slowest = slowestOf(callers.calls).tookMs.toFixed(0);
  say(
    `${name}, ${program}: ${elections} elections in ${seconds} s, ${writes} writes in the second ` +
      `half, ${lost} leases lost, slowest call ${slowest} ms`,
  );
  const problems: string[] = [];
  if (elections > 0) problems.push(`${elections} elections`);
  if (writes === 0) problems.push("no write was acknowledged in the second half");
  if (lost > 0) problems.push(`${lost} renewed leases were lost`);
  problems.push(...(await trials.end()));
  if (problems.length > 0) trials.keepLogs();
  return blame([program], problems).map((problem) => `${name}: ${problem}`);
}

async function main(): Promise<string[]> {
  const only = args.text("only") as Program | undefined;
  const programs: readonly Program[] = only === undefined ? ["etcd", "quord"] : [only];
  // The sweep needs both programs.
  const known = [...Object.keys({ ...FAULTS, ...STRESSES }), ...(only ? [] : [SWEEP])];
  const names = args.text("faults")?.split(",") ?? (args.isQuick ? Object.keys(FAULTS) : known);
  const unknown = names.find((name) => !known.includes(name));
  if (unknown !== undefined) return [`there is no fault "${unknown}", only ${known.join(", ")}`];
  needFaults(names);
  say(`seed ${seed}`);
  const problems: string[] = [];
  for (const name of names) {
    const told = problems.length;
    const [stress, fault] = [STRESSES[name], name as Fault];
    if (name === SWEEP) problems.push(...(await sweep(new RegExp(args.text("cells") ?? ""))));
    else if (stress !== undefined) problems.push(...(await endure(stress, only ?? "quord")));
    else if (trialsOf(fault) > 0) problems.push(...(await series(fault, programs)));
    // Problems are printed at once, so that a run that is interrupted has reported them.
    for (const problem of problems.slice(told)) say(`    problem: ${problem.slice(0, 300)}`);
  }
  return problems;
}

await runCommand("failover", main);
