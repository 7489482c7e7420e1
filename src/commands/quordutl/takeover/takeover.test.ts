import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import fs from "node:fs";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { api, EMPTY_CONF_STATE, REQUEST } from "../../../wire/proto/index.ts";
import { createWal, nodeFileIo, prepareDataDir, readWalIds } from "../../../storage/disk/index.ts";
import { Original, START_MS } from "../../../server/replay/testkit.ts";
import { ctlProgram } from "../../../../test/lib/binaries.ts";
import { dropDir, freshDir, run, startMember } from "../../../../test/lib/processes.ts";
import { databasePath } from "../database.ts";
import { type Run, runUtl } from "../testkit.ts";
import type { Outcome } from "./takeover.ts";

const INSIDE = "data/member/wal";
const LAST_WRITE = new Date(START_MS + 5000).toISOString();

/**
 * Returns a folder with the directory `data` of a crashed learner. A lease, a user and the last of
 * its two keys are only in its log, and are not marked as committed. Its peers have invented URLs,
 * so these tests use `--force`.
 */
async function crashed({
  wal = INSIDE,
  nodeId = 3n,
  isReceiving = false,
  version = "3.7.0",
} = {}): Promise<string> {
  const root = freshDir();
  const dir = await prepare(root, wal);
  const original = await Original.open(join(freshDir(), "db"));
  const save = async (name: string) => {
    const bytes = Buffer.concat(await Array.fromAsync(await original.snapshot()));
    fs.writeFileSync(join(dir.snap, name), bytes.subarray(0, -32));
  };
  await save("db");
  original.addMember(3n, { isLearner: true });
  original.put("first", "stored value");
  original.state.members.setVersion(version, { store: true });
  await save(isReceiving ? "0000000000000004.snap.db" : "db");
  original.request(REQUEST.leaseGrant, api.LeaseGrantRequest, { ID: 0x77n, TTL: 600 });
  const user = { name: "ann", hashedPassword: "aGFzaA==" };
  original.request(REQUEST.authUserAdd, api.AuthUserAddRequest, user);
  original.nowMs = Date.parse(LAST_WRITE);
  original.put("last", "logged value", 0x77n);
  const log = await createWal(
    { directory: dir.wal, segmentBytes: 65_536 },
    { nodeId, clusterId: 1n },
  );
  const hardState = { term: 1, vote: 0n, commit: 4 };
  await log.append({ hardState, entries: original.takeLog(), mustSync: true });
  await log.saveSnapshot({ index: 4, term: 1, confState: { ...EMPTY_CONF_STATE, voters: [2n] } });
  await Promise.all([log.close(), original.close()]);
  return root;
}

const prepare = (root: string, wal: string) =>
  prepareDataDir({ dataDir: join(root, "data"), walDir: join(root, wal), warn: () => {} });

const takeover = (root: string, wal = INSIDE, ...flags: string[]): Promise<Run> =>
  runUtl(["takeover", join(root, "data"), `--wal-dir=${join(root, wal)}`, "--force", ...flags]);

/** Takes over, and checks that the new cluster has all that `crashed` has written. */
async function succeeds(root: string, wal = INSIDE): Promise<Outcome> {
  const { status, out, err } = await takeover(root, wal, "-w=json");
  assert.equal(status, 0, err);
  const outcome: Outcome = JSON.parse(out);
  assert.partialDeepStrictEqual(outcome, { keys: 2, leases: 1, users: 1, time: LAST_WRITE });
  const dir = await prepare(root, wal);
  assert.equal((await readWalIds(nodeFileIo, dir.wal))?.clusterId.toString(16), outcome.clusterId);
  const verified = await runUtl(["verify", dir.path, `--wal-dir=${dir.wal}`]);
  assert.match(
    verified.out,
    new RegExp(`revision ${outcome.newRevision}.*entry 1\n`, "s"),
    verified.err,
  );
  return outcome;
}

const pathsIn = (root: string): string[] =>
  fs.readdirSync(root, { recursive: true, encoding: "utf8" }).toSorted();

function contentOf(root: string): unknown[] {
  const read = (path: string) => fs.statSync(path).isFile() && fs.readFileSync(path);
  return pathsIn(root).map((name) => [name, read(join(root, name))]);
}

function copyOf(root: string): string {
  const copy = freshDir();
  fs.cpSync(root, copy, { recursive: true });
  return copy;
}

/** Calls `hook` before each of these calls, until the mocks are restored. */
function intercept(
  t: TestContext,
  names: readonly ("mkdir" | "rename" | "sync" | "unlink" | "write")[],
  hook: () => void,
): void {
  for (const name of names) {
    const real = nodeFileIo[name];
    t.mock.method(nodeFileIo, name, async (...args: unknown[]) => {
      hook();
      return Reflect.apply(real, nodeFileIo, args);
    });
  }
}

