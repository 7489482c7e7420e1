// A follower's writes, many at a time, on a simulated disk with faults. `StoredLog` is the model.
import assert from "node:assert/strict";
import { test } from "node:test";
import { StoredLog } from "../../../test/reliability/sim/claims/stored-log.ts";
import { DIR, drawSurvival, isOfDisk, newDisk } from "../../../test/reliability/sim/data-dir.ts";
import { type Disk, SimFile } from "../../../test/reliability/sim/disk.ts";
import { DiskCalls } from "../../../test/reliability/sim/disk-calls.ts";
import { SimTime } from "../../../test/reliability/sim/member/time.ts";
import { Prng } from "../../common/base/index.ts";
import { EMPTY_CONF_STATE, type Entry, type HardState } from "../../wire/proto/index.ts";
import { MemoryFiles } from "./memory-files.ts";
import { SegmentFile } from "./segment-file.ts";
import { createWal, openWal, type WalFiles, type WalOptions } from "./wal-files.ts";
import { walExists } from "./wal-reader.ts";

const SEEDS = 40;
const LIVES = 6;
const STEPS = 20;
const FAULTS = ["cut", "cut", "killed", "killed", "EIO", "EIO", "ENOSPC", "short"] as const;

type Position = Pick<StoredLog, "hardState" | "last" | "snapshot">;

function entryOf(index: number, term: number): Entry {
  return { index, term, type: 0, data: Buffer.alloc(1 + ((index * 97) % 400), `${term}/${index}`) };
}

/** Draws the next write. Terms only grow, so each position includes all earlier ones. */
class Writer {
  position: Position;
  readonly #wal: WalFiles;
  readonly #random: Prng;

  constructor(wal: WalFiles, { hardState, last, snapshot }: Position, random: Prng) {
    this.#wal = wal;
    this.#random = random;
    this.position = { hardState, last, snapshot };
  }

  /** A write that must be synced when it resolves. */
  write(): Promise<void> {
    const random = this.#random;
    const { hardState, last } = this.position;
    const { term, commit } = hardState;
    if (term === 0 || term < last.term || random.oneIn(8)) {
      const vote = BigInt(random.below(3));
      return this.#append([], { term: Math.max(term, last.term) + 1, vote, commit });
    }
    const kept = term > last.term ? this.#drawCommit() : last.index;
    if (commit > 0 && random.oneIn(8)) return this.#install(kept + 1 + random.below(3));
    const length = 1 + random.below(4);
    const entries = Array.from({ length }, (_, i) => entryOf(kept + 1 + i, term));
    const committing = { ...hardState, commit: kept + random.below(length + 1) };
    return this.#append(entries, random.oneIn(3) ? committing : undefined);
  }

  commit(): Promise<void> {
    const hardState = { ...this.position.hardState, commit: this.#drawCommit() };
    return this.#append([], hardState, { mustSync: false });
  }

  /** Records a snapshot of the member's own, and removes the segments before it. */
  async compact(synced: StoredLog): Promise<void> {
    const { commit: index, term: newest } = synced.hardState;
    if (index <= this.position.snapshot.index) return;
    let term = newest;
    while (term > 0 && !synced.has({ index, term })) term--;
    this.position = { ...this.position, snapshot: { index, term } };
    await this.#wal.saveSnapshot({ index, term, confState: EMPTY_CONF_STATE });
    await this.#wal.release(index);
  }

  #drawCommit(): number {
    const { hardState, last } = this.position;
    return hardState.commit + this.#random.below(last.index - hardState.commit + 1);
  }

  #append(entries: Entry[], hardState?: HardState, { mustSync = true } = {}): Promise<void> {
    const last = entries.at(-1) ?? this.position.last;
    this.position = { ...this.position, ...(hardState && { hardState }), last };
    return this.#wal.append({ entries, hardState, mustSync });
  }

  async #install(index: number): Promise<void> {
    const hardState = { ...this.position.hardState, commit: index };
    const snapshot = { index, term: hardState.term, confState: EMPTY_CONF_STATE };
    this.position = { hardState, last: snapshot, snapshot };
    await this.#wal.installSnapshot(snapshot, hardState);
    await this.#wal.release(index);
  }
}

function assertReaches({ hardState, last, snapshot }: Position, promised: Position): void {
  assert.ok(hardState.term >= promised.hardState.term, "a term is lost");
  assert.ok(snapshot.index >= promised.snapshot.index, "a snapshot is lost");
  const lead = last.term - promised.last.term || last.index - promised.last.index;
  assert.ok(lead >= 0, "an entry is lost");
}

/** Opens the log, which must give exactly what is synced by then. */
async function reopen(disk: Disk, options: WalOptions): Promise<WalFiles> {
  const { wal, hardState, lastIndex, snapshot, entries } = await openWal(options);
  const synced = new StoredLog(disk, "synced");
  assert.deepEqual({ term: 0, vote: 0n, commit: 0, ...hardState }, synced.hardState);
  assert.deepEqual([snapshot.index, lastIndex], [synced.snapshot.index, synced.last.index]);
  const endOf = async (parts: AsyncIterable<readonly Entry[]>): Promise<number> => {
    let { index } = snapshot;
    for await (const part of parts) {
      for (const entry of part) {
        assert.ok(synced.has(entry), "a replaced entry is back");
        assert.equal(Buffer.compare(entry.data, entryOf(++index, entry.term).data), 0);
      }
    }
    return index;
  };
  assert.equal(await endOf(entries()), lastIndex);
  assert.ok((await endOf(wal.readCommitted(snapshot.index + 1))) <= synced.hardState.commit);
  return wal;
}

