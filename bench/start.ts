/**
 * `npm run bench -- start [DIR [ROUNDS]] [--against COMMIT]`: how soon the commands of the unpacked
 * release in DIR answer, beside those of the checkout and an empty Node. Without DIR, a release is
 * built. `--against` also builds a checkout and a release of that commit, and adds their tools. The
 * commands alternate; the tables show medians.
 */
import { execFileSync, spawnSync } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { peer, ROOT } from "../test/lib/binaries.ts";
import { checkOut } from "../test/lib/earlier-quord.ts";
import { median } from "../test/lib/figures.ts";
import { Pki } from "../test/lib/pki.ts";
import { dropDir, freePort, freshDir, startMember } from "../test/lib/processes.ts";

interface Cost {
  readonly ms: number;
  readonly cpuMs: number;
  readonly peakKiB: number;
}

type Measure = () => Cost | Promise<Cost>;

const { values, positionals } = parseArgs({
  options: { against: { type: "string" } },
  allowPositionals: true,
});
const [given, roundsText = "31"] = positionals;
const rounds = Number(roundsText);
if (!(rounds >= 1)) {
  console.error("usage: npm run bench -- start [UNPACKED_RELEASE [ROUNDS]] [--against COMMIT]");
  process.exit(2);
}

const dir = given ?? releaseOf(ROOT);
const earlier = values.against === undefined ? {} : clientsOf(values.against);

/** Builds the release of a checkout, and returns the folder of its executables. */
function releaseOf(cwd: string): string {
  const out = freshDir();
  const flags = ["--platform=linux-amd64", "--light", "--loose-pins", "--built", `--out=${out}`];
  execFileSync("npm", ["run", "release", "--", ...flags], { cwd });
  const archive = readdirSync(out).find((name) => name.endsWith("amd64.tar"))!;
  execFileSync("tar", ["-xf", archive], { cwd: out });
  return join(out, basename(archive, ".tar"));
}

function clientsOf(commit: string): Record<string, string> {
  const root = freshDir();
  checkOut(commit, root);
  return {
    [`release of ${commit}`]: join(releaseOf(root), "quordctl"),
    [`checkout of ${commit}`]: join(root, "bin/quordctl"),
  };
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

const pki = new Pki("rsa");
pki.issue("server");
pki.issue("client");
const ports = { client: await freePort(), peer: await freePort() };
const securePort = await freePort();
const urls = `http://127.0.0.1:${ports.client},https://127.0.0.1:${securePort}`;
const member = await startMember("quord", {
  ports,
  flags: [`--listen-client-urls=${urls}`, ...pki.serverFlags("server")],
});
const at = `--endpoints=${member.endpoint}`;
const securely = [`--endpoints=https://localhost:${securePort}`, ...pki.clientFlags("client")];
const clients = {
  release: resolve(dir, "quordctl"),
  checkout: join(ROOT, "bin/quordctl"),
  ...earlier,
  etcdctl: peer("etcdctl"),
};
tool(clients.release, at, "put", "greeting", "hello");
const rows: Record<string, Measure> = { "node -e 0": () => tool(process.execPath, "-e", "0") };
for (const [name, program] of Object.entries(clients)) {
  if (program === undefined) continue;
  rows[`version, ${name}`] = () => tool(program, "version");
  rows[`get, ${name}`] = () => tool(program, at, "get", "greeting");
  rows[`get with TLS, ${name}`] = () => tool(program, ...securely, "get", "greeting");
}
await compare(rows);
await member.stop();
