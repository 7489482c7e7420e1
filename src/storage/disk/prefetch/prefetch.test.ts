import assert from "node:assert/strict";
import { test } from "node:test";
import { chargeBlocked, Prng, textToBytes } from "../../../common/base/index.ts";
import { childPages } from "../../bolt/index.ts";
import { Store } from "../../mvcc/index.ts";
import { MemoryFiles } from "../memory-files.ts";
import { commitTo, PageFile, runSlices } from "../page-file.ts";
import { prefetching } from "./prefetch.ts";
import { READ_MS_MAX } from "./raw-reads.ts";

const PAGE = 4096;
const MIB = 1024 * 1024;
const THREADS = 4;
/** The used file has nothing but free pages here. */
const FREE = { start: MIB, end: 3 * MIB };

/** A disk behind the system's cache. A read that misses the cache takes 1 ms on `clockMs`. */
class Disk extends MemoryFiles {
  readonly cacheBytes: number;
  /** Pages, of which the least recently used is evicted first. */
  readonly cached = new Set<number>();
  readonly misses = { blocking: 0, inThreads: 0 };
  readonly running = { now: 0, most: 0 };
  clockMs = 0;
  /** What each blocking read takes on the processor. */
  copyMs = 0;
  /** Runs before each read in a thread beyond the meta pages. */
  onPrefetch = async (): Promise<void> => {};

  constructor(bytes: Uint8Array, cacheBytes = Number.POSITIVE_INFINITY) {
    super();
    this.addFile("/db", bytes);
    this.cacheBytes = cacheBytes;
  }

  override readSync(fd: number, bytes: Uint8Array, position: number): number {
    this.clockMs += this.copyMs;
    if (this.#isMiss(position, bytes.length)) {
      this.misses.blocking++;
      this.clockMs++;
      chargeBlocked(1e6);
    }
    return super.readSync(fd, bytes, position);
  }

  override async read(fd: number, bytes: Uint8Array, position: number): Promise<number> {
    if (position + bytes.length <= 2 * PAGE) return super.readSync(fd, bytes, position);
    this.running.most = Math.max(this.running.most, ++this.running.now);
    await this.onPrefetch();
    this.running.now--;
    if (this.#isMiss(position, bytes.length)) this.misses.inThreads++;
    return super.readSync(fd, bytes, position);
  }

  #isMiss(position: number, length: number): boolean {
    let isMiss = false;
    for (let page = position / PAGE; page * PAGE < position + length; page++) {
      if (!this.cached.delete(page)) isMiss = true;
      this.cached.add(page);
    }
    for (const page of this.cached) {
      if (this.cached.size * PAGE <= this.cacheBytes) break;
      this.cached.delete(page);
    }
    return isMiss;
  }
}

/** A file whose leaves were written again in random order, and the root of its records. */
async function usedFile(): Promise<{ used: Buffer; root: number }> {
  const file = await PageFile.open("/db", { io: new MemoryFiles(), growthBytes: MIB });
  const db = await file.openDb();
  const [filler, records] = [db.bucket("filler"), db.bucket("key")];
  filler.put(filler.name, new Uint8Array(FREE.end));
  await commitTo(file, db);
  const txn = new Store({ key: records, meta: db.bucket("meta") }).begin();
  for (let i = 0; i < 1000; i++) txn.put(textToBytes(`key ${i}`), new Uint8Array(3700), 0n);
  txn.end();
  await commitTo(file, db);
  const prng = new Prng(1);
  for (let round = 0; round < 10; round++) {
    const chosen: [Buffer, Buffer][] = [];
    const cursor = records.cursor();
    for (let found = cursor.first(); found; found = cursor.next()) {
      if (prng.oneIn(4)) chosen.push([Buffer.from(cursor.key), Buffer.from(cursor.value)]);
    }
    for (const [key, value] of chosen) records.put(key, value);
    await commitTo(file, db);
  }
  filler.delete(filler.name);
  await commitTo(file, db);
  const used = Buffer.from(await file.readRaw(0, db.sizeInPages * PAGE));
  return { used, root: records.tree.root as number };
}

/** Reads the file as a start does. The verdict is the hash of the keys, or the error. */
async function start(
  disk: Disk,
  { isPlain = false, isServing = false, roomBytes = disk.cacheBytes } = {},
) {
  const file = await PageFile.open("/db", { io: disk });
  const db = await file.openDb();
  const store = new Store({ key: db.bucket("key"), meta: db.bucket("meta") });
  const work = db.recoverFreePages(store.restore(() => {}));
  const errors: string[] = [];
  const options = {
    threads: THREADS,
    isServing,
    roomBytes: () => roomBytes,
    now: () => disk.clockMs,
    diskReads: () => disk.misses.blocking + disk.misses.inThreads,
    onError: (error: unknown) => void errors.push(String(error)),
  };
  const running = runSlices(file, isPlain ? work : prefetching({ file, db }, work, options));
  const refusal = await running.catch(String);
  const misses = { ...disk.misses };
  return { ...misses, errors, verdict: refusal ?? (await runSlices(file, store.hashKv(0))) };
}

