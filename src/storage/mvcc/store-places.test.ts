import assert from "node:assert/strict";
import { test } from "node:test";
import { bytesToText, copyBytes, Prng, textToBytes } from "../../common/base/index.ts";
import { toEnd } from "../../common/base/testkit.ts";
import type { Db, FilePlace } from "../bolt/index.ts";
import { commitTo, defragment, MemoryFiles, PageFile } from "../disk/index.ts";
import { Store } from "./store.ts";
import { encodeRecord, type ModelRecord, ModelStore } from "./testkit.ts";

// Large records are read by their places in the file. No change of the file may make that wrong.

const ALL = { key: textToBytes("\0"), rangeEnd: textToBytes("\0") };
/** Around the bounds of a large value, of a page, and of a value with a leaf of its own. */
const VALUE_BYTES = [0, 30, 300, 990, 1300, 2100, 4040, 4096, 4096, 9000];
const LONG_BYTES = 66_000;

/** A store in a page file, and its model. */
class Subject {
  readonly model = new ModelStore();
  readonly #io = new MemoryFiles();
  file!: PageFile;
  db!: Db;
  store!: Store;
  /** Every place that a commit has reported since the file was opened. */
  #places: { key: Uint8Array; bytes: number; place: FilePlace }[] = [];
  exactReads = 0;

