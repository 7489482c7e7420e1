import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { inSlices, pageMissed, Prng } from "../../../common/base/index.ts";
import { Lookup } from "../../bolt/index.ts";
import { defragment } from "../defragment.ts";
import { DiskError } from "../file-io.ts";
import { MemoryFiles, systemError } from "../memory-files.ts";
import { commitTo, PageFile, runSlices, withPages } from "../page-file.ts";
import { PageFiles } from "../page-files.ts";
import { slowThreads } from "./testkit.ts";

const KEYS = 200;
const keyOf = (key: number): Uint8Array => Uint8Array.of(key);
const hang = (): Promise<void> => new Promise(() => {});

/** Calls `delay` before and after each read, and before each write. */
class DelayedFiles extends MemoryFiles {
  reads = 0;
  delay = async (): Promise<void> => {};

  override async read(fd: number, bytes: Uint8Array, position: number): Promise<number> {
    this.reads++;
    await this.delay();
    const count = await super.read(fd, bytes, position);
    await this.delay();
    return count;
  }

  override async write(fd: number, bytes: Uint8Array, position: number): Promise<number> {
    await this.delay();
    return super.write(fd, bytes, position);
  }
}

/** A file on a slow disk, whose leaves have overflow. */
async function fixture({ cacheBytes = 0, threads = slowThreads(), valueBytes = 3000 } = {}) {
  const io = new DelayedFiles();
  const file = await PageFile.open("/db", { io, cacheBytes, growthBytes: 16_384 });
  const db = await file.openDb();
  const bucket = db.bucket("key");
  const values = Array.from({ length: KEYS }, (_, key) => Buffer.alloc(valueBytes, key));
  values.forEach((value, key) => bucket.put(keyOf(key), value));
  await commitTo(file, db);
  const files = new PageFiles(file, { threads, warn: assert.fail, onDamage: () => {} });
  io.reads = 0;
  const check = (key: number) => assert.ok(values[key]!.equals(bucket.get(keyOf(key))!));
  const missOf = (key: number) => {
    try {
      check(key);
    } catch (error) {
      return pageMissed(error);
    }
    assert.fail("the page is in memory");
  };
  return { io, file, files, db, bucket, values, check, missOf };
}

for (const cacheBytes of [0, 200_000]) {
  test(`with a cache of ${cacheBytes} bytes, late reads see no page that was reused or cut off`, async () => {
    const { io, file, db, bucket, values, check } = await fixture({ cacheBytes });
    const random = new Prng(cacheBytes + 1);
    io.delay = async () => {
      for (let left = random.below(random.oneIn(20) ? 300 : 3); left > 0; left--) await nextTurn();
    };
    const written = new AbortController();
    const read = async () => {
      for (; !written.signal.aborted; await nextTurn()) {
        const first = random.below(KEYS - 12);
        await withPages(file, () => [0, 4, 8, 12].forEach((step) => check(first + step)));
      }
    };
    const write = async () => {
      for (let commit = 1; commit <= 60; commit++) {
        for (let puts = random.below(20); puts >= 0; puts--) {
          const key = random.below(KEYS);
          const value = Buffer.alloc(random.below(commit % 30 < 15 ? 9000 : 100), commit);
          await withPages(file, () => {
            bucket.put(keyOf(key), value);
            values[key] = value;
          });
        }
        await (commit % 10 === 0 ? defragment : commitTo)(file, db);
      }
    };
    await Promise.all([write().finally(() => written.abort()), ...Array.from({ length: 8 }, read)]);
  });
}

test("an operation that needs all pages at once ends without a cache, and reads ahead", async () => {
  const { io, file, values, check, missOf } = await fixture();
  await withPages(file, () => values.forEach((_, key) => check(key)));
  assert.ok(io.reads < 20, `${io.reads} reads`);
  assert.ok(missOf(100), "the pages are released");
});

test("an operation ends although the cache has, and then evicts, a page that took two loads", async () => {
  const keys = [190, 170, 150, 130, 110, 90, 70, 50];
  for (let cacheBytes = 16_384; cacheBytes <= 131_072; cacheBytes += 8192) {
    const { file, check } = await fixture({ cacheBytes });
    const missed: number[] = [];
    // Unlike `retry`, `inSlices` lets the loader release pages between the attempts.
    const slices = inSlices(() => {
      try {
        for (const key of keys) check(key);
        return true;
      } catch (error) {
        missed.push(pageMissed(error).page);
        // The first leaf is missed twice, because its length is not known yet.
        assert.ok(missed.length <= keys.length + 2, `a cache of ${cacheBytes} misses ${missed}`);
        throw error;
      }
    });
    await runSlices(file, slices);
  }
});

