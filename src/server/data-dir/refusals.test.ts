import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import {
  closeSync,
  cpSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
  writeSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { Logger } from "../../common/observe/index.ts";
import type { Db } from "../../storage/bolt/index.ts";
import {
  commitTo,
  createWal,
  dataDirPaths,
  lockFile,
  nodeFileIo,
  PageFile,
  prepareDataDir,
  readWal,
  runSlices,
  withPages,
} from "../../storage/disk/index.ts";
import { makeConfig } from "../config/config.ts";
import { parseFlags } from "../config/flags.ts";
import { machine } from "../process/host.ts";
import { bootIn, type BootOptions } from "./boot.ts";
import { namingDamage } from "./damage.ts";

// A directory that etcd 3.7.3 wrote: the log's snapshot is at entry 153, its last entry is 160, and
// the page file holds all of them.
const ARCHIVE = join(import.meta.dirname, "../../../test/data/etcd-3.7.3/data-dir.tar.gz");
const MEMBER = "6183134728c20dcd";
const SEGMENT = "member/wal/0000000000000000-0000000000000000.wal";
const PAGES = "member/snap/db";
/** A page file that a leader sent with the snapshot at 153. */
const RECEIVED = "member/snap/0000000000000099.snap.db";

/** Files that a start removes: if one is missing, the start has changed the directory. */
const LEFT_BY_A_CRASH = [
  "member/snap/tmp-3",
  "member/snap/db.tmp.7",
  "member/snap/0000000000000005.snap.db",
];

let root: string;
before(async () => {
  root = mkdtempSync(join(tmpdir(), "refusals-"));
  execFileSync("tar", ["xzf", ARCHIVE, "-C", root]);
  for (const file of LEFT_BY_A_CRASH) writeFileSync(join(root, file), "unfinished");
  await tearLog(join(root, SEGMENT));
  await edit(join(root, PAGES), () => {});
});
after(() => rmSync(root, { recursive: true }));

/** Ends the log with the first bytes of a record, as a power failure does. */
async function tearLog(segment: string): Promise<void> {
  const { tail } = await readWal(nodeFileIo, join(root, "member/wal"));
  const file = openSync(segment, "r+");
  writeSync(file, Uint8Array.of(0, 2, 0, 0, 0, 0, 0, 0, 8, 2, 16, 1), 0, 12, tail.offset);
  closeSync(file);
  truncateSync(segment, tail.offset + 4096);
}

/** Runs a test on a copy of the directory. */
async function inCopy(run: (dataDir: string) => Promise<void>): Promise<void> {
  const dataDir = mkdtempSync(join(root, "copy-"));
  cpSync(join(root, "member"), join(dataDir, "member"), { recursive: true });
  try {
    await run(dataDir);
  } finally {
    rmSync(dataDir, { recursive: true });
  }
}

const start = (dataDir: string, ...flags: string[]) => startWith({}, dataDir, flags);

async function startWith(more: Partial<BootOptions>, dataDir: string, flags: string[] = []) {
  const options = {
    ...more,
    config: makeConfig(parseFlags([`--data-dir=${dataDir}`, ...flags], {})),
    logger: new Logger({ level: "fatal" }),
    onRevision: () => {},
    flush: () => {},
    onFatal: (error: unknown) => assert.fail(error as Error),
  };
  const dir = await prepareDataDir({ dataDir, walDir: "", warn: () => {} });
  return bootIn(dir, options, machine());
}

/** Every file and directory by its path, with a digest of its bytes. */
function contentsOf(dataDir: string): Record<string, string> {
  const names = readdirSync(dataDir, { recursive: true, encoding: "utf8" }).toSorted();
  return Object.fromEntries(
    names.map((name) => {
      const path = join(dataDir, name);
      if (statSync(path).isDirectory()) return [name, "directory"];
      return [name, createHash("sha256").update(readFileSync(path)).digest("hex")];
    }),
  );
}

/** Changes a page file, and leaves it no larger than it has to be. */
async function edit(path: string, change: (db: Db) => void): Promise<void> {
  const file = await PageFile.open(path, { growthBytes: 4096 });
  const db = await file.openDb();
  await runSlices(file, db.recoverFreePages());
  await withPages(file, () => change(db));
  await commitTo(file, db);
  await file.close();
  truncateSync(path, db.sizeInPages * db.pageSize);
}

const put =
  (bucket: string, key: string, value: string | Uint8Array) =>
  (db: Db): void =>
    db.bucket(bucket).put(Buffer.from(key), Buffer.from(value));

/** The page file says that it holds all entries up to this one. */
const holdUpTo = (index: number) =>
  put("meta", "consistent_index", Uint8Array.of(0, 0, 0, 0, 0, 0, index >> 8, index));

interface Refusal {
  readonly what: string;
  readonly prepare: (dataDir: string) => unknown;
  readonly flags?: readonly string[];
  readonly says: RegExp;
}

const inPages = (change: (db: Db) => void) => (dataDir: string) =>
  edit(join(dataDir, PAGES), change);

const REFUSALS: readonly Refusal[] = [
  {
    what: "a newer storage version",
    prepare: inPages(put("meta", "storageVersion", "3.8.0")),
    says: /^version "3.8.0" is not supported; .*downgrade enable 3.7/,
  },
  {
    what: "a newer cluster version",
    prepare: inPages(put("cluster", "clusterVersion", "3.8.0")),
    says: /^invalid downgrade; server version is lower than determined cluster version: 3.8.0; /,
  },
  {
    what: "a member that was removed",
    prepare: inPages(put("members_removed", MEMBER, "removed")),
    says: /^this member was removed from its cluster$/,
  },
  {
    what: "a learner that is to be the only member",
    prepare: inPages(put("members", MEMBER, '{"peerURLs":["http://a:1"],"isLearner":true}')),
    flags: ["--force-new-cluster"],
    says: /^a learner cannot become the only member.*"quordutl takeover"/,
  },
  {
    what: "a member under a damaged id",
    prepare: inPages(put("members", "6183134728c20dcc", `{"id":${BigInt(`0x${MEMBER}`)}}`)),
    says: /snap\/db is damaged: member 6183134728c20dcd is stored under the id 6183134728c20dcc/,
  },
  {
    what: "a page file that has lost its own member",
    prepare: inPages((db) => db.bucket("members").delete(Buffer.from(MEMBER))),
    says: /snap\/db is damaged: it lacks member 6183134728c20dcd.*member replace/,
  },
  {
    what: "a page file ahead of the log",
    prepare: inPages(holdUpTo(161)),
    says: /is ahead of the log: it holds entry 161, the log ends at 160/,
  },
  {
    what: "a page file that ends before the log begins",
    prepare: inPages(holdUpTo(152)),
    says: /ends at entry 152, before the log's snapshot at 153.*failed to find database snapshot/,
  },
  {
    what: "a page file that is missing",
    prepare: (dataDir) => rmSync(join(dataDir, PAGES)),
    says: /ends at entry 0, before the log's snapshot at 153/,
  },
  {
    what: "a page file that is empty",
    prepare: (dataDir) => truncateSync(join(dataDir, PAGES)),
    says: /ends at entry 0, before the log's snapshot at 153/,
  },
  {
    what: "a page file that is something else",
    prepare: (dataDir) => writeFileSync(join(dataDir, PAGES), "text ".repeat(10_000)),
    says: /no valid meta page/,
  },
  {
    what: "a page file with damaged pages",
    prepare: (dataDir) => {
      const bytes = readFileSync(join(dataDir, PAGES));
      writeFileSync(join(dataDir, PAGES), bytes.fill(7, 2 * 4096));
    },
    says: /snap\/db is damaged: page \d+ at offset \d+ of .* claims \d+ bytes, which is too many/,
  },
  {
    what: "a page file that a leader sent, with a newer storage version",
    prepare: async (dataDir) => {
      cpSync(join(dataDir, PAGES), join(dataDir, RECEIVED));
      await edit(join(dataDir, RECEIVED), put("meta", "storageVersion", "3.8.0"));
      await edit(join(dataDir, PAGES), holdUpTo(100));
    },
    says: /^version "3.8.0" is not supported; .*downgrade enable 3.7/,
  },
  {
    what: "the same without a page file of its own",
    prepare: async (dataDir) => {
      cpSync(join(dataDir, PAGES), join(dataDir, RECEIVED));
      await edit(join(dataDir, RECEIVED), put("meta", "storageVersion", "3.8.0"));
      rmSync(join(dataDir, PAGES));
    },
    says: /^version "3.8.0" is not supported; .*downgrade enable 3.7/,
  },
  {
    what: "a damaged log",
    prepare: (dataDir) => {
      const file = openSync(join(dataDir, SEGMENT), "r+");
      writeSync(file, Uint8Array.of(255, 255, 255, 255), 0, 4, 100_000);
      closeSync(file);
    },
    says: /damaged record/,
  },
  {
    what: "no log",
    prepare: (dataDir) => rmSync(join(dataDir, SEGMENT)),
    says: /is ahead of the log: it holds entry 160, the log ends at 0/,
  },
  {
    what: "an empty log that another member began",
    prepare: async (dataDir) => {
      rmSync(join(dataDir, SEGMENT));
      const directory = join(dataDir, "member/wal");
      await (await createWal({ directory }, { nodeId: 1n, clusterId: 2n })).close();
    },
    says: /^the log is empty and was begun by member 1 of cluster 2/,
  },
];

for (const { what, prepare, flags = [], says } of REFUSALS) {
  test(`refused, with every file as it was: ${what}`, () =>
    inCopy(async (dataDir) => {
      await prepare(dataDir);
      const contents = contentsOf(dataDir);
      await assert.rejects(start(dataDir, ...flags), { message: says });
      assert.deepEqual(contentsOf(dataDir), contents);
      // The lock is free again: the second start fails for the same reason.
      await assert.rejects(start(dataDir, ...flags), { message: says });
    }));
}

test("refused, with every file as it was: a directory that another process uses", () =>
  inCopy(async (dataDir) => {
    const contents = contentsOf(dataDir);
    const file = openSync(join(dataDir, PAGES), "r+");
    await lockFile(file, dataDir);
    await assert.rejects(start(dataDir), { message: /another process is using it$/ });
    assert.deepEqual(contentsOf(dataDir), contents);
    closeSync(file);
  }));

/** Whether the start is refused. A refusal must name the file and the way out. */
async function isRefused(dataDir: string, file: string, what: string): Promise<boolean> {
  try {
    await (await start(dataDir)).member.stop();
    return false;
  } catch (error) {
    const { message } = namingDamage(error, dataDirPaths({ dataDir, walDir: "" })) as Error;
    const isNamed = message.includes(join(dataDir, file)) && message.includes("member replace");
    assert.ok(isNamed, `${what}: ${message}`);
    return true;
  }
}

test("a malformed record in any bucket is refused with the file and the way out", async () => {
  const revision = `${"\0".repeat(7)}\x01_${"\0".repeat(8)}`;
  const junk = Uint8Array.of(0x0a, 0x4c, 1);
  for (const [bucket, key] of [
    ["key", revision],
    ["key", "no revision"],
    ["lease", "12345678"],
    ["alarm", "\x0a\x4c"],
    ["authUsers", "root"],
    ["authRoles", "root"],
    ["members", MEMBER],
    ["members_removed", "no id"],
    ["cluster", "downgrade"],
    ["meta", "consistent_index"],
    ["meta", "finishedCompactRev"],
  ] as const) {
    await inCopy(async (dataDir) => {
      await edit(join(dataDir, PAGES), put(bucket, key, junk));
      assert.ok(await isRefused(dataDir, PAGES, bucket), `${bucket} ${key}`);
    });
  }
});

test("lost pages are refused with the file and the way out, except for one meta page", async () => {
  const whole = readFileSync(join(root, PAGES));
  const all = Array.from({ length: whole.length / 4096 }, (_, page) => page);
  const holding = (text: string): number[] =>
    all.filter((page) => whole.subarray(page * 4096, (page + 1) * 4096).includes(text));
  for (const lost of [[0], [1], [0, 1], holding("members_removed"), holding("\0\0_\0\0")]) {
    await inCopy(async (dataDir) => {
      const bytes = Buffer.from(whole);
      for (const page of lost) bytes.fill(0, page * 4096, (page + 1) * 4096);
      writeFileSync(join(dataDir, PAGES), bytes);
      assert.equal(await isRefused(dataDir, PAGES, lost.join()), lost.length > 1 || lost[0]! > 1);
    });
  }
});

test("a damaged page file that a leader sent is named, and not the member's own", () =>
  inCopy(async (dataDir) => {
    cpSync(join(dataDir, PAGES), join(dataDir, RECEIVED));
    await edit(join(dataDir, RECEIVED), put("members", MEMBER, "{"));
    await edit(join(dataDir, PAGES), holdUpTo(100));
    assert.ok(await isRefused(dataDir, RECEIVED, "received"));
  }));

test("an id that has served is refused without a log, but not with one that is still empty", () =>
  inCopy(async (dataDir) => {
    rmSync(join(dataDir, "member"), { recursive: true });
    const ids = { memberId: 1n, clusterId: 2n };
    const bootstrap = async () => ({ ids, members: [], isFounder: false, hasServed: true });
    await assert.rejects(startWith({ bootstrap }, dataDir), /member replace 1/);
    await assert.rejects(startWith({ bootstrap }, dataDir), /member replace 1/);
    // A member that joins may publish its name, and crash before its first entries arrive.
    const directory = join(dataDir, "member/wal");
    await (await createWal({ directory }, { nodeId: 1n, clusterId: 2n })).close();
    await (await startWith({ bootstrap }, dataDir)).member.stop();
  }));

test("a directory that is served is repaired", () =>
  inCopy(async (dataDir) => {
    const { member } = await start(dataDir);
    const contents = contentsOf(dataDir);
    for (const file of LEFT_BY_A_CRASH) assert.equal(contents[file], undefined, file);
    assert.ok(contents[`${SEGMENT}.broken`]);
    await member.stop();
  }));
