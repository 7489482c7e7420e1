import assert from "node:assert/strict";
import { test } from "node:test";
import { Loan, SpareMemory } from "./spare-memory.ts";

const KIB = 1024;

test("a buffer that was given back serves the next taker of its size, and only one", () => {
  const memory = new SpareMemory();
  const first = memory.take(100 * KIB);
  memory.give(first);
  memory.give(first.subarray(5));
  const [larger, second, third] = [200, 70, 70].map((size) => memory.take(size * KIB));
  assert.deepEqual([second!.length, second!.buffer === first.buffer], [70 * KIB, true]);
  assert.ok(larger!.buffer !== first.buffer && third!.buffer !== first.buffer);
});

test("memory of others is never handed out", () => {
  const memory = new SpareMemory();
  const foreign = new Uint8Array(64 * KIB);
  memory.give(foreign);
  assert.notEqual(memory.take(64 * KIB).buffer, foreign.buffer);
});

test("spare memory is bounded, and dropped when nobody takes any", () => {
  const memory = new SpareMemory();
  memory.bytesMax = 128 * KIB;
  const cycle = (): Set<unknown> => {
    const taken = Array.from({ length: 3 }, () => memory.take(64 * KIB));
    for (const bytes of taken) memory.give(bytes);
    return new Set(taken.map(({ buffer }) => buffer));
  };
  const reused = (between: () => void): number => {
    const before = cycle();
    between();
    return [...cycle()].filter((buffer) => before.has(buffer)).length;
  };
  assert.equal(
    reused(() => memory.dropUnused()),
    2,
  );
  assert.equal(
    reused(() => [1, 2].forEach(() => memory.dropUnused())),
    0,
  );
});

test("the pieces of a loan do not overlap, and the next loan gets their memory", () => {
  const loan = new Loan(64 * KIB);
  const pieces = [10, 16 * KIB, 40 * KIB, 16 * KIB, 16 * KIB, 16 * KIB].map((n) => loan.alloc(n));
  pieces.forEach((piece, i) => piece.fill(i));
  pieces.forEach((piece, i) => assert.ok(piece.every((byte) => byte === i)));
  loan.end();
  const { buffer } = loan.alloc(1);
  assert.ok(pieces.some((piece) => piece.buffer === buffer));
});

test("buffers of an earlier load make space for those of the next", () => {
  const memory = new SpareMemory();
  memory.bytesMax = 128 * KIB;
  for (const bytes of [memory.take(64 * KIB), memory.take(64 * KIB)]) memory.give(bytes);
  const larger = memory.take(128 * KIB);
  memory.give(larger);
  assert.equal(memory.take(128 * KIB).buffer, larger.buffer);
});

test("light use does not keep the buffers of an earlier burst", () => {
  const memory = new SpareMemory();
  const use = (count: number): unknown[] => {
    const taken = Array.from({ length: count }, () => memory.take(64 * KIB));
    for (const bytes of taken) memory.give(bytes);
    memory.dropUnused();
    return taken.map(({ buffer }) => buffer);
  };
  const burst = use(10);
  use(2);
  assert.equal(use(10).filter((buffer) => burst.includes(buffer)).length, 2);
});
