import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { type FileIo, nodeFileIo } from "./file-io.ts";
import { SegmentFile, type SegmentPort } from "./segment-file.ts";

const SMALL = new Uint8Array(300).fill(7);

function portOf(io: FileIo): SegmentPort {
  const time = { now: () => performance.now(), sleep: async () => {} };
  return { io, time, warn: () => {}, mayBlock: () => true };
}

async function onSegment(
  io: FileIo,
  work: (segment: SegmentFile, path: string) => Promise<void>,
  port: Partial<SegmentPort> = {},
): Promise<void> {
  const parent = mkdtempSync(join(tmpdir(), "segment-"));
  const path = join(parent, "s.wal");
  const at = { path, position: 0, create: true, segmentBytes: 1 << 20 };
  const segment = await SegmentFile.open({ ...portOf(io), ...port }, at);
  try {
    await work(segment, path);
  } finally {
    await segment.close();
    rmSync(parent, { recursive: true });
  }
}

test("a small write that is waited for and comes up short is finished, not acknowledged half", async () => {
  const io: FileIo = {
    ...nodeFileIo,
    writeSync: (fd, bytes, position) =>
      nodeFileIo.writeSync!(fd, bytes.subarray(0, bytes.length >>> 1), position),
  };
  await onSegment(io, async (segment, path) => {
    await segment.write(SMALL);
    assert.deepEqual(new Uint8Array(readFileSync(path)), SMALL);
  });
});

test("a small write that fails names the file, the offset and the error", async () => {
  const io: FileIo = {
    ...nodeFileIo,
    writeSync: () => {
      throw Object.assign(new Error("no space"), { code: "ENOSPC" });
    },
  };
  await onSegment(io, async (segment) => {
    await assert.rejects(segment.write(SMALL), /write .*s\.wal at offset 0: no space/);
  });
});

/**
 * Writes once in each millisecond of virtual time, up to `endMs`. A blocking write that begins at
 * `nowMs` takes `delayMs(nowMs)`. Returns the length of each period in which writes ran in a thread.
 */
async function periodsInThread(
  endMs: number,
  delayMs: (nowMs: number) => number,
): Promise<number[]> {
  const periods: number[] = [];
  let nowMs = 0;
  let inThread = 0;
  const io: FileIo = {
    ...nodeFileIo,
    write: async (_fd, bytes) => {
      inThread++;
      return bytes.length;
    },
    writeSync: (_fd, bytes) => {
      if (inThread > 0) periods.push(inThread + 1);
      inThread = 0;
      nowMs += delayMs(nowMs);
      return bytes.length;
    },
  };
  const write = async (segment: SegmentFile): Promise<void> => {
    for (; nowMs < endMs; nowMs++) await segment.write(SMALL);
  };
  await onSegment(io, write, { time: { now: () => nowMs, sleep: async () => {} } });
  return periods;
}

test("one slow write sends writes to a thread for the square of its delay, a second at most", async () => {
  const periodsByDelay = { 3: [], 4: [16], 10: [100], 40: [1000], 60_000: [1000] };
  for (const [delay, periods] of Object.entries(periodsByDelay)) {
    const once = (nowMs: number): number => (nowMs === 5 ? Number(delay) : 0);
    assert.deepEqual(await periodsInThread(Number(delay) + 2000, once), periods);
  }
});

test("a disk that stays slow soon blocks the event loop only once a second", async () => {
  assert.deepEqual(await periodsInThread(3500, () => 4), [16, 32, 64, 128, 256, 512, 1000, 1000]);
  assert.deepEqual(await periodsInThread(3000, () => 10), [100, 200, 400, 800, 1000]);
});

test("fast writes between the slow ones do not shorten the periods", async () => {
  let writes = 0;
  const periods = await periodsInThread(2500, () => (++writes % 10 === 0 ? 4 : 0));
  assert.deepEqual(periods, [16, 32, 64, 128, 256, 512, 1000]);
});

test("after a second of fast writes, a slow one counts as the first", async () => {
  const periods = await periodsInThread(3500, (nowMs) => (nowMs < 800 || nowMs === 3000 ? 10 : 0));
  assert.deepEqual(periods, [100, 200, 400, 800, 100]);
});

test("no write blocks the event loop if the owner of the log forbids it", async () => {
  const io: FileIo = { ...nodeFileIo, writeSync: () => assert.fail("the loop is blocked") };
  const write = async (segment: SegmentFile, path: string): Promise<void> => {
    await segment.write(SMALL);
    assert.deepEqual(new Uint8Array(readFileSync(path)), SMALL);
  };
  await onSegment(io, write, { mayBlock: () => false });
});

test("zeros and records share no descriptor, since each hears of a failed sync once", async () => {
  const [ofZeros, ofRecords] = [Promise.withResolvers<number>(), Promise.withResolvers<number>()];
  const write: FileIo["write"] = async (fd, bytes) => {
    (bytes[0] === 0 ? ofZeros : ofRecords).resolve(fd);
    return bytes.length;
  };
  const work = async (segment: SegmentFile): Promise<void> => {
    await segment.write(SMALL);
    segment.prepare(1);
    assert.notEqual(await ofZeros.promise, await ofRecords.promise);
  };
  await onSegment({ ...nodeFileIo, write }, work, { mayBlock: () => false });
});

test("the length is stored again on a full disk whose files have no holes", async () => {
  const parent = mkdtempSync(join(tmpdir(), "segment-"));
  const path = join(parent, "s.wal");
  const content = new Uint8Array(4096);
  content.set(SMALL);
  writeFileSync(path, content);
  const lengths: number[] = [];
  const truncate: FileIo["truncate"] = (fd, length) => {
    lengths.push(length);
    if (length <= content.length) return nodeFileIo.truncate(fd, length);
    return Promise.reject(Object.assign(new Error("no space"), { code: "ENOSPC" }));
  };
  const at = { path, position: SMALL.length, create: false, segmentBytes: content.length };
  const segment = await SegmentFile.open(portOf({ ...nodeFileIo, truncate }), at);
  try {
    await segment.syncLength();
    assert.equal(new Set(lengths).size, 2);
    assert.deepEqual(new Uint8Array(readFileSync(path)), content);
  } finally {
    await segment.close();
    rmSync(parent, { recursive: true });
  }
});
