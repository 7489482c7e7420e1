/**
 * Members and a backup catch up over real links of a limited rate, while clients write and read.
 * A member's trial runs on etcd, on quord, and with a member of etcd under a leader of quord.
 *
 *   npm run suite -- links [--quick] [--only REGEXP] [--programs etcd,quord,both] [--rounds 1]
 *                          [--mbit 8,20,100] [--round-trip-ms 80] [--write-share 0.5]
 *                          [--backlog-seconds 3] [--value-bytes 20000] [--reads-per-second 20]
 *
 * The backlog is what the link carries in `--backlog-seconds`. A trial fails if it never ends,
 * sends too many bytes or causes an election. Its time is printed beside etcd's, but not judged.
 */
import { blame, readArguments, runCommand, say, skip } from "../../lib/cluster/command.ts";
import { hasNamespaces } from "../../lib/cluster/network.ts";
import { median } from "../../lib/figures.ts";
import { needProgram } from "../../lib/system-programs.ts";
import { follow } from "./backup.ts";
import { catchUp, type MemberTrial } from "./member.ts";
import { bytesPerSecond } from "./sites.ts";
import type { Result, Trial } from "./trial.ts";

const CONTENDERS: Readonly<Record<string, Pick<MemberTrial, "near" | "far">>> = {
  etcd: { near: "etcd", far: "etcd" },
  quord: { near: "quord", far: "quord" },
  both: { near: "quord", far: "etcd" },
};

const args = readArguments([
  "only",
  "programs",
  "rounds",
  "mbit",
  "round-trip-ms",
  "write-share",
  "backlog-seconds",
  "value-bytes",
  "reads-per-second",
]);
const setting = (name: string, usual: number): number => Number(args.text(name) ?? usual);
const only = new RegExp(args.text("only") ?? (args.isQuick ? "^voter by log" : ""));
const rates = (args.text("mbit") ?? (args.isQuick ? "8" : "8,20,100")).split(",").map(Number);
const programs = (args.text("programs") ?? (args.isQuick ? "quord" : "etcd,quord,both")).split(",");

/** The ways to run one trial, by contender. */
type Runs = ReadonlyMap<string, () => Promise<Result>>;

function trialsAt(mbitPerSecond: number): [name: string, runs: Runs][] {
  const link = { mbitPerSecond, roundTripMs: setting("round-trip-ms", 80) };
  const trial: Trial = {
    link,
    backlogBytes: setting("backlog-seconds", 3) * bytesPerSecond(link),
    writeShare: setting("write-share", 0.5),
    valueBytes: setting("value-bytes", 20_000),
    readsPerSecond: setting("reads-per-second", 20),
  };
  const trials: [string, Runs][] = [];
  for (const role of ["voter", "learner", "replica"] as const) {
    for (const by of ["log", "snapshot"] as const) {
      const runOf = (name: string) => () => catchUp({ ...trial, role, by, ...CONTENDERS[name]! });
      trials.push([`${role} by ${by}`, new Map(programs.map((name) => [name, runOf(name)]))]);
    }
  }
  return [...trials, ["backup", new Map([["quord", () => follow(trial)]])]];
}

/** Runs the contenders in alternating rounds, prints their medians, and returns the problems. */
async function compare(title: string, runs: Runs): Promise<string[]> {
  const results = new Map<string, Result[]>([...runs.keys()].map((name) => [name, []]));
  const problems: string[] = [];
  for (let round = 0; round < setting("rounds", 1); round++) {
    for (const [name, run] of runs) {
      const result = await run();
      results.get(name)!.push(result);
      const found = result.problems.map((problem) => `${title}, ${name}: ${problem}`);
      problems.push(...blame([CONTENDERS[name]!.near], found));
    }
  }
  const medianOf = (name: string, figure: "seconds" | "sentRatio"): number =>
    median(results.get(name)!.map((result) => result[figure]));
  const figures = [...runs.keys()].map((name) => {
    const seconds = medianOf(name, "seconds");
    const isCompared = name !== "etcd" && runs.has("etcd");
    const ratio = isCompared ? ` (${(seconds / medianOf("etcd", "seconds")).toFixed(2)})` : "";
    return `${name} ${seconds.toFixed(1)} s${ratio}, sent ${medianOf(name, "sentRatio").toFixed(2)}`;
  });
  say(`${title}: ${figures.join("; ")}`);
  return problems;
}

async function main(): Promise<string[]> {
  for (const program of ["tc", "vde_switch", "wirefilter"] as const) needProgram(program);
  if (!hasNamespaces()) skip("this process may not make network namespaces");
  say("the time to catch up (and its ratio to etcd's), and the bytes sent for each one needed");
  const problems: string[] = [];
  for (const rate of rates) {
    for (const [name, runs] of trialsAt(rate)) {
      const title = `${name} at ${rate} Mbit/s`;
      if (only.test(title)) problems.push(...(await compare(title, runs)));
    }
  }
  return problems;
}

await runCommand("links", main);
