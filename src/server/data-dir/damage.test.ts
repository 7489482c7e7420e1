import assert from "node:assert/strict";
import { test } from "node:test";
import { DIR } from "../../../test/reliability/sim/data-dir.ts";
import type { WalContent } from "../../storage/disk/index.ts";
import { MemoryFiles } from "../../storage/disk/memory-files.ts";
import { segmentName } from "../../storage/wal/index.ts";
import { readRecord, removeRecord, writeRecord } from "./damage-record.ts";
import { type Damage, DamagedError, refuseGap } from "./refusals.ts";

test("a power loss undoes neither a record of damage nor its removal", async () => {
  const io = new MemoryFiles();
  for (const path of ["/data", "/data/member", DIR.wal]) io.addDirectory(path);
  io.addFile(`${DIR.wal}/${segmentName(0, 0).file}`, new Uint8Array(8));
  const synced = (): MemoryFiles => io.afterPowerLoss(() => false);
  const damage: Damage = { part: "state", path: DIR.path, reason: "it is outvoted" };
  const recorded = await writeRecord({ io, wallMs: () => 0 }, DIR, damage);
  assert.deepEqual(await readRecord(synced(), DIR), recorded);
  await removeRecord(io, DIR);
  assert.equal(await readRecord(synced(), DIR), undefined);
});

test("a gap of a single entry between the page file and the log is damage", () => {
  const log = { snapshot: { index: 5 }, lastIndex: 9 } as WalContent;
  const start = (storedIndex: number): void =>
    refuseGap({ storedIndex }, log, { database: "db", log: "wal" });
  for (const index of [5, 9]) start(index);
  for (const index of [4, 10]) assert.throws(() => start(index), DamagedError);
});
