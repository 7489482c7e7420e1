import assert from "node:assert/strict";
import { test } from "node:test";
import type { Db } from "../bolt/index.ts";
import { MemoryFiles } from "./memory-files.ts";
import { commitTo, PageFile, runSlices } from "./page-file.ts";
import { PageFiles } from "./page-files.ts";

const PAGE = 4096;
const KEY = Uint8Array.of(1);
const VALUE = Buffer.alloc(8 * PAGE, "a value");

async function open(io: MemoryFiles): Promise<{ file: PageFile; db: Db }> {
  const file = await PageFile.open("/db", { io, cacheBytes: 0, growthBytes: PAGE });
  const db = await file.openDb();
  await runSlices(file, db.recoverFreePages());
  return { file, db };
}

/** A file with one long value. `overflow` is the offset of the value's first whole page. */
async function fixture() {
  const io = new MemoryFiles();
  const { file, db } = await open(io);
  db.bucket("key").put(KEY, VALUE);
  await commitTo(file, db);
  const damages: Error[] = [];
  const files = new PageFiles(file, {
    warn: assert.fail,
    onDamage: (error) => damages.push(error),
  });
  const overflow = PAGE * Math.ceil(Buffer.from(io.contents("/db")).indexOf(VALUE) / PAGE);
  return { io, file, files, db, damages, overflow };
}

test("a replaced file stays open until its last reader has closed it", async () => {
  const { file, files } = await fixture();
  const [first, second] = [files.open(), files.open()];
  files.exchange((await fixture()).file);
  first.close();
  first.close();
  await second.read(0, new Uint8Array(PAGE));
  second.close();
  await assert.rejects(file.readRaw(0, PAGE), /is closed/);
});

test("damage in the overflow of a page is reported and not served", async () => {
  const { io, db, damages, overflow } = await fixture();
  io.contents("/db")[overflow]! ^= 1;
  assert.throws(() => db.bucket("key").get(KEY), /wrong checksum/);
  assert.equal(damages.length, 1);
});

test("a file in which two pages of a value have changed places is refused", async () => {
  const { io, file, overflow } = await fixture();
  const both = await file.readRaw(overflow, 2 * PAGE);
  io.contents("/db").set(Buffer.concat([both.subarray(PAGE), both.subarray(0, PAGE)]), overflow);
  await assert.rejects(open(io), /do not match the checksum/);
});

test("a file that has lost both meta pages is not taken for a new one", async () => {
  const { io } = await fixture();
  io.contents("/db").fill(0, 0, 2 * PAGE);
  await assert.rejects(open(io), /no valid meta page/);
});

test("the file keeps the length of a pinned commit whose last pages are free", async () => {
  const { file, db } = await fixture();
  for (const value of [KEY, KEY, VALUE, KEY, KEY, KEY]) {
    const pin = db.pin();
    db.bucket("key").put(KEY, value);
    db.defragment();
    await runSlices(file, db.shrink(64));
    await commitTo(file, db);
    assert.ok(db.readInPages >= pin.sizeInPages);
    pin.release();
  }
});
