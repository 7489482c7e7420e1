import assert from "node:assert/strict";
import { test } from "node:test";
import { STREAM_BYTES_MAX } from "../../../../src/consensus/peer/stream-writer.ts";
import { Clock } from "../cluster/clock.ts";
import { NarrowLink } from "./narrow-link.ts";

test("a short write overtakes a long one on another connection, but not on its own", async () => {
  const clock = new Clock();
  const link = new NarrowLink(clock, { mbitPerSecond: 8 });
  const passed: [string, number][] = [];
  const note = (what: string) => () => void passed.push([what, Math.round(clock.now)]);
  link.write("appends", 1_000_000, note("long"));
  link.write("appends", 1000, note("behind"));
  link.write("others", 1000, note("beside"));
  await clock.runUntil(() => passed.length === 3);
  assert.deepEqual(passed, [
    ["beside", 17],
    ["long", 1002],
    ["behind", 1002],
  ]);
  assert.equal(link.carriedBytes, 1_002_000);
});

test("a full queue takes no more, and the other connections go on", () => {
  const link = new NarrowLink(new Clock(), { mbitPerSecond: 8 });
  const takes = (name: string, bytes: number): boolean => link.write(name, bytes, () => {});
  const taken = [takes("appends", STREAM_BYTES_MAX), takes("appends", 1), takes("others", 1)];
  assert.deepEqual(taken, [true, false, true]);
});
