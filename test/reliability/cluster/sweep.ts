/** Slow disks, from slightly to very slow, beside etcd. In no cell may quord serve a client worse. */
import { Cluster } from "../../lib/cluster/cluster.ts";
import { say } from "../../lib/cluster/command.ts";
import type { Program } from "../../lib/cluster/node.ts";
import { equalHashes } from "../../lib/cluster/verdict.ts";
import { CALLS, type Cell, type CellOutcome, runCell, TTL_SECONDS } from "./slow-disks.ts";

/** Twice the TTL, and an election. */
const LOCK_MS_MAX = 2 * TTL_SECONDS * 1_000 + 2_000;

const CELLS: readonly Cell[] = (["log", "all"] as const).flatMap((files) =>
  (["leader", "follower", "all"] as const).flatMap((of) =>
    [100, 500, 1_000, 2_500, 5_000].map((writeMs) => ({ files, of, writeMs })),
  ),
);

const nameOf = ({ files, of, writeMs }: Cell): string =>
  `${files === "log" ? "log" : "disk"}-of-${of}-${writeMs}ms`;

/** Runs the cells whose names match, such as `log-of-leader-500ms`. Resolves with the problems. */
export async function sweep(wanted: RegExp): Promise<string[]> {
  const cells = CELLS.filter((cell) => wanted.test(nameOf(cell)));
  if (cells.length === 0) return [`no cell matches ${wanted}`];
  const problems: string[] = [];
  for (const cell of cells) {
    const [etcd, quord] = await Promise.all([measure("etcd", cell), measure("quord", cell)]);
    say(nameOf(cell));
    say(`    etcd:  ${describe(etcd)}`);
    say(`    quord: ${describe(quord)}`);
    problems.push(...compare(cell, { etcd, quord }).map((text) => `${nameOf(cell)}: ${text}`));
  }
  return problems;
}

async function measure(program: Program, cell: Cell): Promise<CellOutcome> {
  const cluster = await Cluster.start({ programs: [program, program, program] });
  const outcome = await runCell(cluster, cell);
  await equalHashes(cluster);
  await cluster.stop();
  return outcome;
}

function describe({ services, lockMs, elections }: CellOutcome): string {
  const served = services.reduce((sum, { puts, reads }) => sum + puts + reads, 0);
  const kept = services.filter(({ keptLease }) => keptLease).length;
  const lock = Number.isFinite(lockMs) ? `ends after ${(lockMs / 1_000).toFixed(1)} s` : "stays";
  return (
    `${served} of ${2 * CALLS * services.length} calls served, ` +
    `${kept} of ${services.length} leases kept, the lock ${lock}, ${elections} elections`
  );
}

function compare(cell: Cell, { etcd, quord }: Record<"etcd" | "quord", CellOutcome>): string[] {
  const problems: string[] = [];
  for (const [i, ours] of quord.services.entries()) {
    const theirs = etcd.services[i]!;
    const client = `the client of ${ours.client}`;
    if (theirs.keptLease && !ours.keptLease) problems.push(`${client} has lost its lease`);
    for (const kind of ["puts", "reads"] as const) {
      if (ours[kind] >= theirs[kind]) continue;
      problems.push(`${client} has got ${ours[kind]} ${kind}, and from etcd ${theirs[kind]}`);
    }
  }
  if (etcd.lockMs <= LOCK_MS_MAX && quord.lockMs > LOCK_MS_MAX) problems.push("the lock is late");
  if (cell.of !== "leader" && quord.elections > 0) problems.push("there was an election");
  return problems;
}
