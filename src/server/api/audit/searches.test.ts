import assert from "node:assert/strict";
import { test } from "node:test";
import { Searches } from "./searches.ts";

const MIB = 1024 * 1024;

function fixture() {
  const ends: string[] = [];
  const spawned: Promise<unknown>[] = [];
  const searches = new Searches({ spawn: (work) => spawned.push(work), nextTurn: async () => {} });
  const run = (slices: number): void => {
    assert.ok(searches.reserve(10 * MIB));
    searches.run({
      bytes: 10 * MIB,
      *begin() {
        for (let slice = 1; slice < slices; slice++) yield;
        ends.push(`done ${slices}`);
      },
      giveUp: () => ends.push(`given up ${slices}`),
    });
  };
  return { searches, ends, run, idle: () => Promise.all(spawned) };
}

test("searches are bounded in time and memory, and large ones leave room for small ones", async () => {
  const { searches, ends, run, idle } = fixture();
  for (const slices of [Infinity, 1, 2, 3]) run(slices);
  assert.deepEqual(
    [2 * MIB, 2 * MIB - 4096, 8192].map((bytes) => searches.reserve(bytes)),
    [false, true, true],
  );
  await idle();
  assert.deepEqual(ends, ["done 1", "given up Infinity", "done 2", "done 3"]);
  assert.ok(searches.reserve(29 * MIB));
});

test("at a stop, each waiting search ends exactly once", async () => {
  const { searches, ends, run, idle } = fixture();
  for (const slices of [600, 601, 2]) run(slices);
  searches.flush();
  assert.equal(ends.length, 3);
  await idle();
  assert.deepEqual(ends, ["done 600", "given up 601", "given up 2"]);
});
