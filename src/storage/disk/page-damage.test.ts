import assert from "node:assert/strict";
import { test } from "node:test";
import { DamageError, EMPTY_BYTES, Prng, textToBytes } from "../../common/base/index.ts";
import { BoltError, bothMetas, type Db, type Meta, readMeta } from "../bolt/index.ts";
import { Store } from "../mvcc/index.ts";
import { writeNewFile } from "./file-io.ts";
import { MemoryFiles } from "./memory-files.ts";
import { commitTo, PageFile, type PageFileOptions, runSlices } from "./page-file.ts";

const PAGE = 4096;
const KEYS = Array.from({ length: 60 }, (_, i) => textToBytes(`key ${i}`));

interface Opened {
  readonly io: MemoryFiles;
  readonly file: PageFile;
  readonly db: Db;
  readonly store: Store;
}

/** Opens a file with these bytes as a start does, with no room in the cache. */
async function open(bytes: Uint8Array, options: PageFileOptions = {}): Promise<Opened> {
  const io = new MemoryFiles();
  await writeNewFile(io, "/db", [bytes]);
  const file = await PageFile.open("/db", { io, growthBytes: PAGE, cacheBytes: 1, ...options });
  const db = await file.openDb();
  const store = new Store({ key: db.bucket("key"), meta: db.bucket("meta") });
  await runSlices(file, db.recoverFreePages(store.restore(() => {})));
  return { io, file, db, store };
}

const bytesOf = (prng: Prng, length: number): Uint8Array =>
  Uint8Array.from({ length }, () => prng.below(256));

/** Commits a small, medium or long value for each key, and returns the bytes of the file. */
async function write({ file, db, store }: Opened, prng: Prng): Promise<Buffer> {
  const txn = store.begin();
  for (const key of KEYS) txn.put(key, bytesOf(prng, [20, 20, 1500, 9000][prng.below(4)]!), 0n);
  txn.end();
  db.bucket("auth").put(textToBytes("authEnabled"), bytesOf(prng, 1));
  await commitTo(file, db);
  return Buffer.from(await file.readRaw(0, db.sizeInPages * PAGE));
}

function contentOf({ db, store }: Opened): Buffer {
  const values = KEYS.map((key) => Buffer.from(store.get(key) ?? EMPTY_BYTES));
  return Buffer.concat([...values, db.bucket("auth").get(textToBytes("authEnabled"))!]);
}

const source = await open(EMPTY_BYTES);
await write(source, new Prng(1));
const older = await write(source, new Prng(2));
const sound = await write(source, new Prng(3));
const content = contentOf(source);
const pageOf = (bytes: Buffer, page: number): Buffer =>
  bytes.subarray(page * PAGE).subarray(0, PAGE);

const DAMAGES: Record<string, (bytes: Buffer, page: number, prng: Prng) => void> = {
  "a flipped bit": (bytes, page, prng) => {
    bytes[page * PAGE + prng.below(prng.oneIn(2) ? 96 : PAGE)]! ^= 1 << prng.below(8);
  },
  "a zeroed page": (bytes, page) => pageOf(bytes, page).fill(0),
  "a lost write": (bytes, page) => pageOf(bytes, page).fill(0).set(pageOf(older, page)),
  "an exchange of two pages": (bytes, page, prng) => {
    const other = 2 + prng.below(bytes.length / PAGE - 2);
    pageOf(bytes, page).set(pageOf(sound, other));
    pageOf(bytes, other).set(pageOf(sound, page));
  },
};

/** Resolves to 1 if the read has found damage, and to 0 if it has given the right content. */
async function refusals(read: () => Promise<Buffer>): Promise<number> {
  const result = await read().catch((error: unknown) =>
    assert.ok(error instanceof BoltError || error instanceof DamageError),
  );
  assert.ok(result === undefined || result.equals(content), "wrong bytes were served");
  return result === undefined ? 1 : 0;
}

for (const [name, damage] of Object.entries(DAMAGES)) {
  test(`${name} is never served, before or after the file is opened`, async () => {
    const prng = new Prng(4);
    let [atStart, later] = [0, 0];
    for (let page = 0; page < sound.length / PAGE; page++) {
      const bytes = Buffer.from(sound);
      damage(bytes, page, prng);
      const refused = await refusals(async () => contentOf(await open(bytes)));
      atStart += refused;

      const running = await open(sound);
      await running.io.write(running.file.fd, bytes, 0);
      later += await refusals(async () => contentOf(running));
      const check = (): void => running.db.pin().filter!(0, bytes);
      if (refused) assert.throws(check, /wrong checksum/);
      else check();
    }
    assert.ok(atStart > 20 && later > 20, `${atStart} and ${later} were found`);
  });
}

function withWrongValue(): Buffer {
  const bytes = Buffer.from(sound);
  const record = source.store.get(KEYS.at(-1)!)!;
  bytes[bytes.indexOf(record) + record.length - 1]! ^= 1;
  return bytes;
}

test("no changed byte of a meta page turns the check off, or brings an older commit back", async () => {
  for (const at of [0, PAGE].flatMap((page) =>
    [20, 70, 80, 83, 84, 88, 500].map((i) => page + i),
  )) {
    const [good, bad] = [Buffer.from(sound), withWrongValue()];
    good[at]! ^= 1;
    bad[at]! ^= 1;
    assert.deepEqual(contentOf(await open(good)), content);
    await assert.rejects(open(bad), /do not match the checksum/);
  }
});

test("a file without a checksum, or whose damage is accepted, gets one with its next commit", async () => {
  const ofEtcd = withWrongValue();
  ofEtcd.set(bothMetas({ ...(readMeta(sound) as Meta), checksum: undefined }));
  const trusted = await open(ofEtcd);
  assert.equal(trusted.db.hasChecksum, false);
  for (const opened of [trusted, await open(withWrongValue(), { acceptsDamage: true })]) {
    const again = await open(await write(opened, new Prng(5)));
    assert.equal(again.db.hasChecksum, true);
  }
});

test("a checksum that a tool has left behind in a changed meta is no alarm", async () => {
  const bytes = withWrongValue();
  const metas = bothMetas({ ...(readMeta(sound) as Meta), txid: 100 });
  bytes.set(metas.subarray(0, 80));
  assert.equal((await open(bytes)).db.hasChecksum, false);
});

test("a pinned commit stays checked while later commits free and reuse pages", async () => {
  const opened = await open(sound);
  const pin = opened.db.pin();
  for (let seed = 6; seed < 10; seed++) {
    opened.store.compact(opened.store.currentRevision);
    Array.from(opened.store.runCompaction());
    await write(opened, new Prng(seed));
    pin.filter!(0, await opened.file.readRaw(0, sound.length));
  }
  assert.throws(() => pin.filter!(0, withWrongValue()), /wrong checksum/);
});
