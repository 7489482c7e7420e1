import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { EMPTY_BYTES, Prng, textToBytes } from "../../common/base/index.ts";
import type { Store } from "../../storage/mvcc/index.ts";
import { TestFile } from "../../storage/mvcc/testkit.ts";
import { type Moment, type Origin, revisionAges, revisionAt, revisionSince } from "./index.ts";
import { readRow, RowWriter, rowKey } from "./row.ts";
import { Times, TIMES_BUCKET } from "./times.ts";

const BEGIN_MS = 1_700_000_000_000;
const AUTHORS = ["", "ann", "b\udcffb"];

/** A store with its times, and all origins in a list. */
class Scene {
  readonly file: TestFile;
  readonly origins: (Origin | undefined)[] = [];
  store!: Store;
  times!: Times;

  constructor(prng = new Prng(1), missEvery = 0) {
    this.file = new TestFile({ prng, missEvery });
    this.#open();
  }

  get bucket() {
    return this.file.call(() => this.file.db.bucket(TIMES_BUCKET));
  }

  #open(): void {
    this.store = this.file.openStore();
    this.times = new Times(this.bucket, this.store);
    this.file.run(this.times.restore());
  }

  put(key: string, timeMs: number, author = "", cause = 1): void {
    const txn = this.store.begin();
    this.file.call(() => txn.put(textToBytes(key), EMPTY_BYTES, 0n));
    const { revision } = txn.end();
    this.times.add(revision, { timeMs, author, cause });
    if (timeMs > 0) this.origins[revision] = { timeMs, author, cause };
  }

  compact(revision: number): void {
    if (this.file.call(() => this.store.compact(revision)) !== undefined) return;
    this.file.run(this.store.runCompaction());
  }

  commit(): void {
    this.file.call(() => this.times.beforeCommit());
    this.file.commit();
  }

  restart(): void {
    this.commit();
    this.reopen();
  }

  reopen(): void {
    this.file.reopen();
    this.#open();
  }

  of(revision: number): Origin | undefined {
    return this.file.call(() => this.times.of(revision));
  }

  at(timeMs: number): Moment {
    return this.file.call(() => revisionAt(this.times, this.store, timeMs));
  }

  /** What `at` must say, by a look at every revision. */
  expectedAt(timeMs: number): Moment["kind"] | [revision: number, wentBack: boolean] {
    const { origins } = this;
    const oldest = Math.max(2, this.store.compactedRevision);
    const found = origins.findLastIndex((one, i) => i >= oldest && one && one.timeMs <= timeMs);
    const next = Math.max(found + 1, oldest);
    if (next <= this.store.currentRevision && origins[next] === undefined) return "hole";
    if (found < 0) return "before";
    return [found, origins.slice(oldest, found).some((one) => one && one.timeMs > timeMs)];
  }
}

/** Writes with a clock that jumps, and with holes, compactions and restarts. */
function live(seed: number): Scene {
  const prng = new Prng(seed);
  const scene = new Scene(prng, 10);
  let now = BEGIN_MS;
  let holeLeft = 0;
  for (let i = 0; i < 1500; i++) {
    now += prng.oneIn(200) ? prng.below(200_000) - 100_000 : prng.below(300);
    holeLeft = prng.oneIn(300) ? prng.below(20) : holeLeft - 1;
    const key = prng.oneIn(seed % 2 === 0 ? 100 : 5) ? `rare${i}` : "busy";
    scene.put(key, holeLeft > 0 ? 0 : now, AUTHORS[(i >> (seed % 5)) % 3], 1 + ((i >> 5) % 2));
    if (prng.oneIn(40)) scene.commit();
    if (prng.oneIn(500)) scene.restart();
    if (prng.oneIn(400)) scene.compact(scene.store.currentRevision - prng.below(200));
  }
  return scene;
}

test("origins and searches agree with a list, through holes, compactions and restarts", () => {
  for (let seed = 1; seed <= 6; seed++) {
    const scene = live(seed);
    const { file, store, times, origins } = scene;
    const records = store.scan(0);
    while (file.call(() => records.next())) {
      assert.deepEqual(scene.of(records.main), origins[records.main], `seed ${seed}`);
    }
    for (const { timeMs } of origins.filter((one, i) => one && i % 13 === 0) as Origin[]) {
      for (const asked of [timeMs - 1, timeMs]) {
        const moment = scene.at(asked);
        const told =
          moment.kind === "found" ? [moment.revision, moment.clockWentBack] : moment.kind;
        assert.deepEqual(told, scene.expectedAt(asked), `seed ${seed}`);
      }
      const since = file.run(revisionSince(times, timeMs));
      const leftOut = origins.slice(Math.max(0, store.compactedRevision), since);
      assert.ok(leftOut.every((one) => one === undefined || one.timeMs < timeMs));
    }
  }
});

test("the span of a revision includes its age", () => {
  const { file, store, times, origins } = live(3);
  const now = BEGIN_MS + 1_000_000;
  const spans = file.run(revisionAges(times, store, now));
  assert.equal(spans.at(-1)!.lastRevision, store.currentRevision);
  for (const [revision, origin] of origins.entries()) {
    if (origin === undefined || revision < store.compactedRevision) continue;
    const { minAgeMs, maxAgeMs } = spans.find((span) => span.lastRevision >= revision)!;
    const age = now - origin.timeMs;
    assert.ok(minAgeMs <= age && age < maxAgeMs && maxAgeMs - minAgeMs < age / 40, `${revision}`);
  }
});

