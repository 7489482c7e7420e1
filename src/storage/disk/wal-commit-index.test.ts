import assert from "node:assert/strict";
import { test } from "node:test";
import { DIR, newDisk } from "../../../test/reliability/sim/data-dir.ts";
import { type Disk, SECTOR_BYTES } from "../../../test/reliability/sim/disk.ts";
import { DiskCalls } from "../../../test/reliability/sim/disk-calls.ts";
import { SimTime } from "../../../test/reliability/sim/member/time.ts";
import { createWal, openWal, type WalFiles } from "./wal-files.ts";
import { readWal } from "./wal-reader.ts";

const SEGMENT_BYTES = 4 * SECTOR_BYTES;

/** A process with a log on a simulated disk. */
class Fixture {
  readonly time = new SimTime(1);
  readonly disk: Disk;
  readonly options;
  wal!: WalFiles;
  acknowledged = 0;
  syncs = 0;
  /** Called while each file call is under way. */
  onCall = (): void => {};

  constructor(disk = newDisk()) {
    this.disk = disk;
    const sleep = async (): Promise<void> => this.onCall();
    const time = { sleep, pass: () => {}, callMs: () => 0 };
    const io = new DiskCalls({
      disk,
      time,
      seed: 1,
      fault: undefined,
      onEnd: () => {},
      isBrief: true,
    });
    const calls = { io, time: this.time, mayBlock: () => false, wrote: () => void this.syncs++ };
    this.options = { ...calls, directory: DIR.wal, segmentBytes: SEGMENT_BYTES };
  }

  /** Writes three entries, commits the first, and ends the log at this offset. */
  async fill(offset: number): Promise<this> {
    this.wal = await createWal(this.options, { nodeId: 7n, clusterId: 8n });
    await this.time.run(this.time.sleep(100));
    await this.append(1, [1, 1]);
    // The frame and the fields of the entry take 25 to 32 bytes.
    const data = Buffer.alloc(offset - (await this.read()).tail.offset - 32, 1);
    const entries = [{ term: 1, index: ++this.acknowledged, type: 0, data }];
    await this.wal.append({ entries, hardState: undefined, mustSync: true });
    assert.equal((await this.read()).tail.offset, offset);
    return this;
  }

  async append(commit: number, sizes: readonly number[]): Promise<void> {
    const first = this.acknowledged + 1;
    const entries = sizes.map((size, i) => ({
      term: 1,
      index: first + i,
      type: 0,
      data: Buffer.alloc(size, 1),
    }));
    const hardState = { term: 1, vote: 7n, commit };
    await this.wal.append({ entries, hardState, mustSync: entries.length > 0 });
    this.acknowledged += entries.length;
  }

  async commit(index: number): Promise<void> {
    await this.append(index, []);
    await this.wal.writeCommitIndex();
  }

  read(): ReturnType<typeof readWal> {
    return readWal(this.options.io, DIR.wal);
  }
}

/** The disk after a power loss, with each subset of its unsynced changes. */
function* outcomesOf(disk: Disk): Generator<Disk> {
  for (const choices: boolean[] = []; ; ) {
    let at = 0;
    yield disk.afterPowerLoss(() => (choices[at++] ??= false));
    if (!choices.includes(false)) return;
    choices.splice(choices.lastIndexOf(false), Infinity, true);
  }
}

/** Loses power in each file call of the work, and returns the logs that were opened afterwards. */
async function losePowerIn(
  log: Fixture,
  work: (log: Fixture) => Promise<void>,
): Promise<Fixture[]> {
  const left: [Disk, number][] = [];
  log.onCall = () => {
    for (const disk of outcomesOf(log.disk)) left.push([disk, log.acknowledged]);
  };
  await work(log);
  log.onCall();
  log.onCall = () => {};
  const opened: Fixture[] = [];
  for (const [disk, acknowledged] of left) {
    const next = new Fixture(disk);
    const { wal, lastIndex, hardState } = await openWal(next.options);
    assert.ok(lastIndex >= acknowledged && hardState!.commit <= lastIndex);
    opened.push(Object.assign(next, { wal, acknowledged: lastIndex }));
  }
  return opened;
}

async function commitAndAppend(log: Fixture): Promise<void> {
  await log.commit(log.acknowledged);
  await log.append(log.acknowledged + 1, [SECTOR_BYTES, 1]);
}

test("the commit index needs no flush, and survives a kill", async () => {
  const log = await new Fixture().fill(400);
  const { syncs, disk } = log;
  await log.commit(3);
  await log.wal.writeCommitIndex();
  assert.equal(log.syncs, syncs);
  const durable = async () =>
    (await new Fixture(disk.afterPowerLoss(() => false)).read()).hardState;
  assert.equal((await durable())!.commit, 1);
  assert.equal((await openWal(new Fixture(disk).options)).hardState!.commit, 3);
  assert.equal((await durable())!.commit, 3, "the start has synced it");
});

// The record has 24 bytes. It ends before a border or at it, crosses it, or begins there.
for (const [place, border] of Object.entries({ sector: SECTOR_BYTES, segment: SEGMENT_BYTES })) {
  for (const commits of [[3], [2, 3]]) {
    test(`no entry is lost with the power after commits ${commits} at the end of a ${place}`, async () => {
      for (const before of place === "sector" ? [48, 32, 24, 16, 8, 0] : [24, 8]) {
        const opened = await losePowerIn(await new Fixture().fill(border - before), async (log) => {
          for (const index of commits) await log.commit(index);
          await log.append(4, [SECTOR_BYTES, 1]);
          // This waits for a cut.
          await log.wal.writeCommitIndex();
        });
        assert.ok(opened.length > 8);
      }
    });
  }
}

test("nor is one lost if the power fails again after the repair", async () => {
  for (const log of await losePowerIn(
    await new Fixture().fill(SECTOR_BYTES - 8),
    commitAndAppend,
  )) {
    await log.time.run(log.time.sleep(100));
    await losePowerIn(log, async () => {
      await log.commit(log.acknowledged);
      await log.append(log.acknowledged, [1]);
    });
  }
});
