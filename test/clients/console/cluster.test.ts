/** The arithmetic of the view Cluster. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { MemberMetrics } from "../../../src/apps/console/api/cluster-types.ts";
import {
  pointsOf,
  quantile,
  type Sample,
  withSample,
} from "../../../src/apps/console-ui/views/cluster/series.ts";
import { type Tally, withStep } from "../../../src/apps/console-ui/views/cluster/tally.ts";

const sample = (seconds: number, writes?: number, startedAtMs = 0): Sample => {
  const metrics = writes === undefined ? undefined : ({ writes, startedAtMs } as MemberMetrics);
  return { timeMs: seconds * 1000, members: [{ id: "a", metrics }] };
};

test("a line has gaps where a member was away or restarted, and where the tab slept", () => {
  const samples = [sample(0, 0), sample(2, 10), sample(4, 50, 3), sample(6), sample(8, 60, 3)];
  samples.push(sample(60, 70, 3), sample(62, 90, 3));
  const points = pointsOf(samples, "a", (now, then, s) => (now.writes - then.writes) / s);
  assert.equal(points.map(({ value }) => value ?? "-").join(" "), "5 - - - - 10");
});

test("the samples stay bounded, however fast they come", () => {
  let samples: Sample[] = [];
  for (let i = 0; i < 1000; i++) samples = withSample(samples, sample(i / 10));
  assert.equal(samples.length, 200);
  assert.equal(withSample(samples, sample(1000)).length, 1);
});

test("a quantile is of the new observations only", () => {
  const before = { bounds: [1, 2], counts: [1000, 1000], total: 1000 };
  assert.equal(quantile({ ...before, counts: [1000, 1010], total: 1010 }, before, 0.5), 1.5);
  assert.equal(quantile(before, before, 0.5), undefined);
});

const folder = (key: string, bytes: number) => ({ key, keys: 1, bytes });
const add = (tally: Tally | undefined, ...folders: ReturnType<typeof folder>[]) =>
  withStep(tally, { folders }, ({ key }) => key === "");

test("a folder that begins small, at the end of a step, loses nothing", () => {
  const large = Array.from({ length: 100 }, (_, i) => folder(`a${i}/`, 10));
  const first = add(undefined, folder("", 1), ...large, folder("z/", 1));
  const { folders, bytes } = add(first, folder("z/", 50), folder("", 20));
  assert.deepEqual(
    [folders.length, bytes, folders[0]!.bytes, folders[1]!.bytes],
    [50, 1072, 51, 21],
  );
});