  /** Opens the file, as a start does. `packs: false` writes leaves as bbolt does, without places. */
  async open({ packs } = { packs: true }): Promise<this> {
    await this.file?.close();
    this.file = await PageFile.open("/db", { io: this.#io, growthBytes: 65_536 });
    const { source } = this.file;
    const readExactly = source.readExactly!.bind(source);
    source.readExactly = (offset, length) => (this.exactReads++, readExactly(offset, length));
    this.db = await this.file.openDb();
    toEnd(this.db.recoverFreePages());
    const records = this.db.bucket("key");
    this.store = new Store({ key: records, meta: this.db.bucket("meta"), compactionBatch: 40 });
    toEnd(this.store.restore(() => {}));
    const note = records.onPlace!;
    this.#places = [];
    records.onPlace = (key, value, place) => {
      this.#places.push({ key: copyBytes(key), bytes: value.length, place });
      note(key, value, place);
    };
    if (!packs) Object.assign(records, { onPlace: undefined, packing: "split" });
    return this;
  }

  /** One transaction. A change without a length deletes its key. */
  write(changes: readonly { key: string; bytes?: number }[]): void {
    const main = this.model.currentRevision + 1;
    const txn = this.store.begin();
    let sub = 0;
    for (const { key, bytes } of changes) {
      if (bytes === undefined) {
        toEnd(txn.deleteRange(textToBytes(key), new Uint8Array(0)));
        sub += this.model.delete(main, sub, key, "").length;
      } else {
        const value = "".padEnd(bytes, `${main}.${sub} `);
        txn.put(textToBytes(key), textToBytes(value), 0n);
        this.model.put(main, sub++, key, value, 0n);
      }
    }
    txn.end();
    if (sub > 0) this.model.currentRevision = main;
  }

  /** Commits, and reads at each stage: between slices, during the write, and after it. */
  async commit(): Promise<void> {
    const commit = toEnd(this.db.commit(), () => this.checkPairs());
    if (commit === undefined) return;
    const durable = this.file.write(commit);
    this.checkPairs();
    await durable;
    this.db.committed(commit.txid);
    while (await this.file.shrink(this.db.readInPages));
    this.checkPlaces();
  }

  async compact(revision: number): Promise<void> {
    if (this.store.compact(revision) !== undefined) return;
    this.model.compactedRevision = revision;
    for (const step of this.store.runCompaction()) if (step === "batch") await this.commit();
    this.model.compact(revision);
  }

  checkPairs(revision = this.model.currentRevision): void {
    const result = toEnd(this.store.range({ ...ALL, revision }));
    assert.ok(typeof result !== "string");
    const [found, expected] = [[...result.kvs], this.model.at(revision)];
    assert.equal(found.length, expected.length);
    for (const [i, record] of expected.entries()) assertRecord(found[i], record);
  }

  /** Of all the places that a record has had, only the last one may answer, and rightly. */
  checkPlaces(): void {
    const records = this.db.bucket("key");
    const answered = new Set<string>();
    for (const { key, bytes, place } of this.#places) {
      const value = records.tree.pager.places.read(place, key, bytes);
      if (value === undefined) continue;
      assert.ok(!answered.has(key.join()), "a record has one valid place");
      answered.add(key.join());
      assert.equal(Buffer.compare(copyBytes(value), records.get(key)!), 0);
    }
  }

  /** With nothing to commit, each large record costs one exact read, and no page is read. */
  checkExactReads(): void {
    const { pager } = this.db.bucket("key").tree;
    for (const record of this.model.at(this.model.currentRevision)) {
      if (record.value.length < 1024) continue;
      const expected = [this.exactReads + 1, pager.briefReads];
      assertRecord(this.store.get(textToBytes(record.key)), record);
      assert.deepEqual([this.exactReads, pager.briefReads], expected, record.key);
    }
  }
}

function assertRecord(found: Uint8Array | undefined, record: ModelRecord): void {
  if (found !== undefined && Buffer.compare(found, encodeRecord(record)) === 0) return;
  const begin = found && bytesToText(found.subarray(0, 60));
  assert.fail(`${record.key} of revision ${record.main}.${record.sub} is read as ${begin}`);
}

function randomChange(prng: Prng): { key: string; bytes?: number } {
  // Some keys change seldom, so that a compaction leaves scattered records.
  const key = `k${prng.below(prng.oneIn(3) ? 80 : 10)}`;
  if (prng.oneIn(8)) return { key };
  return { key, bytes: prng.oneIn(80) ? LONG_BYTES : VALUE_BYTES[prng.below(VALUE_BYTES.length)]! };
}

for (const seed of [1, 2, 3, 4]) {
  test(`records are read rightly by their places, whatever moves them (seed ${seed})`, async () => {
    const prng = new Prng(seed);
    const subject = await new Subject().open({ packs: seed % 2 === 0 });
    const { model } = subject;
    const pastRevision = () =>
      model.currentRevision -
      prng.below(model.currentRevision - Math.max(0, model.compactedRevision));
    for (let round = 0; round < 24; round++) {
      for (let txns = prng.below(20) + 1; txns > 0; txns--) {
        subject.write(Array.from({ length: prng.below(4) + 1 }, () => randomChange(prng)));
      }
      if (prng.oneIn(3)) await subject.compact(pastRevision());
      if (prng.oneIn(3)) subject.db.defragment();
      toEnd(subject.db.shrink(prng.below(100) + 1));
      subject.checkPairs(pastRevision());
      subject.checkPlaces();
      await subject.commit();
      if (round % 8 === 3) await subject.open();
      subject.checkPairs(pastRevision());
      if (round >= 3) subject.checkExactReads();
    }
    await subject.compact(model.currentRevision);
    await defragment(subject.file, subject.db);
    subject.checkPlaces();
    subject.checkExactReads();
    assert.ok(subject.exactReads > 1000);
  });
}

test("large records keep their places when the rows of the index are packed", async () => {
  const subject = await new Subject().open();
  subject.write(Array.from({ length: 20 }, (_, i) => ({ key: `large${i}`, bytes: 4096 })));
  const txn = subject.store.begin();
  for (let i = 0; i < 140_000; i++) txn.put(textToBytes("small"), new Uint8Array(0), 0n);
  txn.end();
  await commitTo(subject.file, subject.db);
  subject.store.compact(subject.store.currentRevision);
  for (const step of subject.store.runCompaction()) if (step === "indexed") break;
  subject.checkExactReads();
});

for (const bytes of [1100, 2100, 4096, 9000]) {
  test(`values of ${bytes} bytes fill their leaves to seven eighths`, async () => {
    const subject = await new Subject().open();
    subject.write(Array.from({ length: 300 }, (_, i) => ({ key: `k${i}`, bytes })));
    await commitTo(subject.file, subject.db);
    // A record has about 50 bytes beside its value. Metas, branches and the last leaf are extra.
    assert.ok(subject.db.sizeInPages <= (300 * (bytes + 50)) / (4096 * (7 / 8)) + 8);
  });
}
