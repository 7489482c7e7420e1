import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { Prng } from "../../common/base/index.ts";
import { EMPTY_CONF_STATE, type Entry } from "../../wire/proto/index.ts";
import { segmentName } from "../wal/index.ts";
import { type FileIo, nodeFileIo } from "./file-io.ts";
import { createWal, type WalFiles, type WalOptions } from "./wal-files.ts";

const root = mkdtempSync(join(tmpdir(), "read-committed-"));
after(() => rmSync(root, { recursive: true }));

const newWal = (name: string, options: Partial<WalOptions> = {}): Promise<WalFiles> =>
  createWal({ directory: join(root, name), ...options }, { nodeId: 7n, clusterId: 8n });

function entry(index: number, term = 1): Entry {
  return { term, index, type: 0, data: Buffer.from(`entry ${index} of term ${term}`) };
}

/** A write commits none of its own entries, so a second one follows. */
async function save(wal: WalFiles, entries: Entry[], commit: number): Promise<void> {
  await wal.append({ entries, hardState: { term: 9, vote: 7n, commit }, mustSync: true });
  await wal.append({ entries: [], hardState: undefined, mustSync: true });
}

async function collect(parts: AsyncIterable<readonly Entry[]>): Promise<Entry[]> {
  const entries: Entry[] = [];
  for await (const part of parts) entries.push(...part);
  return entries;
}

const read = (wal: WalFiles, from: number): Promise<Entry[]> => collect(wal.readCommitted(from));

test("from any index, the files give the committed entries and none that was replaced", async () => {
  for (let seed = 1; seed <= 5; seed++) {
    const random = new Prng(seed);
    const wal = await newWal(`seed${seed}`, { segmentBytes: 1024 });
    const log: Entry[] = [];
    let [term, commit] = [1, 0];
    for (let step = 0; step < 30; step++) {
      if (random.oneIn(3))
        [term, log.length] = [term + 1, commit + random.below(log.length - commit)];
      const length = 1 + random.below(8);
      const entries = Array.from({ length }, (_, at) => entry(log.length + 1 + at, term));
      log.push(...entries);
      if (random.oneIn(2)) commit += random.below(log.length - commit + 1);
      await save(wal, entries, commit);
    }
    for (let from = 1; from <= log.length; from += 1 + random.below(5)) {
      assert.deepEqual(await read(wal, from), log.slice(from - 1, commit), `${seed}, ${from}`);
    }
    await wal.close();
  }
});

test("entries that a snapshot of the leader has replaced do not pass for committed", async () => {
  const wal = await newWal("received");
  await save(wal, [entry(1), entry(2), entry(3), entry(4)], 2);
  await wal.saveSnapshot({ index: 2, term: 1, confState: EMPTY_CONF_STATE });
  const meta = { index: 4, term: 2, confState: EMPTY_CONF_STATE };
  await wal.installSnapshot(meta, { term: 2, vote: 7n, commit: 4 });
  await save(wal, [entry(5, 2)], 5);
  assert.deepEqual(await read(wal, 1), [entry(1), entry(2)]);
  assert.deepEqual(await read(wal, 4), []);
  assert.deepEqual(await read(wal, 5), [entry(5, 2)]);
  await wal.close();
});

test("a reader that is a little behind does not read the segment from its beginning", async () => {
  const offsets: number[] = [];
  const io: FileIo = {
    ...nodeFileIo,
    read: (fd, bytes, at) => (offsets.push(at), nodeFileIo.read(fd, bytes, at)),
  };
  const wal = await newWal("behind", { segmentBytes: 16 * 1024, io });
  for (let index = 1; index <= 20; index++) await save(wal, [entry(index)], index);
  assert.deepEqual(await read(wal, 19), [entry(19), entry(20)]);
  assert.ok(Math.min(...offsets) > 1000, String(offsets));
  await wal.close();
});

test("a reader ends at a damaged entry, and fails at a segment that was removed under it", async () => {
  const warnings: string[] = [];
  const warn = (text: string) => void warnings.push(text);
  const wal = await newWal("damaged", { segmentBytes: 512, segmentsKept: 1, warn });
  for (let index = 1; index <= 40; index++) await save(wal, [entry(index)], index);
  const reader = wal.readCommitted(1);
  await reader.next();
  const path = join(root, "damaged", segmentName(0, 0).file);
  writeFileSync(path, readFileSync(path, "latin1").replace("entry 3", "Entry 3"), "latin1");
  assert.deepEqual(await read(wal, 1), [entry(1), entry(2)]);
  await wal.release(40);
  await assert.rejects(collect(reader), { code: "ENOENT" });
  assert.match(warnings.join(), /cannot read the log for a backup/);
  assert.deepEqual(await read(wal, 1), []);
  await wal.close();
});

test("a reader ends at a gap between the entries", async () => {
  const wal = await newWal("gap");
  await save(wal, [entry(1), entry(2)], 1);
  await save(wal, [entry(4)], 4);
  assert.deepEqual(await read(wal, 1), [entry(1)]);
  await wal.close();
});
