import assert from "node:assert/strict";
import { cpSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { Arena } from "../../common/base/index.ts";
import { Logger } from "../../common/observe/index.ts";
import {
  createWal,
  type FileIo,
  MemoryFiles,
  openWal,
  prepareDataDir,
} from "../../storage/disk/index.ts";
import { systemError } from "../../storage/disk/memory-files.ts";
import {
  api,
  CONF_CHANGE_TYPE,
  decodeConfChange,
  encodeConfChange,
  encodeInternalRequest,
  encodeMessage,
  ENTRY_TYPE,
  type Entry,
  REQUEST,
} from "../../wire/proto/index.ts";
import { MemoryStorage } from "../../consensus/raft/index.ts";
import { makeConfig } from "../config/config.ts";
import { parseFlags } from "../config/flags.ts";
import { machine } from "../process/host.ts";
import { revisionByClock } from "../restore/index.ts";
import { bootIn } from "./boot.ts";
import { forceNewCluster } from "./force-new-cluster.ts";

const NAMES = ["a", "b", "c"].map((name, i) => `${name}=http://127.0.0.1:${i + 1}`).join(",");
const FLAGS = ["--name=a", `--initial-cluster=${NAMES}`];
FLAGS.push("--initial-advertise-peer-urls=http://127.0.0.1:1");

const NOW_MS = Date.UTC(2027, 0);
const BUMPED = revisionByClock(1, NOW_MS);

const start = (dataDir: string, ...flags: string[]) => startOn(machine().io, dataDir, flags);

async function startOn(io: FileIo, dataDir: string, flags: string[]) {
  const dir = await prepareDataDir({ dataDir, walDir: "", warn: () => {} });
  const options = {
    config: makeConfig(parseFlags([...FLAGS, `--data-dir=${dataDir}`, ...flags], {})),
    logger: new Logger({ level: "fatal" }),
    onRevision: () => {},
    flush: () => {},
    onFatal: (error: unknown) => assert.fail(error as Error),
  };
  const host = { ...machine(), io, lock: async () => {}, wallMs: () => NOW_MS };
  const { member } = await bootIn(dir, options, host);
  member.start();
  return member;
}

test("--force-new-cluster makes a member that lost the others a cluster of one, also after restarts", async () => {
  const parent = mkdtempSync(join(tmpdir(), "force-"));
  // A member's own timers do not keep the process alive.
  const hold = setInterval(() => {}, 1000);
  try {
    const lonely = await start(parent);
    const { memberId } = lonely.ids;
    while (lonely.state.members.allKnown().length < 3) await new Promise(setImmediate);
    assert.equal(lonely.hasLeader, false);
    await lonely.stop();
    const forced = await start(parent, "--force-new-cluster");
    await forced.publish({ name: "a", clientUrls: [] });
    await forced.versionKnown();
    assert.deepEqual(forced.ids, lonely.ids);
    assert.deepEqual(
      forced.state.members.list().map(({ id }) => id),
      [memberId],
    );
    assert.equal(forced.state.members.removedIds().length, 2);
    const { currentRevision, compactedRevision } = forced.state.store;
    assert.deepEqual([currentRevision, compactedRevision], [BUMPED, BUMPED]);
    await forced.stop();
    const stillForced = await start(parent, "--force-new-cluster");
    assert.equal(stillForced.state.store.currentRevision, BUMPED, "no voter is dropped");
    await stillForced.stop();
    const again = await start(parent);
    await again.publish({ name: "again", clientUrls: [] });
    assert.equal(again.state.members.get(memberId)?.name, "again");
    await again.stop();
  } finally {
    clearInterval(hold);
    rmSync(parent, { recursive: true });
  }
});

/** The stopped first member of three, in the folder `old` of `parent`. */
async function lonelyMember(t: TestContext) {
  const parent = mkdtempSync(join(tmpdir(), "force-"));
  const hold = setInterval(() => {}, 1000);
  t.after(() => {
    clearInterval(hold);
    rmSync(parent, { recursive: true });
  });
  const lonely = await start(join(parent, "old"));
  while (lonely.state.members.allKnown().length < 3) await new Promise(setImmediate);
  await lonely.stop();
  return { parent, dir: join(parent, "old"), lonely };
}

test("a forced start on a full disk says what it needs, and leaves no copy", async (t) => {
  const { dir } = await lonelyMember(t);
  writeFileSync(join(dir, "member/snap/0000000000000004.snap.db"), "left by a crash");
  const { io } = machine();
  const open: FileIo["open"] = (path, ...rest) =>
    /snap.tmp-/.test(path)
      ? Promise.reject(systemError("ENOSPC", "open", path))
      : io.open(path, ...rest);
  await assert.rejects(
    startOn({ ...io, open }, dir, ["--force-new-cluster"]),
    /has changed nothing: .*no space left.*second copy of the database/,
  );
  assert.deepEqual(readdirSync(join(dir, "member/snap")), ["db"]);
});

test("a forced member keeps its own alarms, and clears those of the dropped members", async (t) => {
  const { dir, lonely } = await lonelyMember(t);
  const { wal, lastIndex } = await openWal({ directory: join(dir, "member/wal") });
  const entries = lonely.state.members.allKnown().map(({ id: memberID }, at) => {
    const raise = { action: api.ALARM_ACTION.ACTIVATE, alarm: api.ALARM_TYPE.CORRUPT };
    const request = encodeMessage(api.AlarmRequest, { ...raise, memberID });
    const id = { member: 2, sequence: at + 1 };
    const data = encodeInternalRequest(new Arena(), REQUEST.alarm, request, id);
    return { term: 1, index: lastIndex + 1 + at, type: ENTRY_TYPE.normal, data };
  });
  await wal.append({ entries, hardState: undefined, mustSync: true });
  await wal.close();
  const forced = await start(dir, "--force-new-cluster");
  const alarmed = [...forced.state.alarms.list()].map(({ memberID }) => memberID);
  await forced.stop();
  assert.deepEqual(alarmed, [lonely.ids.memberId]);
});

test("a forced start that fails at any sync has dropped the voters and bumped, or neither", async (t) => {
  const { parent } = await lonelyMember(t);
  const outcomes = new Set<string>();
  for (let failing = 1, hasFailed = true; hasFailed; failing++) {
    const dir = join(parent, `${failing}`);
    cpSync(join(parent, "old"), dir, { recursive: true, filter: (path) => !path.endsWith(".tmp") });
    const { io } = machine();
    let syncs = 0;
    let isStarting = true;
    const sync: FileIo["sync"] = (fd) =>
      isStarting && ++syncs >= failing
        ? Promise.reject(systemError("EIO", "fsync", dir))
        : io.sync(fd);
    const forced = await startOn({ ...io, sync }, dir, ["--force-new-cluster"]).catch(() => {});
    isStarting = false;
    hasFailed = forced === undefined;
    await forced?.stop();
    const plain = await start(dir);
    outcomes.add(
      `${plain.state.members.allKnown().length} at ${plain.state.store.currentRevision}`,
    );
    await plain.stop();
  }
  assert.deepEqual([...outcomes], ["3 at 1", `1 at ${BUMPED}`]);
});

const PUT = { term: 2, type: ENTRY_TYPE.normal, data: Uint8Array.of(1) };
const OWN_REMOVAL = {
  term: 2,
  type: ENTRY_TYPE.confChange,
  data: encodeConfChange({
    id: 0n,
    type: CONF_CHANGE_TYPE.removeNode,
    nodeId: 1n,
    context: PUT.data,
  }),
};

/** Forces member 1 of two, with a hard state of term 2. Returns its log after a kill, as text. */
async function forcedLog(logged: readonly Omit<Entry, "index">[], commit: number): Promise<string> {
  const options = { io: new MemoryFiles(), directory: "/wal", segmentBytes: 4096 };
  const wal = await createWal(options, { nodeId: 1n, clusterId: 9n });
  const entries = logged.map((entry, at) => ({ ...entry, index: at + 1 }));
  await wal.append({ entries, hardState: { term: 2, vote: 0n, commit }, mustSync: true });
  const state = {
    storedIndex: 1,
    members: { allKnown: () => [1n, 2n].map((id) => ({ id, isLearner: false })) },
  };
  const logger = new Logger({ level: "fatal" });
  await forceNewCluster(await openWal(options), new MemoryStorage(), { state, logger });
  const texts: string[] = [];
  for await (const part of (await openWal(options)).entries()) {
    for (const { term, type, data } of part)
      texts.push(`${type === PUT.type ? "put" : `-${decodeConfChange(data).nodeId}`}@${term}`);
  }
  return texts.join(" ");
}

test("uncommitted entries are kept, and the terms of the log do not fall", async () => {
  assert.equal(await forcedLog([PUT, { ...PUT, term: 3 }], 1), "put@2 put@3 -2@3");
});

test("an uncommitted removal of the member itself is dropped", async () => {
  assert.equal(await forcedLog([PUT, PUT, OWN_REMOVAL, PUT], 1), "put@2 put@2 -2@2");
});

test("a member whose removal is committed is refused (etcd #13848)", async () => {
  await assert.rejects(forcedLog([PUT, OWN_REMOVAL], 2), /was removed.*takeover/);
});