const { used, root } = await usedFile();
const plain = await start(new Disk(used), { isPlain: true });

test("a cold start reads a used file in a few large blocks, and leaves out the free ones", async () => {
  const disk = new Disk(used);
  const { blocking, inThreads, verdict, errors } = await start(disk);
  assert.ok(plain.blocking > 500, `the leaves are scattered: ${plain.blocking}`);
  assert.ok(blocking + inThreads < 25, `${blocking} and ${inThreads} reads`);
  assert.ok(![...disk.cached].some((page) => page * PAGE >= FREE.start && page * PAGE < FREE.end));
  assert.deepEqual({ verdict, errors }, { verdict: plain.verdict, errors: [] });
});

for (const [what, roomBytes] of [
  ["is larger than the cache", 2 * MIB],
  ["only seems to fit into the cache", used.length],
] as const) {
  test(`a file that ${what} is read several leaves at a time`, async () => {
    const disk = new Disk(used, Math.min(roomBytes, 4.5 * MIB));
    const { blocking, inThreads, verdict, errors } = await start(disk, { roomBytes });
    assert.ok(blocking < plain.blocking / 5, `${blocking} blocking reads of ${plain.blocking}`);
    assert.ok(blocking + inThreads < plain.blocking / 2, `${inThreads} reads in threads`);
    assert.equal(disk.running.most, THREADS);
    assert.deepEqual({ verdict, errors }, { verdict: plain.verdict, errors: [] });
  });
}

test("a warm start prefetches nothing, although some of its reads are slow", async () => {
  const disk = new Disk(used);
  for (let page = 0; page < used.length / PAGE; page++) if (page % 50 > 0) disk.cached.add(page);
  assert.ok((await start(disk)).blocking > 15);
  assert.equal(disk.running.most, 0);
});

test("a warm start prefetches nothing on a slow processor", async () => {
  const disk = new Disk(used);
  for (let page = 0; page < used.length / PAGE; page++) disk.cached.add(page);
  disk.copyMs = 1;
  await start(disk);
  assert.equal(disk.running.most, 0);
});

for (const fault of ["fails", "hangs"]) {
  test(`a prefetch that ${fault} ends the prefetching, and not the start`, async (t) => {
    t.mock.timers.enable({ apis: ["setTimeout"] });
    for (const faulty of [1, 30]) {
      const disk = new Disk(used, 2 * MIB);
      let reads = 0;
      disk.onPrefetch = async () => {
        if (++reads !== faulty) return;
        if (fault === "fails") throw new Error("a bad sector");
        await new Promise(() => setImmediate(() => t.mock.timers.tick(READ_MS_MAX)));
      };
      const { verdict, errors } = await start(disk);
      assert.deepEqual(verdict, plain.verdict);
      assert.equal(errors.length, 1);
      assert.match(errors[0]!, fault === "fails" ? /a bad sector/ : /takes too long/);
    }
  });
}

test("a start does not wait for the blocks of a file that fits, nor report a late failure", async () => {
  const [counted, disk] = [new Disk(used), new Disk(used)];
  let reads = 0;
  counted.onPrefetch = async () => void reads++;
  await start(counted);
  const lastBlock = Promise.withResolvers<void>();
  disk.onPrefetch = async () => (--reads === 0 ? lastBlock.promise : undefined);
  const { verdict, errors } = await start(disk);
  assert.deepEqual([verdict, disk.running.now], [plain.verdict, 1]);
  lastBlock.reject(new Error("the file is closed"));
  await new Promise(setImmediate);
  assert.deepEqual(errors, []);
});

test("a member that serves does not block on a slow disk while the blocks arrive", async () => {
  const slow = new Disk(used);
  slow.onPrefetch = async () => {
    for (let turn = 0; turn < 20; turn++) await new Promise(setImmediate);
  };
  const { blocking } = await start(new Disk(used), { isServing: true });
  assert.equal((await start(slow, { isServing: true })).blocking, blocking);
});

const FIRST_CHILD_AT = 24;
const DAMAGES: Record<string, (branch: Buffer) => unknown> = {
  "a cycle": (branch) => branch.writeUInt32LE(root, FIRST_CHILD_AT),
  "a child beyond the file": (branch) => branch.writeUInt32LE(2 ** 31, FIRST_CHILD_AT + 4),
  "too many children": (branch) => branch.writeUInt16LE(0xffff, 10),
  "too much overflow": (branch) => branch.writeUInt32LE(2 ** 31, 12),
  "only zeros": (branch) => branch.fill(0, 0, PAGE),
};

for (const [what, damage] of Object.entries(DAMAGES)) {
  test(`prefetching does not change the verdict on a branch with ${what}`, async () => {
    const bytes = Buffer.from(used);
    damage(bytes.subarray(childPages(used.subarray(root * PAGE))[1]! * PAGE));
    const { verdict } = await start(new Disk(bytes), { isPlain: true });
    assert.equal(typeof verdict, "string");
    for (const disk of [new Disk(bytes), new Disk(bytes, 2 * MIB)]) {
      assert.equal((await start(disk)).verdict, verdict);
      assert.ok(disk.misses.inThreads > 0);
    }
  });
}
