// A file of a few pages without a tree, so that reads, writes and cuts meet all the time.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Disk } from "../../../test/reliability/sim/disk.ts";
import { DiskCalls } from "../../../test/reliability/sim/disk-calls.ts";
import { SimTime } from "../../../test/reliability/sim/member/time.ts";
import { Prng, retry, type Slices } from "../../common/base/index.ts";
import type { Commit } from "../bolt/index.ts";
import { MemoryFiles, systemError } from "./memory-files.ts";
import { PageFile, runSlices } from "./page-file.ts";
import { FileMiss } from "./slow-reads/file-loader.ts";
import type { ReadPace } from "./slow-reads/read-pace.ts";
import { ReadThreads } from "./slow-reads/read-threads.ts";
import { slowThreads } from "./slow-reads/testkit.ts";

const PAGE = 4096;
const PAGES = 24;
const COMMITS = 80;
/** The longest run is too long to be kept in memory after its commit. */
const RUN_PAGES = [1, 2, 3, 17];

/** Carries a call out in the middle of its time, and not at the beginning. */
class LateCalls extends DiskCalls {
  pause = async (): Promise<void> => {};

  override read(fd: number, bytes: Uint8Array, position: number): Promise<number> {
    return this.pause().then(() => super.read(fd, bytes, position));
  }

  override write(fd: number, bytes: Uint8Array, position: number): Promise<number> {
    return this.pause().then(() => super.write(fd, bytes, position));
  }
}

interface World {
  readonly file: PageFile;
  readonly random: Prng;
  /** The byte with which each page is filled; 0 while nobody may read it. */
  readonly fills: Uint8Array;
}

function commitOf({ page, count, fill }: { page: number; count: number; fill: number }): Commit {
  const pages = [{ page, bytes: new Uint8Array(count * PAGE).fill(fill) }];
  const meta = { page: 0, bytes: new Uint8Array(1) };
  return { txid: fill, pages, meta, sizeInPages: page + count };
}

async function write(world: World): Promise<void> {
  const { file, random, fills } = world;
  for (let fill = 1; fill <= COMMITS; fill++) {
    const count = RUN_PAGES[random.below(RUN_PAGES.length)]!;
    const page = 2 + random.below(PAGES - 1 - count);
    fills.fill(0, page, page + count);
    await file.write(commitOf({ page, count, fill }));
    fills.fill(fill, page, page + count);
    if (random.oneIn(2)) await runSlices(file, scan(world, page));
    if (!random.oneIn(3)) continue;
    fills.fill(0, page + count);
    await file.shrink(page + count, { leavesRoom: false });
  }
}

/** Reads pages in ascending order, which makes the file read ahead. */
function* scan({ file, random, fills }: World, first = random.below(PAGES)): Slices<void> {
  for (let page = first; page < PAGES; page++) {
    yield* retry(() => {
      if (fills[page]) assert.equal(file.source.readExactly!(page * PAGE, PAGE)![0], fills[page]);
    });
  }
}

for (const isSlow of [false, true]) {
  test(`reads ${isSlow ? "in threads" : "that block"} give the last write of a page`, async () => {
    const time = new SimTime(1);
    const calls = { disk: new Disk(), time, seed: 1, fault: undefined, isBrief: true };
    const io = new LateCalls({ ...calls, onEnd: assert.fail });
    io.pause = () => time.sleep(time.callMs());
    const options = { io, cacheBytes: 16 * PAGE, growthBytes: PAGE };
    const file = await time.run(PageFile.open("/pages", options));
    if (isSlow) {
      file.useThreads(slowThreads());
      io.readSync = () => assert.fail("a read blocks");
    }
    const world = { file, random: new Prng(1), fills: new Uint8Array(PAGES) };
    const read = async (): Promise<void> => {
      for (;;) await time.sleep(2).then(() => runSlices(file, scan(world)));
    };
    await time.run(Promise.race([write(world), read(), read(), read()]));
  });
}

