/**
 * `npm run bench -- start DIR [ROUNDS]`: how soon the commands of the unpacked release in DIR
 * answer, beside those of the checkout and an empty Node. The commands alternate; the tables show
 * medians.
 */
import { spawnSync } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { peer, ROOT } from "../test/lib/binaries.ts";
import { median } from "../test/lib/figures.ts";
import { dropDir, startMember } from "../test/lib/processes.ts";

interface Cost {
  readonly ms: number;
  readonly cpuMs: number;
  readonly peakKiB: number;
}

type Measure = () => Cost | Promise<Cost>;

const [dir, roundsText = "31"] = process.argv.slice(2);
const rounds = Number(roundsText);
if (dir === undefined || !(rounds >= 1)) {
  console.error("usage: npm run bench -- start UNPACKED_RELEASE [ROUNDS]");
  process.exit(2);
}

/** bash measures milliseconds, and GNU time measures memory. Each gets a run of its own. */
function tool(...command: readonly string[]): Cost {
  const script = 'TIMEFORMAT="%R %U %S"; time "$@" || exit; command time -f %M "$@"';
  const { status, stderr } = spawnSync("bash", ["-c", script, "bash", ...command], {
    // Variables such as NODE_EXTRA_CA_CERTS would slow down the empty Node alone.
    env: { PATH: process.env["PATH"] },
    stdio: ["ignore", "ignore", "pipe"],
    encoding: "utf8",
  });
  if (status !== 0) throw new Error(`${command.join(" ")}: ${stderr}`);
  const [real, user, system, peakKiB] = stderr.split(/\s/).map(Number);
  return { ms: 1000 * real!, cpuMs: 1000 * (user! + system!), peakKiB: peakKiB! };
}

/** From the start of a new member to its answer to a linearizable read. */
async function server(program: string): Promise<Cost> {
  process.env["QUORD_BIN"] = program;
  const member = await startMember("quord", { isTimed: true });
  const ms = performance.now() - member.startedAt;
  const read = (file: string): string => readFileSync(`/proc/${member.pid}/${file}`, "utf8");
  const cpuMs = readdirSync(`/proc/${member.pid}/task`)
    .map((thread) => Number.parseInt(read(`task/${thread}/schedstat`), 10) / 1e6)
    .reduce((sum, one) => sum + one);
  const peakKiB = Number(/VmHWM:\s*(\d+)/.exec(read("status"))![1]);
  await member.kill();
  dropDir(dirname(member.dir));
  return { ms, cpuMs, peakKiB };
}

/** Prints a table. The ratio is that of the time to the first row's. */
async function compare(rows: Readonly<Record<string, Measure>>): Promise<void> {
  const runs = Object.entries(rows).map(([name, measure]) => ({
    name,
    measure,
    costs: [] as Cost[],
  }));
  for (let round = 0; round < rounds; round++) {
    for (const { measure, costs } of runs) costs.push(await measure());
  }
  const firstMs = median(runs[0]!.costs.map(({ ms }) => ms));
  const table = runs.map(({ name, costs }) => {
    const of = (field: keyof Cost): number => median(costs.map((cost) => cost[field]));
    const row = {
      ms: Math.round(of("ms")),
      ratio: Number((of("ms") / firstMs).toFixed(2)),
      "CPU ms": Math.round(of("cpuMs")),
      "peak MiB": Math.round(of("peakKiB") / 1024),
    };
    return [name, row];
  });
  console.table(Object.fromEntries(table));
}

await compare({
  "quord, checkout": () => server(join(ROOT, "bin/quord")),
  "quord, release": () => server(resolve(dir, "quord")),
});

const member = await startMember("quord");
const at = `--endpoints=${member.endpoint}`;
const clients = {
  release: resolve(dir, "quordctl"),
  checkout: join(ROOT, "bin/quordctl"),
  etcdctl: peer("etcdctl"),
};
tool(clients.release, at, "put", "greeting", "hello");
const rows: Record<string, Measure> = { "node -e 0": () => tool(process.execPath, "-e", "0") };
for (const [name, program] of Object.entries(clients)) {
  if (program === undefined) continue;
  rows[`version, ${name}`] = () => tool(program, "version");
  rows[`get, ${name}`] = () => tool(program, at, "get", "greeting");
}
await compare(rows);
await member.stop();
