import assert from "node:assert/strict";
import { test } from "node:test";
import { Writer } from "../../../wire/proto/index.ts";
import type { MemoryStorage } from "../../raft/index.ts";
import { AppliedLog, type AppliedLogOptions } from "./applied-log.ts";

test("an entry that cannot be read for a minute counts as gone", async () => {
  let now = 0;
  const log = new AppliedLog({
    storage: { firstIndex: 10 } as unknown as MemoryStorage,
    log: { readCommitted: () => assert.fail("input/output error") },
    time: { now: () => now },
  } as unknown as AppliedLogOptions);
  const read = (from: number) => log.read({ from, last: 9 }, new Writer()).next();
  await assert.rejects(read(1), /input.output/);
  now += 60_000;
  await assert.rejects(read(2), /input.output/);
  now += 59_000;
  assert.equal((await read(1)).done, true, "each of two backups has its own minute");
  await assert.rejects(read(2), /input.output/);
  now += 1000;
  assert.equal((await read(2)).done, true);
});

test("the end stays behind entries that are applied before the log has them", () => {
  const state = { appliedIndex: 5, store: { currentRevision: 3 } };
  const storage = { lastIndex: 5 };
  const log = new AppliedLog({ state, storage } as unknown as AppliedLogOptions);
  log.applied();
  [state.appliedIndex, state.store.currentRevision] = [6, 4];
  log.applied();
  assert.deepEqual(log.end, { index: 5, revision: 3 });
  storage.lastIndex = 6;
  log.applied();
  assert.deepEqual(log.end, { index: 6, revision: 4 });
});
