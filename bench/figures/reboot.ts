/** The start of a used store after a reboot, when its files are not in the system's cache. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { randomBytes } from "node:crypto";
import { readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { Prng } from "../../src/common/base/index.ts";
import { api, encodeMessage } from "../../src/wire/proto/index.ts";
import type { Kind } from "../../test/lib/binaries.ts";
import { say } from "../../test/lib/cluster/command.ts";
import { must } from "../../test/lib/machine.ts";
import { memoryMib } from "../../test/lib/memory.ts";
import { spawnInMemoryGroup } from "../../test/lib/memory-group.ts";
import { answers } from "../../test/lib/probe.ts";
import { ADVERTISED, freshDir, spawnMember, startMember } from "../../test/lib/processes.ts";
import { inWaves } from "../../test/lib/waves.ts";
import { SlowDisks } from "../everyday/slow-disks.ts";
import { Volume } from "../everyday/volume.ts";
import { COMPACT, keyOf, PUT, putRequest, TXN } from "../lib/data.ts";
import { Wire } from "../lib/wire.ts";
import type { Measure } from "./compare.ts";
import type { Round, Values } from "./results.ts";

const MIB = 1024 * 1024;
const IOPS = 300;
/** The share of the objects that is updated before each compaction. */
const UPDATED_SHARE = 1 / 5;
/** A used file has about this many bytes for each byte of its objects. */
const FILE_FACTOR = 2;
/** What a record takes beside its value. */
const RECORD_BYTES = 70;
const TXN_MAX = { puts: 100, bytes: 500_000 };
const SNAPSHOT_ENTRIES = 10;
const START_MS_MAX = 600_000;
/** etcd would need minutes, so it is stopped. The label of the load has both durations. */
const EVICTION = { everyMs: 5000, etcdMsMax: 60_000 };
/** A start replays few entries, and hardly waits for its election. */
const FLAGS = [
  `--snapshot-count=${SNAPSHOT_ENTRIES}`,
  "--snapshot-catchup-entries=10",
  "--max-wals=1",
  "--heartbeat-interval=10",
  "--election-timeout=100",
  `--quota-backend-bytes=${2 ** 40}`,
];

/**
 * What is not in the system's cache: the database file alone, or the WAL too. With "evicted", the
 * database file is also dropped from that cache again and again, as some virtual machines do.
 */
type Load = "cold-database" | "cold-directory" | "evicted";

export interface Plan {
  readonly loads: readonly Load[];
  /** About how large the database file becomes. */
  readonly fileMib: number;
  /** Values have from half of this length to one and a half times as much. */
  readonly valueBytes: number;
  readonly compactions: number;
  /** Both programs start on copies of this one's directory. By default, each ages its own. */
  readonly agedBy?: Kind | undefined;
  /** The limit of the starting member's cgroup, to which the system's cache counts. */
  readonly memoryMib?: number | undefined;
  /** The disk has this latency for each read, in place of its limit of IOPS. */
  readonly readMs?: number | undefined;
}

export const USED_STORE: Plan = {
  loads: ["cold-database", "cold-directory"],
  fileMib: 160,
  compactions: 12,
  valueBytes: 4000,
};

/**
 * Ageing takes most of the time, and a few compactions already scatter the leaves. After these, the
 * file has 2 GiB, or four fifths of its final size.
 */
export const LARGE_USED_STORE: Plan = {
  ...USED_STORE,
  loads: ["cold-directory", "evicted"],
  fileMib: 2520,
  compactions: 4,
  agedBy: "quord",
};

/** Needs a mount namespace. The stores are aged in the first round, and used again in later ones. */
export function reboot(plan: Plan): Measure {
  const aged: Partial<Record<Kind, string>> = {};
  const disks: Partial<Record<Kind, Volume>> = {};
  return async (kind, scale) => {
    const author = plan.agedBy ?? kind;
    aged[author] ??= await age(author, { ...plan, fileMib: plan.fileMib * scale });
    disks[kind] ??= await copyToSlowDisk(aged[author], plan);
    const round: Round = {};
    for (const load of plan.loads) {
      disks[kind].remount();
      if (plan.readMs !== undefined) disks[kind].overlapRequests();
      if (load === "cold-database") readAllIn(join(disks[kind].path, "data/member/wal"));
      round[load] = await start(kind, disks[kind], plan, load);
    }
    return round;
  };
}

