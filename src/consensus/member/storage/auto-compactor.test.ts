import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../common/base/index.ts";
import { type Failure, fail } from "../../../wire/proto/index.ts";
import type { Store } from "../../../storage/mvcc/index.ts";
import { TestFile } from "../../../storage/mvcc/testkit.ts";
import { Times, TIMES_BUCKET } from "../../../state/times/index.ts";
import { AutoCompactor, type AutoCompactorOptions } from "./auto-compactor.ts";

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;

type Setting = Pick<AutoCompactorOptions, "mode" | "retention">;

/** A compactor in a time that passes only as it sleeps. Each run is a new start on the same file. */
class Play {
  now = 0;
  /** How far the wall clock is ahead of `now`. Without it revisions get no times, as from etcd. */
  clockMs: number | undefined;
  readonly store = { currentRevision: 1, compactedRevision: -1 };
  readonly file = new TestFile({ prng: new Prng(1), missEvery: 5 });
  leads = true;
  refusal: Failure | undefined;
  readonly compacted: { minute: number; revision: number }[] = [];
  readonly lines: string[] = [];

  /** Lets it look so often, with `revisions` new ones between two looks. */
  async run(setting: Setting, looks: number, revisions = 1, before?: (look: number) => void) {
    const { file, store } = this;
    const times = new Times(
      file.call(() => file.db.bucket(TIMES_BUCKET)),
      store as Store,
    );
    file.run(times.restore());
    let left = looks;
    const write = (text: string, fields?: object) =>
      this.lines.push(`${text} ${JSON.stringify(fields)}`);
    await new AutoCompactor({
      ...setting,
      now: () => this.now,
      sleep: async (ms) => {
        this.now += ms;
        for (let later = revisions - 1; later >= 0; later--) {
          const atMs = this.now - (later * ms) / revisions;
          const timeMs = this.clockMs === undefined ? 0 : this.clockMs + atMs;
          times.add(++store.currentRevision, { timeMs, author: "", cause: 1 });
        }
        before?.(looks - left);
        left--;
      },
      store,
      times,
      runSlices: async (slices) => file.run(slices),
      state: () => (left < 0 ? "stopped" : this.leads ? "leading" : "following"),
      compact: async (revision) => {
        this.compacted.push({ minute: this.now / MINUTE_MS, revision });
        if (this.refusal === undefined) store.compactedRevision = revision;
        return this.refusal;
      },
      logger: { info: write, warn: write },
      text: { duration: (ms) => `${ms}ms`, bytes: String, timeAgo: String },
    }).run();
    file.call(() => times.beforeCommit());
    file.commit();
    file.reopen();
  }
}

test("a period of an hour: noted every six minutes, compacted after the first hour, then hourly", async () => {
  const play = new Play();
  await play.run({ mode: "periodic", retention: HOUR_MS }, 31);
  assert.deepEqual(play.compacted, [
    { minute: 60, revision: 1 },
    { minute: 120, revision: 11 },
    { minute: 180, revision: 21 },
  ]);
});

test("a period of a day: nothing on the first day, then hourly", async () => {
  const play = new Play();
  await play.run({ mode: "periodic", retention: 24 * HOUR_MS }, 260);
  assert.deepEqual(
    play.compacted.map(({ minute }) => minute),
    [24 * 60, 25 * 60, 26 * 60],
  );
  assert.equal(play.compacted[2]!.revision - play.compacted[1]!.revision, 10);
});

test("a period of five minutes: noted every half minute, compacted every five", async () => {
  const play = new Play();
  await play.run({ mode: "periodic", retention: 5 * MINUTE_MS }, 30);
  assert.deepEqual(
    play.compacted.map(({ minute }) => minute),
    [5, 10, 15],
  );
});

test("nothing new, nothing compacted", async () => {
  const play = new Play();
  await play.run({ mode: "periodic", retention: HOUR_MS }, 60, 0);
  assert.equal(play.compacted.length, 1);
});

test("after a failure it is tried again at the next look", async () => {
  const play = new Play();
  play.refusal = fail("timeout");
  await play.run({ mode: "periodic", retention: HOUR_MS }, 12);
  assert.deepEqual(
    play.compacted.map(({ minute }) => minute),
    [60, 66, 72],
  );
});

