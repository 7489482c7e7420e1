import assert from "node:assert/strict";
import { test } from "node:test";
import { ENTRY_TYPE, type Entry, type HardState } from "../../wire/proto/index.ts";
import { RecordEncoder } from "../wal/index.ts";
import { MemoryFiles } from "./memory-files.ts";
import { createWal, openWal, type WalOptions } from "./wal-files.ts";
import { readEntries, readWal } from "./wal-reader.ts";

const SEGMENT = "/wal/0000000000000000-0000000000000000.wal";
const SECTOR_BYTES = 512;
const IDS = { nodeId: 7n, clusterId: 8n };

/** Entries from an index on: "f" adds a founder, "c" is a later change, and "p" is a put. */
function entriesOf(from: number, kinds: string, term = 2): Entry[] {
  return [...kinds].map((kind, at) => ({
    term: kind === "f" ? 1 : term,
    index: from + at,
    type: kind === "p" ? ENTRY_TYPE.normal : ENTRY_TYPE.confChange,
    data: Buffer.alloc(300, 1),
  }));
}

const stateOf = (commit: number): HardState => ({ term: 3, vote: 0n, commit });

function diskWith(segment?: Uint8Array): WalOptions & { readonly io: MemoryFiles } {
  const io = new MemoryFiles();
  io.addDirectory("/wal");
  if (segment !== undefined) io.addFile(SEGMENT, segment);
  return { io, directory: "/wal", segmentBytes: 16_384 };
}

type Batch = readonly [entries: Entry[], commit: number];

/** The segment after each write, with each subset of that write's sectors. The last one is whole. */
async function tornSegments(batches: readonly Batch[], pace: string): Promise<Uint8Array[]> {
  const disk = diskWith();
  const torn: Uint8Array[] = [];
  const wrote = (bytes: number): void => {
    const start = end;
    end += bytes;
    const sectorOf = (at: number): number =>
      Math.floor(at / SECTOR_BYTES) - Math.floor(start / SECTOR_BYTES);
    const whole = disk.io.contents(SEGMENT);
    for (let kept = 0; kept < 2 << sectorOf(end - 1); kept++)
      torn.push(whole.map((byte, at) => (at < start || (kept >> sectorOf(at)) & 1 ? byte : 0)));
  };
  let wal = await createWal({ ...disk, wrote }, IDS);
  let end = (await readWal(disk.io, "/wal")).tail.offset;
  for (const [entries, commit] of batches) {
    const writing = wal.append({ entries, hardState: stateOf(commit), mustSync: true });
    if (pace !== "at once") await writing;
    if (pace === "with kills") ({ wal } = await openWal({ ...disk, wrote }));
  }
  await wal.close();
  return torn;
}

const FOUNDING: Batch = [entriesOf(1, "fff"), 3];

const STORIES: Readonly<Record<string, readonly Batch[]>> = {
  "a voter catches up": [FOUNDING, [entriesOf(4, "pcpccp"), 9]],
  "a member joins": [[entriesOf(1, "fffpcc"), 6]],
  "changes come one by one": [FOUNDING, [entriesOf(4, "c"), 3], [entriesOf(5, "cp"), 4]],
  "the leader's commit index lags": [FOUNDING, [entriesOf(4, "cc"), 3], [entriesOf(6, "p"), 3]],
};

for (const [story, batches] of Object.entries(STORIES)) {
  test(`no power loss leaves two changes beyond the stored commit index: ${story}`, async () => {
    for (const pace of ["in turn", "at once", "with kills"]) {
      for (const segment of await tornSegments(batches, pace)) {
        const { io } = diskWith(segment);
        const log = await readWal(io, "/wal");
        const commit = log.hardState?.commit ?? 0;
        assert.ok(commit === 0 || commit >= 3, "the founders are committed together");
        const open: Entry[] = [];
        for await (const part of readEntries(io, "/wal", log))
          open.push(...part.filter((one) => one.type !== ENTRY_TYPE.normal && one.index > commit));
        assert.ok(open.length <= 1 || open.at(-1)!.term === 1, `${pace}, commit ${commit}`);
      }
    }
  });
}

test("a change that another leader has replaced commits nothing", async () => {
  const batches: Batch[] = [FOUNDING, [entriesOf(4, "pc"), 3], [entriesOf(5, "pc", 3), 3]];
  for (const segment of await tornSegments(batches, "in turn")) {
    const { wal, hardState } = await openWal(diskWith(segment));
    assert.ok([undefined, 3].includes(hardState?.commit));
    await wal.close();
  }
});

for (const [kinds, stored, raised] of [
  ["fffpcpccp", 4, 7],
  ["fffpcpccp", 9, 9],
  ["fffpcp", 3, 3],
  ["ff", 0, 0],
] as const) {
  test(`an older log of ${kinds} with commit index ${stored} opens with ${raised}`, async () => {
    const empty = diskWith();
    await (await createWal(empty, IDS)).close();
    const { tail } = await readWal(empty.io, "/wal");
    const encoder = new RecordEncoder(tail.crc);
    for (const entry of entriesOf(1, kinds)) encoder.entry(entry);
    encoder.state(stateOf(stored));
    const head = empty.io.contents(SEGMENT).subarray(0, tail.offset);
    const disk = diskWith(Uint8Array.of(...head, ...encoder.view()));
    const { wal, hardState } = await openWal(disk);
    assert.deepEqual(hardState, stateOf(raised));
    assert.deepEqual((await readWal(disk.io, "/wal")).hardState, hardState, "etcd finds it too");
    await wal.close();
  });
}

test("the commit of a change does not wait for the next write", async () => {
  const disk = diskWith();
  const wal = await createWal(disk, IDS);
  const batches: Batch[] = [FOUNDING, [entriesOf(4, "c"), 3], [[], 4], [entriesOf(5, "c"), 5]];
  for (const [entries, commit] of batches) {
    await wal.append({ entries, hardState: stateOf(commit), mustSync: entries.length > 0 });
    assert.equal((await readWal(disk.io, "/wal")).hardState?.commit, commit);
  }
  await wal.close();
});