/** A slow file of ones. `readAhead` returns a read of all its pages, which has not begun. */
async function slowFile() {
  const options = { io: new MemoryFiles(), cacheBytes: 0, growthBytes: PAGE };
  const file = await PageFile.open("/pages", options);
  await file.write(commitOf({ page: 2, count: PAGES, fill: 1 }));
  file.useThreads(slowThreads());
  const fillOf = (page: number) => retry(() => file.source.readExactly!(page * PAGE, PAGE)![0]);
  const miss = fillOf(2).next().value;
  assert.ok(miss instanceof FileMiss);
  const readAhead = () => [...miss.pages.cover({ first: 2, end: 3, aheadEnd: PAGES })][0]!;
  return { file, fillOf, readAhead };
}

test("a read ahead does not keep the old bytes of a page that is being written", async () => {
  const { file, fillOf, readAhead } = await slowFile();
  await Promise.all([file.write(commitOf({ page: 5, count: 1, fill: 2 })), readAhead().read()]);
  assert.equal(await runSlices(file, fillOf(5)), 2);
});

test("a read ahead that a cut overtakes does not fail the pages that remain", async () => {
  const { file, fillOf, readAhead } = await slowFile();
  const extent = readAhead();
  await file.shrink(5, { leavesRoom: false });
  assert.equal(extent.state, "dropped");
  assert.equal(await runSlices(file, fillOf(2)), 1);
});

test("a long page that was read last is read anew after a commit has reused its place", async () => {
  const options = { io: new MemoryFiles(), cacheBytes: 0, growthBytes: PAGE };
  const file = await PageFile.open("/pages", options);
  for (const fill of [1, 2]) {
    const commit = commitOf({ page: 2, count: 3, fill });
    const { bytes } = commit.pages[0]!;
    // The header has the page's number, the flag of a leaf, no rows, and two pages of overflow.
    bytes.set([2, 0, 0, 0, 0, 0, 0, 0, 2, 0, 0, 0, 2, 0, 0, 0]);
    file.source.checksums!.write(2, bytes);
    await file.write(commit);
    const page = file.source.readBriefly!(2)!;
    assert.deepEqual([page.length, page.at(-1)], [3 * PAGE, fill]);
  }
});

const BAD_PAGE = 12;
const BAD_READ_MS = 7000;

/** As a real disk does, it tries a bad sector for seconds before it gives up. */
class BadSectorFiles extends MemoryFiles {
  nowMs = 0;
  blockingFailures = 0;

  override readSync(fd: number, bytes: Uint8Array, position: number): number {
    if (!hasBadPage(bytes, position)) return super.readSync(fd, bytes, position);
    this.nowMs += BAD_READ_MS;
    this.blockingFailures++;
    throw systemError("EIO", "read", "/pages");
  }

  override async read(fd: number, bytes: Uint8Array, position: number): Promise<number> {
    if (hasBadPage(bytes, position)) throw systemError("EIO", "read", "/pages");
    return super.readSync(fd, bytes, position);
  }
}

function hasBadPage({ length }: Uint8Array, position: number): boolean {
  return position <= BAD_PAGE * PAGE && BAD_PAGE * PAGE < position + length;
}

/** Reads the pages from 2 up to `end`, in ascending order. */
async function scanTo(end: number, io: BadSectorFiles, threads: ReadThreads): Promise<void> {
  const file = await PageFile.open("/pages", { io, cacheBytes: 0, growthBytes: PAGE });
  await file.write(commitOf({ page: 2, count: PAGES, fill: 1 }));
  file.useThreads(threads);
  const fills = new Uint8Array(PAGES).fill(1, 2, end);
  await runSlices(file, scan({ file, random: new Prng(1), fills }, 2));
}

test("a bad sector fails a read in a thread only if its page is needed", async () => {
  await scanTo(BAD_PAGE, new BadSectorFiles(), slowThreads());
  await assert.rejects(scanTo(PAGES, new BadSectorFiles(), slowThreads()), /input\/output error/);
});

test("the time of a read ahead that fails counts as time for which the disk blocked", async () => {
  const io = new BadSectorFiles();
  let blockedMs = 0;
  const pace: ReadPace = {
    mayBlock: () => true,
    isSlow: () => false,
    blocked: (_, tookMs) => void (blockedMs += tookMs),
    loaded() {},
  };
  const time = { now: () => io.nowMs, sleep: () => new Promise<void>(() => {}) };
  await scanTo(BAD_PAGE, io, new ReadThreads({ poolThreads: 48, pace }, time));
  assert.ok(io.blockingFailures > 0);
  assert.equal(blockedMs, io.blockingFailures * BAD_READ_MS);
});