/** Runs one process, and adds what it acknowledges to `promises`. Returns the disk after it. */
async function live(disk: Disk, promises: Position[], random: Prng): Promise<Disk> {
  const seed = random.next();
  const ended = Promise.withResolvers<unknown>();
  const time = new SimTime(seed, ended.reject);
  const fault = {
    nth: 1 + random.below(30),
    how: FAULTS[random.below(FAULTS.length)]!,
    of: /^(write|sync|rename|truncate)/,
  };
  const io = new DiskCalls({ disk, time, seed, fault, onEnd: ended.resolve, isBrief: true });
  const fail = (error: unknown): void => (isOfDisk(error) ? ended.resolve : ended.reject)(error);
  const options: WalOptions = {
    io,
    directory: DIR.wal,
    segmentsKept: 1,
    // A segment that may be longer than before is partly prepared, as one of the real size is.
    segmentBytes: 1024 * (1 + random.below(6)),
    time: { now: () => time.now(), sleep: () => time.sleep(random.below(20) / 10) },
    mayBlock: () => seed % 4 === 0,
  };
  const work = async (): Promise<void> => {
    const wal = (await walExists(io, DIR.wal))
      ? await reopen(disk, options)
      : await createWal(options, { nodeId: 1n, clusterId: 2n });
    const synced = new StoredLog(disk, "synced");
    for (const promised of promises) assertReaches(synced, promised);
    const writer = new Writer(wal, synced, random);
    const write = async (): Promise<void> => {
      const [writing, promised] = [writer.write(), writer.position];
      await writing;
      synced.readOn();
      assertReaches(synced, promised);
      promises.push(promised);
    };
    for (let step = 0; step < STEPS; step++) {
      const written = write().catch(fail);
      if (random.oneIn(4)) writer.commit().catch(fail);
      if (random.oneIn(3)) writer.compact(synced).catch(fail);
      if (random.oneIn(2)) await written;
    }
    await wal.close();
  };
  work().then(ended.resolve, fail);
  if ((await time.run(ended.promise)) === "cut") return disk.afterPowerLoss(drawSurvival(random));
  io.end();
  return disk;
}

test("a log has synced all that it acknowledges, and opens with it after any fault", async () => {
  for (let seed = 1; seed <= SEEDS; seed++) {
    const random = new Prng(seed);
    const promises: Position[] = [];
    for (let life = 0, disk = newDisk(); life < LIVES; life++) {
      disk = await live(disk, promises, random).catch((cause: Error) => {
        throw new Error(`seed ${seed}, life ${life}: ${cause.message}`, { cause });
      });
    }
  }
});

test("a start syncs all entries of a failed write, however long it was", async () => {
  const [disk, time] = [newDisk(), new SimTime(1)];
  const fault = { nth: 3, how: "EIO", of: /^write/ } as const;
  const io = new DiskCalls({ disk, time, seed: 1, fault, onEnd: assert.fail, isBrief: true });
  const withoutZeros = {
    now: () => time.now(),
    sleep: () => Promise.withResolvers<void>().promise,
  };
  const options = { io, directory: DIR.wal, time: withoutZeros };
  const wal = await time.run(createWal(options, { nodeId: 1n, clusterId: 2n }));
  const hardState = { term: 1, vote: 0n, commit: 1 };
  const append = (entry: Entry): Promise<void> =>
    time.run(wal.append({ entries: [entry], hardState, mustSync: true }));
  await append(entryOf(1, 1));
  await assert.rejects(append({ ...entryOf(2, 1), data: Buffer.alloc(1_200_000, 1) }), isOfDisk);
  assert.equal((await time.run(openWal(options))).lastIndex, 2);
  assert.equal(new StoredLog(disk, "synced").last.index, 2);
});

test("zeros race with no record, wherever the prepared space ends", async () => {
  const [path, record] = [`${DIR.snap}/segment`, Buffer.alloc(16, 1)];
  for (let preparedBytes = 0; preparedBytes <= 3 * record.length; preparedBytes += 8) {
    const [disk, time] = [newDisk(), new SimTime(1, assert.ifError)];
    time.callMs = (): number => 100;
    disk.place(path, new SimFile(preparedBytes));
    const io = new DiskCalls({ disk, time, seed: 1, fault: undefined, onEnd: assert.fail });
    const port = { io, time, warn: assert.fail, mayBlock: () => false };
    const at = { path, position: 0, create: false, segmentBytes: 1024 };
    const segment = await time.run(SegmentFile.open(port, at));
    // The zeros begin during the first write, and end after it.
    segment.prepare(1024);
    for (let count = 0; count < 3; count++) await time.run(segment.write(record));
    await time.run(segment.close());
    assert.equal(disk.file(path).bytes(0, 1024, "synced").indexOf(0), 3 * record.length);
  }
});

test("a segment that ends with an own snapshot stays while its entries are needed", async () => {
  const options = { io: new MemoryFiles(), directory: "/wal", segmentBytes: 1, segmentsKept: 1 };
  const wal = await createWal(options, { nodeId: 1n, clusterId: 2n });
  const entries = [1, 2, 3, 4, 5].map((index) => entryOf(index, 1));
  await wal.append({ entries, hardState: { term: 1, vote: 0n, commit: 5 }, mustSync: true });
  for (const index of [1, 2, 3, 4]) {
    await wal.saveSnapshot({ index, term: 1, confState: EMPTY_CONF_STATE });
    await wal.release(index);
  }
  await wal.close();
  assert.equal((await openWal(options)).lastIndex, 5);
});
