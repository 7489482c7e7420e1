/**
 * `quord backup` follows three members under load, while they, their leader and the backup itself
 * are killed, and the destination is away for a minute. Then all are killed at once. Real etcd
 * opens restores to random times and revisions. They must have the cluster's HashKV, leases and
 * users.
 *
 *   npm run suite -- backup [--quick] [--seed N] [--restores 100] [--away-seconds 60] [--any-speed]
 *
 * At most the last 2 s may be lost with all members. `--any-speed` only prints that time.
 */
import assert from "node:assert/strict";
import { mkdirSync, renameSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { Prng } from "../../../src/common/base/index.ts";
import { openArchive, readCatalog } from "../../../src/storage/archive/index.ts";
import { History } from "../../lib/gen/quordpb/history_pb.ts";
import { KV, Maintenance } from "../../lib/api.ts";
import { needPeer, serverProgram, utlProgram } from "../../lib/binaries.ts";
import { Cluster } from "../../lib/cluster/cluster.ts";
import { Daemon } from "../../lib/daemon.ts";
import { Client } from "../../lib/grpc.ts";
import { dropDir, freshDir, run, startMember } from "../../lib/processes.ts";
import { eventually, until } from "../../lib/until.ts";
import { listsOf, Load } from "./load.ts";

const LOST_MS_MAX = 2_000;

const { values } = parseArgs({
  options: {
    quick: { type: "boolean", default: false },
    "any-speed": { type: "boolean", default: false },
    seed: { type: "string", default: String(Date.now() % 1_000_000) },
    restores: { type: "string" },
    "away-seconds": { type: "string" },
  },
});
const restores = Number(values.restores ?? (values.quick ? 4 : 100));
const awayMs = 1000 * Number(values["away-seconds"] ?? (values.quick ? 1 : 60));
const random = new Prng(Number(values.seed));
needPeer("etcd");
console.log(`backup: seed ${values.seed}`);

const home = freshDir();
const [folder, link, obstacle] = [join(home, "folder"), join(home, "link"), join(home, "file")];
mkdirSync(folder);
writeFileSync(obstacle, "");

/**
 * The backup writes through a symbolic link. While the link points to a file, every upload and list
 * fails.
 */
function pointLinkAt(target: string): void {
  symlinkSync(target, `${link}.new`);
  renameSync(`${link}.new`, link);
}

function startBackup(): Daemon {
  const endpoints = cluster.nodes.map(({ endpoint }) => endpoint).join();
  const flags = [`--to=${link}`, `--endpoints=${endpoints}`, "--snapshot-interval=15s"];
  return new Daemon(serverProgram("quord"), ["backup", ...flags]);
}

const timelines = async () =>
  (await readCatalog(openArchive(folder, { flags: {}, env: {} }))).timelines;
const storedRevision = async (): Promise<number> => (await timelines()).at(-1)?.lastRevision ?? 0;
const newest = (): number => [...load.acknowledged.keys()].reduce((a, b) => Math.max(a, b), 0);

async function caughtUp(): Promise<void> {
  const revision = newest();
  await backup.until(async () => (await sleep(100), (await storedRevision()) > revision));
}

const kills = { leader: 0, member: 0, backup: 0 };

async function kill(victim: keyof typeof kills): Promise<void> {
  kills[victim]++;
  await sleep(random.below(1_000));
  if (victim === "backup") {
    await backup.stop("SIGKILL");
    backup = startBackup();
    return;
  }
  const node = victim === "leader" ? await cluster.leader() : cluster.nodes[random.below(3)]!;
  await node.kill();
  await sleep(random.below(1_000));
  node.start("quord");
  await node.serving();
}

async function killEach(rounds: number): Promise<void> {
  for (let round = 0; round < rounds; round++) {
    for (const victim of ["member", "backup", "leader"] as const) await kill(victim);
    await caughtUp();
  }
}

/**
 * Kills the backup and the members. Returns the span of time whose acknowledged writes the backup
 * lacks.
 */
async function loseAll(): Promise<number> {
  await sleep(1_000 + random.below(1_000));
  const lostMs = Date.now();
  await Promise.all([backup.stop("SIGKILL"), ...cluster.nodes.map((node) => node.kill())]);
  await load.stop();
  const { revision } = await restore([]);
  const stored = await storedRevision();
  assert.ok(revision >= stored, `the restore ends at ${revision}, but the backup has ${stored}`);
  const missing = [...load.acknowledged].filter(([each]) => each > revision);
  return lostMs - Math.min(lostMs, ...missing.map(([, timeMs]) => timeMs));
}

async function restore(at: readonly string[]): Promise<{ dir: string; revision: number }> {
  const dir = join(freshDir(), "data");
  const flags = [`--data-dir=${dir}`, "--bump-revision=0", "--write-out=json", ...at];
  const { code, stdout, stderr } = await run(utlProgram("quord"), [
    "backup",
    "restore",
    folder,
    ...flags,
  ]);
  assert.equal(code, 0, stderr);
  return { dir, revision: JSON.parse(stdout).revision };
}

async function hashOf(client: Client, revision: number): Promise<string> {
  const answer = await client.call(Maintenance.method.hashKV, { revision: BigInt(revision) });
  return `hash ${answer.hash}, compacted at ${answer.compactRevision}`;
}

/**
 * Returns the time of a revision as `--at` takes it, and the revision that the cluster finds for
 * that time.
 */
async function momentOf(revision: number, live: Client): Promise<[string, number]> {
  const { timesMs } = await live.call(History.method.times, { revisions: [BigInt(revision)] });
  const found = await live.call(History.method.revisionAt, { timeMs: timesMs[0]! });
  return [new Date(Number(timesMs[0])).toISOString(), Number(found.revision)];
}

async function check(wanted: number, { isByTime }: { isByTime: boolean }): Promise<void> {
  const live = cluster.nodes[0]!.client;
  const [at, revision] = isByTime ? await momentOf(wanted, live) : [String(wanted), wanted];
  const window = load.windows.find(({ first, last }) => first <= revision && revision <= last);
  // The last revision of that millisecond is outside the recorded windows.
  if (window === undefined) return check(wanted, { isByTime: false });
  const restored = await restore([`--at=${at}`]);
  assert.equal(restored.revision, revision, `the revision at ${at}`);
  const flags = ["--heartbeat-interval=10", "--election-timeout=100"];
  const etcd = await startMember("etcd", { dir: restored.dir, flags });
  const client = new Client(etcd.endpoint);
  const found = [await eventually(() => listsOf(client)), await hashOf(client, revision)];
  assert.deepEqual(found, [window.lists, await hashOf(live, revision)], `the state at ${at}`);
  checked[isByTime ? "times" : "revisions"]++;
  client.close();
  await etcd.kill();
  dropDir(join(restored.dir, ".."));
}

const cluster = await Cluster.start({
  programs: ["quord", "quord", "quord"],
  // A member that has restarted has the entries before its last snapshot record only in its files.
  flags: ["--snapshot-count=2000", "--bcrypt-cost=4"],
});
pointLinkAt(folder);
let backup = startBackup();
const load = new Load(cluster, random);
await caughtUp();
// HashKV depends on the last compaction, so only the moments after it can be compared.
const compaction = { revision: BigInt(newest()), physical: true };
await (await cluster.leader()).client.call(KV.method.compact, compaction);
load.windows.length = 0;
await until(() => load.windows.length > 1);
load.windows.shift();

await killEach(values.quick ? 1 : 4);
pointLinkAt(obstacle);
for (const end = Date.now() + awayMs; Date.now() < end; await sleep(1_000)) {
  if (!values.quick) await kill(random.oneIn(2) ? "leader" : "member");
}
pointLinkAt(folder);
await caughtUp();
await killEach(values.quick ? 0 : 4);
const lostMs = await loseAll();

for (const node of cluster.nodes) node.start("quord");
await cluster.serving();
const all = await timelines();
const spans = all.flatMap((timeline) => timeline.spans);
const isStored = ({ first, last }: { first: number; last: number }): boolean =>
  spans.some((span) => span.first.revision < first && last < span.lastRevision);
const windows = load.windows.filter(isStored);
const checked = { times: 0, revisions: 0 };
for (let count = 0; count < restores; count++) {
  const { first, last } = windows[random.below(windows.length)]!;
  await check(first + random.below(last + 1 - first), { isByTime: count % 2 === 0 });
}
await cluster.stop();

console.log(
  `backup: ${newest()} revisions; killed ${kills.leader} leaders, ${kills.member} members and ` +
    `${kills.backup} backups; ${all.length} timelines; restores to ${checked.times} times and ` +
    `${checked.revisions} revisions were right; the last ${lostMs} ms were lost with all members`,
);
// With `--quick` other checks share the machine, so the lost time cannot fail the run.
process.exit(values.quick || values["any-speed"] || lostMs <= LOST_MS_MAX ? 0 : 1);
