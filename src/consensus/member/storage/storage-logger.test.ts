import assert from "node:assert/strict";
import { test } from "node:test";
import type { Db } from "../../../storage/bolt/index.ts";
import type { TimePort } from "../ports.ts";
import { StorageLogger } from "./storage-logger.ts";

/** Lines about a page file of 10 pages, and a clock that goes on when `pass` is called. */
function listen() {
  const lines: [message: string, fields: object | undefined][] = [];
  const write = (message: string, fields?: object) =>
    void lines.push([message, fields && JSON.parse(JSON.stringify(fields))]);
  const db = { sizeInPages: 10, pageSize: 100, inUseBytes: 600 };
  let now = 0;
  let wake = () => {};
  const told = new StorageLogger({
    db: db as Db,
    pageFile: { path: "/data/db" },
    logger: { info: write, warn: write },
    text: { duration: (ms) => `${ms}ms`, bytes: (count) => `${count} B`, timeAgo: String },
    time: {
      now: () => now,
      sleep: () => new Promise<void>((resolve) => (wake = resolve)),
    } as unknown as TimePort,
  });
  const pass = async (ms: number) => {
    now += ms;
    wake();
    await new Promise(setImmediate);
  };
  return { lines, told, db, pass };
}

test("a compaction is logged with what it removed, and its hash where that says something", () => {
  const { lines, told } = listen();
  const hash = { hash: 5, compactRevision: -1, hashRevision: 9 };
  told.compacted({ revision: 9, deleted: 3, hash }, 7);
  told.compacted({ revision: 12, deleted: 0, hash: undefined }, 7);
  const sizes = {
    "current-db-size-bytes": 1000,
    "current-db-size": "1000 B",
    "current-db-size-in-use-bytes": 600,
    "current-db-size-in-use": "600 B",
  };
  const fields = { "compact-revision": 9, took: "7ms", "number-of-keys-compacted": 3, hash: 5 };
  assert.deepEqual(lines[0], ["finished scheduled compaction", { ...fields, ...sizes }]);
  const stored = { hash: 5, revision: 9, "compact-revision": -1 };
  assert.deepEqual(lines[1], ["storing new hash", stored]);
  assert.match(lines[3]![0], /^previous compaction was interrupted/);
});

test("a defragmentation tells how much smaller the file is", () => {
  const { lines, told, db } = listen();
  const finished = told.defragmenting();
  Object.assign(db, { sizeInPages: 6 });
  finished(20);
  const [message, fields] = lines[1]!;
  assert.equal(message, "finished defragmenting directory");
  assert.deepEqual(Object.entries(fields!).slice(0, 3), [
    ["path", "/data/db"],
    ["current-db-size-bytes-diff", -400],
    ["current-db-size-bytes", 600],
  ]);
});

test("a client that takes its time with a snapshot is warned of, again and again", async () => {
  const { lines, told, pass } = listen();
  const sending = told.sending(1000, "3.7.0");
  await pass(30_000);
  await pass(30_000);
  sending.sent();
  sending.over();
  await pass(30_000);
  const slow = "snapshotting taking too long to transfer";
  assert.deepEqual(
    lines.map(([message]) => message),
    [
      "sending database snapshot to client",
      slow,
      slow,
      "successfully sent database snapshot to client",
    ],
  );
  assert.deepEqual(lines[2]![1], { taking: "60000ms", bytes: 1000, size: "1000 B" });
});
