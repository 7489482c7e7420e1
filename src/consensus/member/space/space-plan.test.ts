import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../common/base/index.ts";
import { type Plan, planSpace, type Situation } from "./space-plan.ts";

const QUOTA = 100_000;
const HOUR = 3600;

/** A store in which only sizes and ages exist. Time is in seconds. */
class Model {
  now = 0;
  startedAt = 0;
  keys = 0;
  /** What a compaction has freed, and no defragmentation has given back. */
  free = 0;
  /** What each revision has added to the history. Its index is the revision. */
  readonly revisions = [{ at: 0, bytes: 0 }];
  compacted = 0;
  history = 0;
  addsKeys = false;

  get used(): number {
    return this.keys + this.history;
  }

  write(keys: number, history: number): void {
    this.keys += keys;
    this.history += history;
    this.free = Math.max(0, this.free - keys - history);
    this.addsKeys = keys > history;
    this.revisions.push({ at: this.now, bytes: history });
  }

  situation(role: Situation["role"], writes: { waitingBytes: number; comingBytes: number }) {
    const current = this.revisions.length - 1;
    const knowsAges = this.now - this.startedAt >= HOUR;
    const old = knowsAges ? this.revisions.findLastIndex(({ at }) => this.now - at >= HOUR) : 0;
    return {
      role,
      quota: { limitBytes: QUOTA, usedBytes: this.used, historyBytes: this.history },
      machine: [],
      fileBytes: this.used + this.free,
      alarm: "none",
      writes: { ...writes, addsKeys: this.addsKeys },
      revisions: {
        exhausted: this.compacted,
        old,
        beforeWrites: current - 1,
        beforeFullShare: 0,
        current,
      },
    } satisfies Situation;
  }

  /** Follows the plan, and checks it against the rule. `demand` is what writes need now. */
  follow(plan: Plan, demand: number): void {
    if (plan.kind === "defragment") this.free = 0;
    if (plan.kind !== "compact") return;
    const { used } = this;
    assert.ok(used + demand >= 0.75 * QUOTA, "history goes only to make room");
    const isNeeded = demand > 0 && used + demand >= 0.99 * QUOTA;
    const wanted = plan.share * this.history;
    for (let freed = 0; freed < wanted && this.compacted < plan.revisionMax;) {
      assert.ok(this.used + demand > 0.69 * QUOTA, "no more goes than a step");
      const { at, bytes } = this.revisions[++this.compacted]!;
      if (this.now - at < HOUR) {
        assert.ok(isNeeded, "the last hour goes only for a write");
        assert.ok(this.used + demand > 0.93 * QUOTA, "and only a step of it");
      }
      freed += bytes;
      this.history -= bytes;
      this.free += bytes;
    }
  }
}

/** Returns whether the write was accepted. */
function put(model: Model, role: "leader" | "follower", bytes: number, isNew: boolean): boolean {
  for (let steps = 0; model.used + model.free + bytes >= QUOTA; steps++) {
    assert.ok(steps < 3, "a waiting write gets its answer");
    const plan = planSpace(model.situation(role, { waitingBytes: bytes, comingBytes: 0 }));
    if (plan.kind === "refuse") return false;
    model.follow(plan, bytes);
  }
  model.write(isNew ? bytes : 0, isNew ? 0 : bytes);
  return true;
}

test("history goes only to make room, and the last hour only for a write", () => {
  const seen = { compactions: 0, refusals: 0 };
  for (let seed = 1; seed <= 200; seed++) {
    const random = new Prng(seed);
    const model = new Model();
    for (let step = 0; step < 150; step++) {
      const role = random.oneIn(4) ? "follower" : "leader";
      model.now += random.oneIn(10) ? random.below(2 * HOUR) : random.below(60);
      if (random.oneIn(30)) model.startedAt = model.now;
      let comingBytes = 0;
      if (random.oneIn(20)) {
        const deleted = random.below(model.keys + 1);
        model.write(-deleted, deleted);
      } else if (!random.oneIn(3)) {
        const bytes = 1 + random.below(random.oneIn(10) ? QUOTA / 10 : QUOTA / 100);
        const isNew = model.keys < bytes || random.oneIn(2);
        for (let burst = random.oneIn(5) ? 20 : 1; burst > 0; burst--) {
          const { compacted } = model;
          if (put(model, role, bytes, isNew)) continue;
          assert.ok(model.keys >= 0.9 * QUOTA, `seed ${seed}: refused beside ${model.keys} bytes`);
          assert.equal(model.compacted, compacted, `seed ${seed}: history has gone in vain`);
          seen.refusals++;
        }
        comingBytes = bytes * random.below(20);
      }
      const writes = { waitingBytes: 0, comingBytes };
      assert.notEqual(planSpace(model.situation("replica", writes)).kind, "compact");
      const plan = planSpace(model.situation(role, writes));
      model.follow(plan, Math.min(comingBytes, 0.05 * QUOTA));
      if (plan.kind === "compact") seen.compactions++;
    }
  }
  assert.ok(seen.compactions > 200 && seen.refusals > 200, JSON.stringify(seen));
});

/** A leader with 40 % of keys, 40 % of history, and no writes. */
const IDLE: Situation = {
  role: "leader",
  quota: { limitBytes: 100, usedBytes: 80, historyBytes: 40 },
  machine: [],
  fileBytes: 80,
  alarm: "none",
  writes: { waitingBytes: 0, comingBytes: 0, addsKeys: false },
  revisions: { exhausted: 0, old: 0, beforeWrites: 8, beforeFullShare: 0, current: 9 },
};
const FULL = { quota: { limitBytes: 100, usedBytes: 100, historyBytes: 40 }, fileBytes: 100 };
const WAITING = { writes: { ...IDLE.writes, waitingBytes: 2 } };
const OLD = { revisions: { ...IDLE.revisions, old: 5 } };

const ROWS: readonly [string, Partial<Situation>, string][] = [
  ["recent history stays", {}, "none"],
  ["also in a full store, while nobody writes", FULL, "none"],
  ["old history goes above three quarters", OLD, "compact 10 up to 5"],
  ["a follower leaves that to the leader", { ...OLD, role: "follower" }, "none"],
  [
    "but it makes room for a user's fair share",
    { role: "follower", revisions: { ...IDLE.revisions, beforeFullShare: 7 } },
    "compact 10 up to 7",
  ],
  ["a waiting write takes a step more than it needs", { ...FULL, ...WAITING }, "compact 8 up to 9"],
  ["free pages go before history", { fileBytes: 99, ...WAITING }, "defragment"],
  ["a replica waits for the voters", { ...FULL, ...WAITING, role: "replica" }, "none"],
  ["the alarm needs a tenth of the quota", { ...FULL, alarm: "own" }, "compact 16 up to 9"],
  ["the alarm of a smaller member costs nothing", { alarm: "other" }, "none"],
  [
    "nor does an old alarm after the quota was turned off",
    { alarm: "own", quota: { ...FULL.quota, limitBytes: Infinity } },
    "none",
  ],
  ["a file beyond the quota is cut when writes pause", { fileBytes: 101 }, "defragment"],
];

for (const [claim, change, expected] of ROWS) {
  test(claim, () => {
    const plan = planSpace({ ...IDLE, ...change });
    const details = plan.kind === "compact" ? ` ${plan.share * 40} up to ${plan.revisionMax}` : "";
    assert.equal(plan.kind + details, expected);
  });
}
