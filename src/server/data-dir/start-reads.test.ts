import assert from "node:assert/strict";
import { test } from "node:test";
import { testWith } from "../../../test/reliability/sim/scripted/cluster.ts";
import { Prng, textToBytes } from "../../common/base/index.ts";
import { commitTo, MemoryFiles, PageFile, runSlices } from "../../storage/disk/index.ts";
import { assembleState, readState, type State } from "../../state/apply/index.ts";
import { Bench, ENABLE_AUTH, keys, SETTINGS } from "../../state/apply/testkit.ts";

const PAGE_BYTES = 4096;
/** Less than the leases and their holders take. */
const CACHE_BYTES = 128 * 1024;
const LEASES = 4000;

/** Counts the reads of a disk behind a system's cache that keeps only the last read. */
class Disk extends MemoryFiles {
  bytesRead = 0;
  /** The reads that began before the previous one. */
  seeksBack = 0;
  #last = { start: 0, end: 0 };

  override readSync(fd: number, bytes: Uint8Array, start: number): number {
    const end = start + bytes.length;
    if (start < this.#last.start) this.seeksBack++;
    this.bytesRead += end - (start < this.#last.start ? start : Math.max(start, this.#last.end));
    this.#last = { start, end };
    return super.readSync(fd, bytes, start);
  }
}

/** Counts the reads that a system's cache with room for the whole file cannot answer. */
class CachedDisk extends MemoryFiles {
  operations = 0;
  badPage: number | undefined;
  readonly #cached = new Set<number>();
  readonly cacheRoomBytes: () => number;

  constructor(bytes: Uint8Array, roomBytes: number) {
    super();
    this.addFile("/db", bytes);
    this.cacheRoomBytes = () => roomBytes;
  }

  override readSync(fd: number, bytes: Uint8Array, start: number): number {
    const known = this.#cached.size;
    for (let page = start / PAGE_BYTES; page * PAGE_BYTES < start + bytes.length; page++) {
      if (page === this.badPage) throw Object.assign(new Error("bad sector"), { code: "EIO" });
      this.#cached.add(page);
    }
    if (this.#cached.size > known) this.operations++;
    return super.readSync(fd, bytes, start);
  }
}

function diskWith(bytes: Uint8Array): Disk {
  const disk = new Disk();
  disk.addFile("/db", bytes);
  return disk;
}

async function open(io: MemoryFiles) {
  const file = await PageFile.open("/db", { io, cacheBytes: CACHE_BYTES, growthBytes: PAGE_BYTES });
  return { file, db: await file.openDb() };
}

/** A file with leases, their holders, times and a long history, whose leaves lie in random order. */
async function usedFile(): Promise<{ readonly image: Uint8Array; readonly written: State }> {
  const bench = new Bench();
  const random = new Prng(1);
  bench.restart({ hasFairShares: true });
  bench.timeMs = Date.UTC(2030, 0);
  // The holder of each lease is stored if another user may write, too.
  bench.setUp(
    { authUserAdd: { name: "ann" } },
    { authUserAdd: { name: "bob" } },
    { authRoleAdd: { name: "writer" } },
    { authRoleGrantPermission: { name: "writer", perm: { permType: 1, ...keys("a") } } },
    { authUserGrantRole: { user: "bob", role: "writer" } },
    ...ENABLE_AUTH,
  );
  for (let id = 1n; id <= LEASES; id++) {
    bench.send({ leaseGrant: { ID: id, TTL: 60 } }, "ann");
    for (let puts = 0; puts < 4; puts++) {
      bench.timeMs += 1 + random.below(1e6);
      const [key, value] = [textToBytes(`key ${random.below(1000)}`), new Uint8Array(200)];
      bench.setUp({ put: { key, value, lease: id } });
    }
  }
  bench.state.beforeCommit();
  const io = new MemoryFiles();
  const { file, db } = await open(io);
  for (let round = 0; round < 8; round++) {
    for (const name of bench.db.bucketNames()) {
      const cursor = bench.db.bucket(name).cursor();
      const copy = db.bucket(name, { fillPercent: 0.9 });
      for (let found = cursor.first(); found; found = cursor.next()) {
        if (round === 0 || random.oneIn(Math.ceil(8000 / (cursor.value.length + 32))))
          copy.put(cursor.key, cursor.value);
      }
    }
    await commitTo(file, db);
  }
  return { image: io.contents("/db"), written: bench.state };
}

const { image, written } = await usedFile();

/** The paths to the first leaves and the levels of branches take a few passes. Leaves take one. */
function assertReadOnce({ seeksBack, bytesRead }: Disk): void {
  assert.ok(seeksBack <= 15, `${seeksBack} reads went back`);
  assert.ok(bytesRead < 1.05 * image.length, `${bytesRead} bytes were read of ${image.length}`);
}

test("the order of the keys leads all over a used file", async () => {
  const disk = diskWith(image);
  const { db } = await open(disk);
  for (const [name, seeksMin] of [
    ["key", 200],
    ["lease", 8],
    ["quord_lease_holders", 8],
    ["quord_times", 3],
  ] as const) {
    disk.seeksBack = 0;
    const cursor = db.bucket(name).cursor();
    for (let found = cursor.first(); found; found = cursor.next());
    assert.ok(disk.seeksBack >= seeksMin, `${name}: ${disk.seeksBack} reads went back`);
  }
});

test("a start reads records, leases and times once, from front to back", async () => {
  const disk = diskWith(image);
  const { file, db } = await open(disk);
  const state = assembleState(db, SETTINGS);
  await runSlices(file, readState(state, db));
  assertReadOnce(disk);
  assert.equal(state.store.digest, written.store.digest);
  assert.equal(state.lessor.size, LEASES);
  assert.equal(state.lessor.attachedCount, written.lessor.attachedCount);
  assert.deepEqual(state.times.rows, written.times.rows);
  for (const holder of ["user ann", "user root"] as const) {
    assert.deepEqual(state.holdings.of(holder), written.holdings.of(holder));
  }
});

test("a check and a search for free pages read the file once, from front to back", async () => {
  for (const isCheck of [true, false]) {
    const disk = diskWith(image);
    const { file, db } = await open(disk);
    const check = db.check();
    await runSlices(file, isCheck ? check.run() : db.recoverFreePages());
    assertReadOnce(disk);
    assert.deepEqual(check.problems, []);
  }
});

test("if the system can cache the file, the branches cost fewer reads", async () => {
  const operationsWith = async (roomBytes: number): Promise<number> => {
    const disk = new CachedDisk(image, roomBytes);
    const { file, db } = await open(disk);
    await runSlices(file, db.recoverFreePages());
    return disk.operations;
  };
  const [roomy, tight] = [await operationsWith(image.length), await operationsWith(0)];
  assert.ok(roomy <= tight - 15, `${roomy} reads with room, and ${tight} without`);
});

test("a bad sector in a free page fails no start, and one in a used page does", async () => {
  const disk = new CachedDisk(Buffer.concat([image, new Uint8Array(256 * 1024)]), Infinity);
  const { file, db } = await open(disk);
  disk.badPage = db.sizeInPages;
  await runSlices(file, db.recoverFreePages());
  const again = await open(disk);
  disk.badPage--;
  await assert.rejects(runSlices(again.file, again.db.recoverFreePages()), /input\/output error/);
});

const SNAPSHOT_FLAGS = ["--snapshot-count=10", "--snapshot-catchup-entries=1"];

testWith({ size: 3, flags: SNAPSHOT_FLAGS, hasReadThreads: true })(
  "no read of a leader's snapshot blocks the member, however long the disk takes",
  async ({ leader, follower, isolate, network, until, sleep }) => {
    const isReceived = (line: string): boolean => /^read.*\.snap\.db /.test(line);
    const reads = { all: 0, blocking: 0 };
    let isBlocking = false;
    const readSync = follower.files.readSync.bind(follower.files);
    follower.files.readSync = (...args) => {
      isBlocking = true;
      const count = readSync(...args);
      isBlocking = false;
      return count;
    };
    follower.diskMs = (line) => {
      if (!isReceived(line)) return 0.1;
      if (isBlocking) reads.blocking++;
      return ++reads.all % 10 === 0 ? 1500 : 0.01;
    };
    isolate(follower);
    await sleep(5000);
    for (let i = 0; i < 100; i++) await leader.put(`key ${i}`, "value".repeat(2000));
    await sleep(1000);
    network.mendAll();
    await until(() => follower.logged("applying snapshot").length > 0);
    assert.ok(reads.all > 10 && reads.all < 40, `${reads.all} reads`);
    assert.equal(reads.blocking, 0);
    assert.equal((await follower.list()).length, 100);
  },
);