test("the new cluster serves the whole log, far above the old revisions", async (t) => {
  const root = await crashed();
  const dir = join(root, "data");
  const before = contentOf(join(dir, "member"));
  const missedMs = Date.now() - Date.parse(LAST_WRITE);
  const { revision, newRevision } = await succeeds(root);
  assert.ok(revision === 3 && newRevision! > 1e9 + 200 * missedMs);
  assert.deepEqual(contentOf(join(dir, "member.before-takeover")), before);
  const member = await startMember("quord", { dir });
  t.after(() => member.kill());
  const flags = [`--endpoints=${member.endpoint}`, "--dial-timeout=1m", "--command-timeout=1m"];
  const ctl = (...args: string[]) => run(ctlProgram("quord"), [...flags, ...args]);
  assert.match((await ctl("lease", "timetolive", "77", "--keys")).stdout, /TTL\(600s\).*\[last\]/);
  assert.match((await ctl("watch", "last", "--rev=4")).stderr, /compacted/);
  assert.match((await takeover(root)).err, /another process is using it/);
  const { header } = JSON.parse((await ctl("put", "a", "b", "-w=json")).stdout);
  assert.equal(header.revision, newRevision! + 1);
});

test("a leader's snapshot counts that a crash has left beside the database", async () => {
  await succeeds(await crashed({ isReceiving: true }));
});

test("the new files belong to the owner of the old ones", async () => {
  const root = await crashed({ wal: "log" });
  const uid = process.geteuid!() || 65_534;
  execFileSync("chown", ["-R", String(uid), root]);
  await succeeds(root, "log");
  const foreign = pathsIn(root).filter((name) => fs.statSync(join(root, name)).uid !== uid);
  assert.deepEqual(
    foreign.filter((name) => !name.includes("before-takeover")),
    [],
  );
});

test("a dry run and a refusal change nothing", async () => {
  const damaged = await crashed();
  const path = databasePath(join(damaged, "data"));
  fs.writeFileSync(path, fs.readFileSync(path, "latin1").replace("stored v", "stored w"), "latin1");
  for (const [root, flags, status, says] of [
    [await crashed(), ["--dry-run"], 0, /writes up to 2026-03-0.*:05.*, revision 3\n.*\n.*dry run/],
    [await crashed({ wal: "log" }), [], 1, /has no log; .* --wal-dir/],
    [await crashed({ nodeId: 9n }), [], 1, /never caught up/],
    [await crashed({ version: "3.8.0" }), [], 1, /cannot use the data .*version/],
    [damaged, [], 1, /member\/snap\/db is damaged/],
    [freshDir(), [], 1, /no such file/],
  ] as const) {
    const before = contentOf(root);
    const ran = await takeover(root, INSIDE, ...flags);
    assert.match(ran.out + ran.err, says);
    assert.deepEqual([ran.status, contentOf(root)], [status, before]);
  }
});

for (const wal of [INSIDE, "log"]) {
  test(`after a kill at any step, no member starts on mixed files, and a second run finishes (${wal})`, async (t) => {
    const root = await crashed({ wal });
    // A kill leaves the files as they are between two calls.
    const images = new Map<string, string>();
    intercept(t, ["mkdir", "rename", "sync", "unlink"], () => {
      const paths = pathsIn(root).join();
      if (!images.has(paths)) images.set(paths, copyOf(root));
    });
    const { newRevision } = await succeeds(root, wal);
    t.mock.restoreAll();
    const states = new Set<string>();
    for (const image of images.values()) {
      const dir = await prepare(image, wal).catch((error: Error) => error);
      if (dir instanceof Error) {
        assert.match(dir.message, /run "quordutl takeover" again/);
        assert.match((await takeover(image, "other")).err, /finish it with --wal-dir/);
        states.add("refused");
      } else {
        const { out } = await runUtl(["verify", dir.path, `--wal-dir=${dir.wal}`, "-w=json"]);
        const { database, log } = JSON.parse(out);
        states.add(`revision ${database.revision}, entry ${log.lastIndex}`);
      }
      await succeeds(image, wal);
      dropDir(image);
    }
    assert.deepEqual(
      [...states],
      ["revision 2, entry 7", "refused", `revision ${newRevision}, entry 1`],
    );
  });
}

test("a disk that fills at any step is named, and a second run finishes", async (t) => {
  const original = await crashed({ wal: "log" });
  const full = Object.assign(new Error("ENOSPC"), { code: "ENOSPC", errno: -28, syscall: "write" });
  for (let allowed = 0; ; allowed++) {
    const root = copyOf(original);
    let calls = 0;
    intercept(t, ["mkdir", "rename", "write"], () => {
      if (calls++ >= allowed) throw full;
    });
    const { status, err } = await takeover(root, "log");
    t.mock.restoreAll();
    if (status === 0) return assert.ok(allowed > 10);
    assert.match(err, /no space left on device/);
    if (fs.existsSync(join(root, "data/takeover.json"))) await succeeds(root, "log");
    else assert.deepEqual(contentOf(root), contentOf(original));
    dropDir(root);
  }
});