test("a revision without a time lies between its neighbours, and an old one has no bound", () => {
  const scene = new Scene();
  for (const ms of [0, BEGIN_MS, 0, BEGIN_MS + 60_000]) scene.put("k", ms);
  const spans = scene.file.run(revisionAges(scene.times, scene.store, BEGIN_MS + 70_000));
  assert.deepEqual(spans.map(Object.values), [
    [2, 70_000, 0],
    [3, 70_000, 70_001],
    [4, 10_000, 70_001],
    [5, 10_000, 10_001],
  ]);
  assert.deepEqual(scene.at(BEGIN_MS + 1), { kind: "hole", first: 4, last: 4 });
  assert.equal(scene.file.run(revisionSince(scene.times, BEGIN_MS + 1)), 4);
});

test("a search for the revisions since a time goes through many rows in slices", () => {
  const { times } = new Scene();
  for (let i = 1; i <= 30_000; i++) times.add(2 * i, { timeMs: i, author: "", cause: 1 });
  const search = revisionSince(times, 30_000);
  assert.deepEqual([search.next().done, search.next().value], [false, 59_999]);
});

test("a compaction leaves the origins of its survivors, and no others", () => {
  const scene = new Scene();
  for (let i = 0; i < 3000; i++) scene.put(i % 1000 === 7 ? `rare${i}` : "busy", BEGIN_MS + i);
  scene.compact(2990);
  scene.restart();
  while (scene.times.wantsPruning) scene.commit();
  scene.restart();
  const bounds = scene.times.rows.map(({ first, last }) => `${first}-${last}`);
  assert.deepEqual(bounds, ["9-9", "1009-1009", "2009-2009", "2050-3001"]);
  assert.equal(scene.of(1009)?.timeMs, BEGIN_MS + 1007);
});

test("a start prunes nothing again, and a compaction only the rows that have lost records", (t) => {
  const scene = new Scene();
  const prune = (): number => {
    const scans = t.mock.method(scene.store, "scan");
    while (scene.times.wantsPruning) scene.commit();
    scans.mock.restore();
    return scans.mock.callCount();
  };
  for (let i = 0; i < 20_000; i++) scene.put(i % 100 === 7 ? `rare${i}` : "busy", BEGIN_MS + i);
  scene.compact(20_001);
  assert.ok(prune() > 200);
  scene.restart();
  assert.equal(scene.times.wantsPruning, false);
  const rows = scene.times.rows.length;
  scene.put("rare107", BEGIN_MS);
  scene.compact(20_002);
  assert.ok(prune() < 20);
  assert.deepEqual([scene.of(9)?.timeMs, scene.of(109)], [BEGIN_MS + 7, undefined]);
  assert.ok(scene.times.rows.length < rows + 20);

  // A start that comes between a compaction and its pruning does not know what was removed.
  scene.put("rare207", BEGIN_MS);
  scene.commit();
  scene.compact(20_003);
  scene.file.commit();
  scene.reopen();
  prune();
  assert.equal(scene.of(209), undefined);
});

for (const [what, stepMs, users, bytesMax] of [
  ["a busy cluster", 1, 1, 2.2],
  ["ten users that take turns each second", 1000, 10, 4],
  ["one write in five minutes", 300_000, 1, 4],
] as const) {
  test(`${what}: a revision takes at most ${bytesMax} bytes of the file`, () => {
    const { file, store, bucket } = new Scene();
    const times = new Times(bucket, store);
    for (let i = 0; i < 100_000; i++) {
      times.add(2 + i, { timeMs: BEGIN_MS + i * stepMs, author: `user-${i % users}`, cause: 1 });
      if (i % 1000 < 999) continue;
      times.beforeCommit();
      file.commit();
    }
    const bytes = ((file.db.sizeInPages - file.db.freePages) * file.db.pageSize) / 100_000;
    assert.ok(bytes <= bytesMax, `${bytes}`);
  });
}

test("rows of another version, damaged rows and rows of future revisions tell nothing", () => {
  const scene = new Scene();
  for (let i = 0; i < 3; i++) scene.put("k", 0);
  const { value } = new RowWriter(2, { timeMs: BEGIN_MS, author: "ann", cause: 1 });
  scene.bucket.put(rowKey(2), Uint8Array.of(2, ...value.subarray(1)));
  scene.bucket.put(rowKey(3), value.subarray(0, -1));
  for (const revision of [4, 5]) scene.bucket.put(rowKey(revision), value);
  scene.restart();
  scene.put("k", 0);
  scene.restart();
  const authors = [2, 3, 4, 5].map((revision) => scene.of(revision)?.author);
  assert.deepEqual(authors, [undefined, undefined, "ann", undefined]);
  assert.equal(scene.bucket.get(rowKey(2))?.[0], 2);
});

test("a row has the documented bytes, and no bytes make its decoder throw", () => {
  const writer = new RowWriter(2, { timeMs: 10, author: "a", cause: 1 });
  writer.add({ timeMs: 7, author: "a", cause: 1 });
  writer.add({ timeMs: 7, author: "", cause: 3 });
  writer.add({ timeMs: 8, author: "a", cause: 1 });
  assert.deepEqual([...writer.value], [1, 41, 0, 1, 1, 97, 14, 1, 1, 3, 0, 5, 0]);
  const fits = (bytes: Uint8Array) =>
    (readRow(rowKey(1), Uint8Array.of(1, ...bytes))?.last ?? 0) <= bytes.length;
  fc.assert(fc.property(fc.uint8Array(), fits));
});
