// Commits, readers and pins at the same time, on a simulated disk with faults.
import assert from "node:assert/strict";
import { test } from "node:test";
import { isDeepStrictEqual } from "node:util";
import { drawSurvival } from "../../../test/reliability/sim/data-dir.ts";
import { Disk, type SimFile } from "../../../test/reliability/sim/disk.ts";
import { DiskCalls } from "../../../test/reliability/sim/disk-calls.ts";
import { SimTime } from "../../../test/reliability/sim/member/time.ts";
import { crc32c, EMPTY_BYTES, Prng } from "../../common/base/index.ts";
import { type Db, type Meta, readMeta } from "../bolt/index.ts";
import { clearUnused } from "./clear.ts";
import { defragment } from "./defragment.ts";
import { DiskError } from "./file-io.ts";
import { commitTo, PageFile, runSlices, withPages, writeCommit } from "./page-file.ts";
import { slowThreads } from "./slow-reads/testkit.ts";

const SEEDS = 16;
const LIVES = 4;
const COMMITS = 6;
const READS_PER_COMMIT = 2;
const KEYS = Array.from({ length: 20 }, (_, key) => Uint8Array.of(key));
const FAULTS = ["cut", "killed", "EIO", "EIO"] as const;
const PATH = "/pages";
const PAGE = 4096;

/** The checksums of all values. A missing value counts as empty. */
interface Model {
  current: readonly number[];
  durable: readonly number[];
}

interface World {
  readonly disk: Disk;
  readonly model: Model;
  readonly random: Prng;
}

interface Life extends World {
  readonly time: SimTime;
  readonly file: PageFile;
  readonly db: Db;
}

const checksumOf = (db: Db, key: Uint8Array): number =>
  crc32c(0, db.bucket("key").get(key) ?? EMPTY_BYTES);

async function checkStart({ disk, file, db, model }: Life): Promise<void> {
  const stored = disk.filesIn("/", "synced").get(PATH.slice(1));
  assert.ok(stored?.isSynced(0, 2 * PAGE), "the name or a meta page is not synced");
  assert.equal(stored?.afterPowerLoss(() => false).size, file.sizeBytes);
  const found = await withPages(file, () => KEYS.map((key) => checksumOf(db, key)));
  if (!isDeepStrictEqual(found, model.current)) assert.deepEqual(found, model.durable);
  model.current = model.durable = found;
}

async function read({ time, file, db, model, random }: Life): Promise<void> {
  await time.sleep(random.below(random.oneIn(2) ? 10 : 100) / 10);
  const first = random.below(KEYS.length);
  return withPages(file, () => {
    for (const key of KEYS.slice(first, first + 8))
      assert.equal(checksumOf(db, key), model.current[key[0]!]);
  });
}

async function change({ file, db, model, random }: Life): Promise<void> {
  const bytesMax = random.oneIn(3) ? 100 : 6000;
  for (let puts = random.below(KEYS.length); puts >= 0; puts--) {
    const key = random.below(KEYS.length);
    const value = Buffer.alloc(random.below(bytesMax), `${random.next()}`);
    await withPages(file, () => {
      db.bucket("key").put(KEYS[key]!, value);
      model.current = model.current.with(key, crc32c(0, value));
    });
  }
  if (random.oneIn(2)) db.defragment();
  await runSlices(file, db.shrink(1 + random.below(30)));
}

/** Commits as a member does, or as a tool, which has no log to make up for a damaged meta page. */
async function commit({ disk, file, db, model, random }: Life): Promise<void> {
  if (random.oneIn(2)) {
    const written = (await runSlices(file, writeCommit(file, db)))!;
    await written.durable;
    db.committed(written.commit.txid);
    model.durable = model.current;
    if (db.pins > 0 || random.oneIn(2)) return;
    await clearUnused(file, db);
  } else {
    await (db.pins === 0 && random.oneIn(2) ? defragment : commitTo)(file, db);
    model.durable = model.current;
  }
  const metaAt = (at: number) => readMeta(disk.file(PATH).bytes(at, PAGE, "synced")) as Meta;
  assert.equal(metaAt(0).root, metaAt(PAGE).root, "a meta page has an older commit");
}

/** The checksum of the pages that a snapshot of the pinned commit would send. */
async function imageOf(file: PageFile, pin: ReturnType<Db["pin"]>): Promise<number> {
  const bytes = await file.readRaw(2 * PAGE, (pin.sizeInPages - 2) * PAGE);
  pin.filter!(2, bytes);
  return crc32c(0, bytes);
}

async function write(life: Life): Promise<void> {
  const { file, db, random } = life;
  for (let left = COMMITS; left > 0;) {
    const pin = left < COMMITS && random.oneIn(2) ? db.pin() : undefined;
    const image = pin && (await imageOf(file, pin));
    for (let count = random.below(3); count >= 0; count--, left--) {
      await change(life);
      const reads = Array.from({ length: READS_PER_COMMIT }, () => read(life));
      await Promise.all([commit(life), ...reads]);
    }
    assert.equal(pin && (await imageOf(file, pin)), image);
    pin?.release();
  }
}

/** Random faults seldom hit the sync after a growth. */
function loseGrowth(file: SimFile): void {
  file.truncate(file.size + PAGE);
  file.failSync(() => false);
}

/** Runs one process, and returns the disk after it. */
async function live(world: World): Promise<Disk> {
  const { disk, random } = world;
  const seed = random.next();
  const ended = Promise.withResolvers<unknown>();
  const time = new SimTime(seed, ended.reject);
  const how = FAULTS[random.below(FAULTS.length)]!;
  const fault = { nth: 1 + random.below(random.oneIn(2) ? 4 : 24), how, of: /^sync/ };
  const io = new DiskCalls({ disk, time, seed, fault, onEnd: ended.resolve, isBrief: true });
  const work = async (): Promise<void> => {
    const cacheBytes = random.oneIn(3) ? 8 * PAGE : 0;
    const file = await PageFile.open(PATH, { io, cacheBytes, growthBytes: PAGE });
    const life = { ...world, time, file, db: await file.openDb() };
    await runSlices(file, life.db.recoverFreePages());
    await file.secure();
    await checkStart(life);
    if (random.oneIn(2)) file.useThreads(slowThreads());
    await write(life);
  };
  work().then(ended.resolve, (error: unknown) =>
    (error instanceof DiskError && error.code === "EIO" ? ended.resolve : ended.reject)(error),
  );
  if ((await time.run(ended.promise)) === "cut") return disk.afterPowerLoss(drawSurvival(random));
  io.end();
  if (world.model.durable.some(Boolean) && random.oneIn(4)) loseGrowth(disk.file(PATH));
  return disk;
}

test("a page file gives what was put, during commits and after any fault", async () => {
  for (let seed = 1; seed <= SEEDS; seed++) {
    const random = new Prng(seed);
    const model = { current: KEYS.map(() => 0), durable: KEYS.map(() => 0) };
    for (let life = 0, disk = new Disk(); life < LIVES; life++) {
      disk = await live({ disk, model, random }).catch((cause: Error) => {
        throw new Error(`seed ${seed}, life ${life}: ${cause.message}`, { cause });
      });
    }
  }
});
