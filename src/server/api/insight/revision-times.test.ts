import assert from "node:assert/strict";
import { test } from "node:test";
import { RevisionTimes } from "./revision-times.ts";

/** A member that has started at revision 10. */
class Stage {
  ms = 0;
  revision = 10;
  hasLeader = true;
  work: Promise<unknown> | undefined;
  readonly now = (): number => this.ms;
  readonly caughtUp = async (): Promise<undefined> => undefined;
  readonly spawn = (work: Promise<unknown>): void => void (this.work = work);
  readonly times: RevisionTimes = new RevisionTimes(this, () => this.revision);

  constructor() {
    this.times.caughtUp();
  }

  pass(ms: number, writes = 0): void {
    this.ms += ms;
    this.revision += writes;
    this.times.tick();
  }

  ageOf(revision: number): [number, number] {
    const span = this.times.ages().find(({ lastRevision }) => lastRevision >= revision)!;
    return [span.minAgeMs, span.maxAgeMs];
  }
}

test("a revision lies between two samples; one from before the start has no greatest age", () => {
  const stage = new Stage();
  stage.pass(1000);
  stage.pass(100, 1);
  stage.pass(500);
  assert.deepEqual(stage.ageOf(11), [500, 601]);
  assert.deepEqual(stage.ageOf(10), [1600, 0]);
});

const OUTAGES: Record<string, (stage: Stage) => void> = {
  "a pause": (stage) => stage.pass(60_000),
  "a time without a leader": (stage) => {
    stage.hasLeader = false;
    for (let i = 0; i < 60; i++) stage.pass(1000);
    stage.hasLeader = true;
  },
};

for (const [name, outage] of Object.entries(OUTAGES)) {
  test(`revisions that arrive after ${name} do not pass for new ones`, async () => {
    const stage = new Stage();
    stage.pass(100, 1);
    outage(stage);
    stage.pass(100, 1);
    assert.deepEqual(stage.ageOf(12), [0, 60_201]);
    await stage.work;
    stage.pass(100, 1);
    assert.deepEqual(stage.ageOf(13), [0, 101]);
  });
}

test("hours of writes take 512 spans, whose bounds hold and are within 5 % of the age", () => {
  const stage = new Stage();
  for (let i = 0; i < 20_000; i++) stage.pass(1000, 1);
  assert.equal(stage.times.ages().length, 512);
  for (let revision = 11; revision <= stage.revision; revision += 97) {
    const age = (stage.revision - revision) * 1000;
    const [least, most] = stage.ageOf(revision);
    assert.ok(
      least <= age && age < most && most - least <= 1001 + age * 0.05,
      `${age}: ${least}..${most}`,
    );
  }
});
