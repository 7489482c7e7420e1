import assert from "node:assert/strict";
import { test } from "node:test";
import { EMPTY_CONF_STATE, type Entry, type HardState } from "../../wire/proto/index.ts";
import { writeNewFile } from "./file-io.ts";
import { MemoryFiles } from "./memory-files.ts";
import { createWal, openWal, type WalFiles } from "./wal-files.ts";
import { readWal } from "./wal-reader.ts";

const SEGMENT = "/wal/0000000000000000-0000000000000000.wal";
const SECTOR_BYTES = 512;

function entry(index: number, bytes: number): Entry {
  return { term: 1, index, type: 0, data: Buffer.alloc(bytes, 1) };
}

/** The segment after each write around a leader's snapshot, without that write's first sector. */
async function tornSegments(paddingBytes: number): Promise<Uint8Array[]> {
  const io = new MemoryFiles();
  const torn: Uint8Array[] = [];
  let end = 0;
  const wrote = (bytes: number): void => {
    const start = end;
    end += bytes;
    const sectorEnd = (Math.floor(start / SECTOR_BYTES) + 1) * SECTOR_BYTES;
    torn.push(Uint8Array.from(io.contents(SEGMENT)).fill(0, start, sectorEnd));
  };
  const options = { io, directory: "/wal", segmentBytes: 8192, wrote };
  const wal = await createWal(options, { nodeId: 7n, clusterId: 8n });
  end = (await readWal(io, "/wal")).tail.offset;
  const state = { term: 1, vote: 7n, commit: 1 };
  await wal.append({ entries: [entry(1, paddingBytes)], hardState: state, mustSync: true });
  const hardState = { ...state, commit: 90 };
  await wal.installSnapshot({ index: 90, term: 1, confState: EMPTY_CONF_STATE }, hardState);
  await wal.append({ entries: [entry(91, 600), entry(92, 10)], hardState, mustSync: true });
  await wal.close();
  return torn;
}

test("a write that a power loss tears around a leader's snapshot is no damage", async () => {
  for (let paddingBytes = 8; paddingBytes <= SECTOR_BYTES; paddingBytes += 8) {
    for (const segment of await tornSegments(paddingBytes)) {
      const io = new MemoryFiles();
      await io.mkdir("/wal");
      await writeNewFile(io, SEGMENT, [segment]);
      const { snapshot, hardState } = await readWal(io, "/wal");
      assert.equal(snapshot.index, hardState?.commit === 90 ? 90 : 0);
    }
  }
});

test("later entries do not commit a snapshot whose installation a crash has ended", async () => {
  const io = new MemoryFiles();
  const written: Uint8Array[] = [];
  const wrote = (): void => void written.push(Uint8Array.from(io.contents(SEGMENT)));
  const options = { io, directory: "/wal", segmentBytes: 8192, wrote };
  const state = (commit: number): HardState => ({ term: 1, vote: 7n, commit });
  const append = (wal: WalFiles, index: number): Promise<void> =>
    wal.append({ entries: [entry(index, 10)], hardState: state(index), mustSync: true });
  const first = await createWal(options, { nodeId: 7n, clusterId: 8n });
  for (const index of [1, 2]) await append(first, index);
  await first.installSnapshot({ index: 4, term: 1, confState: EMPTY_CONF_STATE }, state(4));
  await first.close();
  await writeNewFile(io, SEGMENT, [written.at(-2)!]);

  const { wal, hardState } = await openWal(options);
  assert.deepEqual(hardState, state(2));
  for (const index of [3, 4, 5]) await append(wal, index);
  await wal.close();
  const { snapshot, lastIndex } = await readWal(io, "/wal");
  assert.deepEqual([snapshot.index, lastIndex], [0, 5]);
});

test("the hard state of a snapshot commits no entry that has yet to be written", async () => {
  const io = new MemoryFiles();
  const wal = await createWal({ io, directory: "/wal" }, { nodeId: 7n, clusterId: 8n });
  const hardState = { term: 1, vote: 7n, commit: 92 };
  await wal.installSnapshot({ index: 90, term: 1, confState: EMPTY_CONF_STATE }, hardState);
  await wal.close();
  assert.deepEqual((await readWal(io, "/wal")).hardState, { ...hardState, commit: 90 });
});