/** Resolves to the data directory. */
async function age(kind: Kind, { fileMib, valueBytes, compactions }: Plan): Promise<string> {
  const dir = join(freshDir(), "data");
  const flags = [...FLAGS, "--unsafe-no-fsync"];
  const member = await startMember(kind, { dir, flags, advertised: ADVERTISED });
  const wire = await Wire.connect(member.endpoint);
  const puts = Math.min(TXN_MAX.puts, Math.ceil(TXN_MAX.bytes / valueBytes));
  const txns = Math.ceil((fileMib * MIB) / FILE_FACTOR / (valueBytes + RECORD_BYTES) / puts);
  const noise = randomBytes(2 * valueBytes);
  const prng = new Prng(1);
  let revision = 1;
  const write = (count: number, groupOf: (txn: number) => number): Promise<void> =>
    inWaves(count, 4, (txn) => {
      const success = Array.from({ length: puts }, (_, at) => {
        const value = noise.subarray(0, valueBytes / 2 + prng.below(valueBytes));
        return { requestPut: { key: keyOf(groupOf(txn) * puts + at), value } };
      });
      revision++;
      return wire.unary(TXN, encodeMessage(api.TxnRequest, { success }));
    });
  await write(txns, (txn) => txn);
  for (let round = 0; round < compactions; round++) {
    const compaction = encodeMessage(api.CompactionRequest, { revision, physical: true });
    await write(Math.ceil(txns * UPDATED_SHARE), () => prng.below(txns));
    await wire.unary(COMPACT, compaction);
  }
  await inWaves(3 * SNAPSHOT_ENTRIES, 1, () => wire.unary(PUT, putRequest(keyOf(0))));
  wire.close();
  await member.stop();
  say(`${kind} has aged ${txns * puts} objects in ${Math.round(fileBytesIn(dir) / MIB)} MiB`);
  return dir;
}

async function copyToSlowDisk(dir: string, { readMs }: Plan): Promise<Volume> {
  const volume = new Volume(2 * Number.parseInt(must(`du -sb ${dir}`), 10) + 1024 * MIB);
  const slow = new SlowDisks();
  await slow.add(volume);
  volume.mount();
  must(`cp -a ${dir} ${volume.path}/data`);
  volume.sync();
  slow.limit(readMs === undefined ? { iops: IOPS } : { readMs });
  return volume;
}

async function start(kind: Kind, volume: Volume, plan: Plan, load: Load): Promise<Values> {
  const dir = join(volume.path, "data");
  const fileGb = fileBytesIn(dir) / 1e9;
  const before = volume.reads();
  const spawn = () => spawnMember(kind, { dir, flags: FLAGS, advertised: ADVERTISED });
  const member = await (plan.memoryMib ? spawnInMemoryGroup(plan.memoryMib * MIB, spawn) : spawn());
  const tookMs = (): number => performance.now() - member.startedAt;
  const isEvicted = load === "evicted";
  const isCutOff = (): boolean => isEvicted && kind === "etcd" && tookMs() >= EVICTION.etcdMsMax;
  const evictions: Promise<unknown>[] = [];
  const timer = setInterval(() => isEvicted && evictions.push(evict(dir)), EVICTION.everyMs);
  // A start on this disk can take longer than `serving` waits.
  while (!isCutOff() && !(await answers(member.ports.client))) {
    assert.ok(member.alive() && tookMs() < START_MS_MAX, `${kind} is not up\n${member.log()}`);
    await sleep(20);
  }
  clearInterval(timer);
  const [seconds, diskReads] = [tookMs() / 1000, volume.reads() - before];
  const heldMib = memoryMib(member.pid).anonymous;
  await member.kill();
  await Promise.all(evictions);
  return isEvicted ? { seconds } : { seconds, diskReads, heldMib, fileGb };
}

/** Drops the database file from the system's cache, except for the pages that a process has mapped. */
function evict(dir: string): Promise<unknown> {
  return promisify(execFile)("dd", [`if=${databaseIn(dir)}`, "iflag=nocache", "count=0"]);
}

function readAllIn(dir: string): void {
  for (const name of readdirSync(dir)) readFileSync(join(dir, name));
}

function fileBytesIn(dir: string): number {
  return statSync(databaseIn(dir)).size;
}

function databaseIn(dir: string): string {
  return join(dir, "member/snap/db");
}
