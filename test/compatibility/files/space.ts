/**
 * quord and etcd get the same random puts, updates, deletes and compactions, and then defragment.
 * quord's file may be at most 1.1 times etcd's, must be about as large as its status has promised,
 * and must give the same hash in both programs. The same holds when quord defragments etcd's file.
 *
 *   npm run suite -- space [--seed N] [--only REGEXP] [--mb 24]
 */
import assert from "node:assert/strict";
import { cpSync, statSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { Prng } from "../../../src/common/base/index.ts";
import { KV, Maintenance } from "../../lib/api.ts";
import { type Kind, needPeer } from "../../lib/binaries.ts";
import { Client } from "../../lib/grpc.ts";
import { dropDir, freshDir, startMember } from "../../lib/processes.ts";
import { checkWithBbolt, databaseOf } from "./database.ts";
import { drawHistory, type Profile, PROFILES, type Step } from "./space-histories.ts";

const RATIO_MAX = 1.1;
/** How far the size after a defragmentation may be from the size in use before it. */
const PROMISE_ERROR_MAX = 0.08;
const FLAGS = ["--unsafe-no-fsync"];

interface Defragmented {
  /** `dbSize` and `dbSizeInUse` before the defragmentation, and `dbSize` after it. */
  readonly before: number;
  readonly promised: number;
  readonly after: number;
  /** The length of the file, which both programs make longer than the database. */
  readonly length: number;
  readonly hash: number;
}

async function serving<T>(
  kind: Kind,
  dir: string,
  work: (client: Client) => Promise<T>,
): Promise<T> {
  const member = await startMember(kind, { dir, flags: FLAGS });
  const client = new Client(member.endpoint);
  try {
    return await work(client);
  } finally {
    client.close();
    await member.stop();
  }
}

async function play(client: Client, history: readonly Step[]): Promise<void> {
  let revision = 1n;
  for (const step of history) {
    if (step === "compact") {
      await client.call(KV.method.compact, { revision, physical: true });
      continue;
    }
    const success = step.map(({ key, bytes }) => ({
      request:
        bytes === undefined
          ? { case: "requestDeleteRange" as const, value: { key } }
          : { case: "requestPut" as const, value: { key, value: Buffer.alloc(bytes, key) } },
    }));
    revision = (await client.call(KV.method.txn, { success })).header!.revision;
  }
}

async function hashOf(client: Client): Promise<number> {
  return (await client.call(Maintenance.method.hashKV, {})).hash;
}

async function defragment(client: Client, dir: string): Promise<Defragmented> {
  const before = await client.call(Maintenance.method.status, {});
  await client.call(Maintenance.method.defragment, {});
  const after = await client.call(Maintenance.method.status, {});
  return {
    before: Number(before.dbSize),
    promised: Number(before.dbSizeInUse),
    after: Number(after.dbSize),
    length: statSync(databaseOf(dir)).size,
    hash: await hashOf(client),
  };
}

/** Throws unless what quord has left in `dir` is as good as what etcd has made. */
async function judge(dir: string, ours: Defragmented, theirs: Defragmented): Promise<void> {
  const sizes = JSON.stringify({ ours, theirs });
  assert.ok(ours.after <= RATIO_MAX * theirs.after, `the database is too large: ${sizes}`);
  assert.ok(ours.length <= RATIO_MAX * theirs.length, `the file is too long: ${sizes}`);
  const error = Math.abs(ours.after / ours.promised - 1);
  assert.ok(error <= PROMISE_ERROR_MAX, `the size in use was wrong: ${sizes}`);
  await checkWithBbolt(dir);
  const hashes = [
    ours.hash,
    await serving("quord", dir, hashOf),
    await serving("etcd", dir, hashOf),
  ];
  assert.deepEqual(hashes, [theirs.hash, theirs.hash, theirs.hash]);
}

async function compare(history: readonly Step[]): Promise<string> {
  const parent = freshDir();
  const dirs = { quord: join(parent, "q"), etcd: join(parent, "e"), moved: join(parent, "m") };
  const [ours] = await Promise.all([
    serving("quord", dirs.quord, async (client) => {
      await play(client, history);
      return defragment(client, dirs.quord);
    }),
    serving("etcd", dirs.etcd, (client) => play(client, history)),
  ]);
  cpSync(dirs.etcd, dirs.moved, { recursive: true });
  const theirs = await serving("etcd", dirs.etcd, (client) => defragment(client, dirs.etcd));
  const moved = await serving("quord", dirs.moved, (client) => defragment(client, dirs.moved));
  await judge(dirs.quord, ours, theirs);
  await judge(dirs.moved, moved, theirs);
  dropDir(parent);
  const mb = (bytes: number): string => (bytes / 1e6).toFixed(2);
  const ratio = ({ after }: Defragmented): string => (after / theirs.after).toFixed(3);
  return (
    `quord ${mb(ours.before)} to ${mb(ours.after)} MB, etcd ${mb(theirs.before)} to ` +
    `${mb(theirs.after)} MB: ${ratio(ours)} times etcd's, and ${ratio(moved)} from etcd's file`
  );
}

async function main(): Promise<number> {
  const { values } = parseArgs({
    options: {
      seed: { type: "string", default: `${Date.now() % 1_000_000}` },
      only: { type: "string", default: "" },
      mb: { type: "string", default: "24" },
    },
  });
  needPeer("etcd");
  const isChosen = ({ name }: Profile): boolean => new RegExp(values.only).test(name);
  const profiles = PROFILES.filter(isChosen);
  let failed = 0;
  for (const profile of profiles) {
    const history = drawHistory(new Prng(Number(values.seed)), profile, Number(values.mb) * 1e6);
    try {
      console.log(`ok       ${profile.name}: ${await compare(history)}`);
    } catch (error) {
      failed++;
      console.log(`FAILED   ${profile.name}: ${error instanceof Error ? error.message : error}`);
    }
  }
  console.log(`space: ${profiles.length} histories, ${failed} failed (seed ${values.seed})`);
  return failed === 0 && profiles.length > 0 ? 0 : 1;
}

process.exit(await main());