test("an operation misses no page again, although its attempts take different ways", async () => {
  // Long keys make the tree deep. A `Lookup` begins where it was left, and skips the pages above.
  const longKey = (key: number): Uint8Array => Buffer.alloc(3000, key);
  const { file, db } = await fixture();
  const bucket = await withPages(file, () => db.bucket("deep"));
  for (let key = 0; key < KEYS; key++) bucket.put(longKey(key), keyOf(key));
  await commitTo(file, db);
  const readers = [bucket, new Lookup(bucket.tree)];
  const random = new Prng(1);
  for (let round = 0; round < 100; round++) {
    const gets = Array.from({ length: 12 }, () => [random.below(2), random.below(KEYS)] as const);
    const missed = new Map<number, number>();
    await withPages(file, () => {
      try {
        for (const [reader, key] of gets) readers[reader]!.get(longKey(key));
      } catch (error) {
        const { page } = pageMissed(error);
        missed.set(page, (missed.get(page) ?? 0) + 1);
        // The overflow may take a load of its own.
        assert.ok(missed.get(page)! <= 2, `round ${round} misses page ${page} again`);
        throw error;
      }
    });
  }
});

test("a commit of other pages does not repeat a read, and readers of one page share it", async () => {
  const { io, file, db, check } = await fixture({ cacheBytes: 1e6 });
  const other = await withPages(file, () => db.bucket("other"));
  // This shows the reader how long the leaves are.
  await withPages(file, () => check(0));
  const held = Promise.withResolvers<void>();
  [io.reads, io.delay] = [0, () => held.promise];
  const reading = Array.from({ length: 5 }, () => withPages(file, () => check(100)));
  io.delay = async () => {};
  other.put(keyOf(1), keyOf(1));
  await commitTo(file, db);
  held.resolve();
  await Promise.all(reading);
  assert.equal(io.reads, 1);
});

test("16 reads run at a time, and an urgent one passes them, also if it was queued", async () => {
  const { io, file, missOf } = await fixture({ valueBytes: 1500 });
  io.delay = hang;
  for (let key = 0; key <= 160; key += 4) void file.loader().load(missOf(key));
  assert.equal(io.reads, 16);
  io.delay = async () => {};
  await file.loader({ isUrgent: true }).load(missOf(160));
  assert.equal(io.reads, 17);
  assert.throws(() => missOf(160), /in memory/);
});

test("work can leave while the disk hangs, and its queued reads are not made", async () => {
  const { io, file, missOf } = await fixture({ threads: slowThreads(() => nextTurn()) });
  const held = Promise.withResolvers<void>();
  io.delay = () => held.promise;
  for (let key = 0; key <= 160; key += 4) {
    const loader = file.loader();
    await loader.load(missOf(key));
    loader.end();
  }
  held.resolve();
  await nextTurn();
  assert.equal(io.reads, 16);
});

test("a read that began in a replaced file gets that file's page", async () => {
  const { files, check, missOf } = await fixture({ valueBytes: 1500 });
  files.open();
  const miss = missOf(7);
  files.exchange((await fixture()).file);
  await files.loader({ isUrgent: false }).load(miss);
  check(7);
});

test("a failed read and a wrong checksum reach the reader", async () => {
  const { io, file, check, missOf } = await fixture();
  await io.write(file.fd, Uint8Array.of(255), missOf(7).page * 4096 + 2000);
  await assert.rejects(
    withPages(file, () => check(7)),
    /wrong checksum/,
  );
  io.delay = () => Promise.reject(systemError("EIO", "read", "/db"));
  await assert.rejects(
    withPages(file, () => check(100)),
    DiskError,
  );
});

test("a long value that was just committed is read from the file, so its damage shows", async () => {
  const { io, file, db, bucket, values, check, missOf } = await fixture({ cacheBytes: 1e7 });
  const value = (values[7] = Buffer.alloc(70_000, 7));
  await withPages(file, () => bucket.put(keyOf(7), value));
  await commitTo(file, db);
  await io.write(file.fd, Uint8Array.of(255), missOf(7).page * 4096 + 2000);
  await assert.rejects(
    withPages(file, () => check(7)),
    /wrong checksum/,
  );
});