test("what somebody else has compacted already counts as done", async () => {
  const play = new Play();
  play.refusal = fail("compacted");
  await play.run({ mode: "periodic", retention: HOUR_MS }, 12);
  assert.equal(play.compacted.length, 1);
});

test("only a leader compacts by itself", async () => {
  const play = new Play();
  play.leads = false;
  await play.run({ mode: "periodic", retention: HOUR_MS }, 12, 1, (look) => {
    if (look === 11) play.leads = true;
  });
  assert.deepEqual(
    play.compacted.map(({ minute }) => minute),
    [72],
  );
});

test("by revision: every five minutes all but the newest so many go", async () => {
  const play = new Play();
  await play.run({ mode: "revision", retention: 250 }, 4, 100);
  assert.deepEqual(play.compacted, [
    { minute: 15, revision: 51 },
    { minute: 20, revision: 151 },
  ]);
});

test("the log says what etcd's says", async () => {
  const play = new Play();
  await play.run({ mode: "periodic", retention: HOUR_MS }, 10);
  play.refusal = fail("timeout");
  await play.run({ mode: "revision", retention: 1 }, 1);
  assert.deepEqual(play.lines, [
    'starting auto periodic compaction {"revision":1,"compact-period":"3600000ms"}',
    'completed auto periodic compaction {"revision":1,"compact-period":"3600000ms","took":"0ms"}',
    'starting auto revision compaction {"revision":12,"revision-compaction-retention":1}',
    'failed auto revision compaction {"revision":12,"revision-compaction-retention":1,' +
      '"retry-interval":"300000ms","error":"etcdserver: request timed out"}',
  ]);
});

test("by revision: a follower compacts nothing, and a leader nothing twice", async () => {
  for (const [leads, revision, compactions] of [
    [false, 11, 0],
    [true, 10, 0],
    [true, 11, 1],
  ] as const) {
    const play = Object.assign(new Play(), { leads });
    play.store.currentRevision = revision;
    await play.run({ mode: "revision", retention: 10 }, 3, 0);
    assert.equal(play.compacted.length, compactions);
  }
});

const HOURLY: Setting = { mode: "periodic", retention: HOUR_MS };
const YEAR_MS = 365 * 24 * HOUR_MS;

test("restarts delay no compaction for good, also without writes and without times", async () => {
  const play = new Play();
  play.store.currentRevision = 50;
  for (let start = 0; start < 3; start++) await play.run(HOURLY, 3, 0);
  assert.equal(play.store.compactedRevision, -1);
  await play.run(HOURLY, 1, 0);
  assert.equal(play.store.compactedRevision, 50);
});

test("a member that has measured no ages goes by the stored times at its first look", async () => {
  const play = Object.assign(new Play(), { clockMs: 50 * YEAR_MS });
  // One revision in each second.
  await play.run({ mode: "revision", retention: 1e9 }, 23, 300);
  await play.run(HOURLY, 1, 0);
  assert.equal(play.store.currentRevision - play.store.compactedRevision, 66 * 60);
});

test("a clock that jumps, in a run or between two, neither costs history nor ends compaction", async () => {
  for (const jumpMs of [YEAR_MS, 2 * HOUR_MS, 5 * MINUTE_MS].flatMap((ms) => [ms, -ms])) {
    for (const isDown of [true, false]) {
      const play = Object.assign(new Play(), { clockMs: 50 * YEAR_MS });
      // Revision N + 1 is made in minute N.
      await play.run(HOURLY, 7, 6, (look) => {
        if (look === (isDown ? 7 : 3)) play.clockMs += jumpMs;
      });
      for (let start = 0; start < 4; start++) await play.run(HOURLY, 7, 6);
      const keptMinutes = play.compacted.map(({ minute, revision }) => minute - revision + 1);
      assert.ok(keptMinutes.length >= 4, `${jumpMs}`);
      assert.ok(
        keptMinutes.every((kept) => kept >= 60 && kept <= 78),
        `${jumpMs}: ${keptMinutes}`,
      );
    }
  }
});
