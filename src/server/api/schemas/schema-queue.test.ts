import assert from "node:assert/strict";
import { test } from "node:test";
import { fail } from "../../../wire/proto/index.ts";
import type { SchemaAnswer, SchemaPort } from "./port.ts";
import { JOBS_MAX, type Request, SchemaQueue } from "./schema-queue.ts";

const FITS: SchemaAnswer = { kind: "checked", problems: [], skipped: [] };

/** A queue whose validators answer when the test says so. A job's schema is its owner's name. */
function fixture() {
  const running: { owner: string; resolve: (answer: SchemaAnswer) => void }[] = [];
  const clock = { ms: 0 };
  const queue = new SchemaQueue(
    { now: () => clock.ms, spawn: () => {}, nextTurn: async () => {} },
    () => ({
      run: ({ schema }) => new Promise((resolve) => running.push({ owner: schema, resolve })),
    }),
  );
  const add = (owner: string, more: Partial<Request> = {}) =>
    queue.run({ owner, schema: owner, entries: [], bytes: 1, isWanted: () => true, ...more });
  const answer = async (result = FITS): Promise<string> => {
    const job = running.shift()!;
    job.resolve(result);
    await new Promise(setImmediate);
    return job.owner;
  };
  return { running, clock, add, answer };
}

test("policies take turns, and each has its own bound", async () => {
  const { add, answer, clock } = fixture();
  const flood = Array.from({ length: JOBS_MAX + 1 }, () => add("flood"));
  const refused = { kind: "failed", failure: fail("tooManyRequests") };
  assert.deepEqual(await flood.at(-1), refused);
  const other = add("other");
  assert.equal(await answer(), "flood");
  clock.ms = 60_000;
  await answer();
  assert.deepEqual(await other, FITS);
  assert.deepEqual(await flood.at(-2), refused);
});

test("nobody waits for a policy whose check was stopped before", async () => {
  const { add, answer, running } = fixture();
  for (const owner of ["costly", "costly", "costly"]) void add(owner);
  await answer({ kind: "stopped", at: 0, problem: "" });
  void add("other");
  assert.deepEqual(
    running.map(({ owner }) => owner),
    ["costly", "other"],
  );
});

test("nobody waits twice for a policy whose checks end just below the limit", async () => {
  const { add, answer, running } = fixture();
  for (const owner of ["slow", "slow", "slow"]) void add(owner);
  await answer({ ...FITS, wasSlow: true });
  void add("other");
  assert.deepEqual(
    running.map(({ owner }) => owner),
    ["slow", "other"],
  );
});

test("a job fails if it is unwanted, finds 128 MiB waiting, or loses its validator", async () => {
  const { add, answer } = fixture();
  const jobs = [
    add("a", { bytes: 2 ** 26 }),
    add("a", { bytes: 2 ** 26, isWanted: () => false }),
    add("a"),
  ];
  await answer({ kind: "failed", reason: "no memory" });
  assert.deepEqual(
    (await Promise.all(jobs)).map((job) => job.kind === "failed" && job.failure.message),
    [
      "quord: the validator of schemas has failed: no memory",
      fail("contextCanceled").message,
      fail("tooManyRequests").message,
    ],
  );
});

test("a policy whose schema was stopped keeps to the second validator for ten minutes", async () => {
  for (const [ms, atOnce] of [
    [599_999, 2],
    [600_000, 1],
  ] as const) {
    const { add, answer, clock, running } = fixture();
    void add("costly");
    await answer({ kind: "broken", problems: [], wasStopped: true });
    clock.ms = ms;
    for (const owner of ["costly", "other"]) void add(owner);
    assert.equal(running.length, atOnce);
  }
});

test("jobs that wait go in one message, and each gets its own part of the answer", async () => {
  const { add, answer } = fixture();
  const entry = { name: new Uint8Array(), value: new Uint8Array() };
  void add("a");
  const jobs = [1, 2, 2, 1].map((length) =>
    add("a", { entries: Array.from({ length }, () => entry) }),
  );
  await answer();
  await answer({ kind: "stopped", at: 2, problem: "costly" });
  await answer({ ...FITS, problems: ["first"] });
  await answer({ ...FITS, problems: ["third"] });
  await answer({ ...FITS, problems: ["fourth"] });
  assert.deepEqual(await Promise.all(jobs), [
    { ...FITS, problems: ["first"] },
    { kind: "stopped", at: 1, problem: "costly" },
    { ...FITS, problems: ["third"] },
    { ...FITS, problems: ["fourth"] },
  ]);
});

test("a job does not wait for one stopped job after another that came later", async () => {
  const port: SchemaPort = {
    run: async ({ entries }) => {
      const at = entries.findIndex(({ value }) => value.length > 0);
      if (at >= 0) return { kind: "stopped", at, problem: "costly" };
      return { kind: "checked", problems: entries.map(() => ""), skipped: [] };
    },
  };
  const member = { now: () => 0, spawn: () => {}, nextTurn: async () => {} };
  const queue = new SchemaQueue(member, () => port);
  const answered: number[] = [];
  const jobs = [0, 0, 1, 1, 1].map(async (length, at) => {
    const entries = [{ name: new Uint8Array(), value: new Uint8Array(length) }];
    await queue.run({ owner: "a", schema: "a", entries, bytes: 1, isWanted: () => true });
    answered.push(at);
  });
  await Promise.all(jobs);
  assert.deepEqual(answered, [0, 2, 1, 3, 4]);
});
