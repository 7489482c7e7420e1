// Flags that change the data directory while a member starts.
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { freshDir } from "../../../test/lib/processes.ts";
import { textToBytes } from "../../common/base/index.ts";
import { Logger } from "../../common/observe/index.ts";
import { api } from "../../wire/proto/index.ts";
import { commitTo, PageFile, prepareDataDir, runSlices } from "../../storage/disk/index.ts";
import { makeConfig } from "../config/config.ts";
import { parseFlags } from "../config/flags.ts";
import { bootIn } from "../data-dir/boot.ts";
import { HOST, TestServer } from "./testkit.ts";

const MIB = 1024 * 1024;
const DB = "member/snap/db";

function directory(t: TestContext) {
  // A member's own timers do not keep the process alive.
  const hold = setInterval(() => {}, 1000);
  t.after(() => clearInterval(hold));
  const dir = freshDir();
  /** Starts a member in the directory, and stops it after `use`. */
  async function serve<T>(flags: string[], use: (server: TestServer) => Promise<T>): Promise<T> {
    const server = await TestServer.start(dir, flags);
    return use(server).finally(() => server.stop());
  }
  return { dir, db: join(dir, DB), serve };
}

function answered<T>(reply: T | string): T {
  if (typeof reply === "string") assert.fail(reply);
  return reply;
}

async function pairsOf(server: TestServer): Promise<api.KeyValue[]> {
  const all = { key: textToBytes("a"), rangeEnd: textToBytes("z") };
  return answered(await server.call("KV/Range", [api.RangeRequest, all], api.RangeResponse)).kvs;
}

/** Frees 3 MiB in the middle of the page file of a stopped member. */
async function fragment(path: string): Promise<void> {
  const file = await PageFile.open(path);
  const db = await file.openDb();
  await runSlices(file, db.recoverFreePages());
  const key = Uint8Array.of(1);
  db.bucket("test").put(key, new Uint8Array(3 * MIB));
  await commitTo(file, db);
  db.bucket("meta").put(key, new Uint8Array(MIB / 4));
  await commitTo(file, db);
  db.bucket("test").delete(key);
  await commitTo(file, db);
  await file.close();
}

/** The size of the database before the member runs; a running member shrinks it in any case. */
async function sizeAtStart(dataDir: string, thresholdMb: number): Promise<number> {
  const flags = [`--data-dir=${dataDir}`, `--bootstrap-defrag-threshold-megabytes=${thresholdMb}`];
  const dir = await prepareDataDir({ dataDir, walDir: "", warn: () => {} });
  const options = {
    config: makeConfig(parseFlags(flags, {})),
    logger: new Logger({ level: "fatal" }),
    onRevision: () => {},
    flush: () => {},
    onFatal: (error: unknown) => assert.fail(error as Error),
  };
  const { member } = await bootIn(dir, options, HOST);
  const file = await PageFile.open(join(dataDir, DB));
  const { sizeInPages, pageSize } = await file.openDb();
  await file.close();
  await member.stop();
  return sizeInPages * pageSize;
}

test("a start defragments only if the threshold is free, and keeps all keys", async (t) => {
  const { dir, db, serve } = directory(t);
  const pairs = await serve([], (server) => server.put("k", 20_000).then(() => pairsOf(server)));
  assert.equal(pairs.length, 1);
  await fragment(db);
  assert.ok((await sizeAtStart(dir, 4)) > 3 * MIB);
  assert.ok((await sizeAtStart(dir, 2)) < MIB);
  assert.deepEqual(await serve([], pairsOf), pairs);
});

test("--force-new-cluster also removes members that only the log knows", async (t) => {
  const { db, serve } = directory(t);
  await serve([], (server) => server.put("before"));
  const beforeChanges = readFileSync(db);
  const added = await serve(["--strict-reconfig-check=false"], async (server) => {
    const add = async (port: number, isLearner: boolean): Promise<bigint> => {
      const request = { peerURLs: [`http://127.0.0.1:${port}`], isLearner };
      const { MemberAddRequest: Request, MemberAddResponse: Response } = api;
      return answered(await server.call("Cluster/MemberAdd", [Request, request], Response)).member!
        .ID;
    };
    const ID = await add(1, true);
    const { MemberRemoveRequest: Request, MemberRemoveResponse: Response } = api;
    answered(await server.call("Cluster/MemberRemove", [Request, { ID }], Response));
    await server.put("between");
    return [ID, await add(2, false)];
  });
  // A crash leaves the page file at an earlier commit than the log.
  writeFileSync(db, beforeChanges);
  await serve(["--force-new-cluster"], async (server) => {
    assert.equal(await server.put("later"), "done");
    assert.equal((await pairsOf(server)).length, 3);
    const { members } = server.member.state;
    assert.equal(members.list().length, 1);
    assert.deepEqual(new Set(members.removedIds()), new Set(added));
  });
});
