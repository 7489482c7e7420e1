import assert from "node:assert/strict";
import { test } from "node:test";
import { ENTRY_TYPE, type Entry } from "../../../wire/proto/index.ts";
import { Applier, type ApplierOptions } from "./applier.ts";

/** What a turn may take in all, and what the applier has of every turn. */
const TURN_MS = 4;
const OWN_MS = 2;

/** Applies entries that take so long each, one a batch; how long each turn took. */
async function turnsOf(entries: number, entryMs: number, cores = 1): Promise<readonly number[]> {
  let now = 0;
  let begun = 0;
  const turns: number[] = [];
  let timer = (): void => {};
  const parts = {
    cpu: { isStarved: () => cores < 1, usedMs: () => now * cores },
    electionMs: 1000,
    state: {
      request: { field: 0, member: 0, sequence: 0, body: {} },
      apply: () => {
        now += entryMs;
        return {};
      },
    },
    node: {},
    history: { record: () => {} },
    proposals: {},
    reply: () => {},
    metrics: { applied: { observe: () => {} } },
    time: {
      now: () => now,
      turnIsSpent: (since = 0) => now - begun >= TURN_MS && now - since >= OWN_MS,
      nextTurn: async () => {
        turns.push(now - begun);
        begun = now;
        timer();
      },
      sleep: () => new Promise<void>((resume) => (timer = resume)),
    },
    requestLog: { limitMs: 100 },
    events: { applied: () => {}, betweenBatches: () => undefined, hasWorkBetween: false },
    flush: () => {},
    stopProcess: (error: unknown) => assert.fail(String(error)),
  };
  const applier = new Applier(parts as unknown as ApplierOptions);
  const data = new Uint8Array(1);
  const entry: Entry = { type: ENTRY_TYPE.normal, term: 1, index: 1, data };
  let left = entries;
  // As raft does: the end of a batch hands out the next one.
  const push = () => left-- > 0 && applier.push([entry], push);
  push();
  await applier.idle();
  return [...turns, now - begun];
}

test("many short batches take no longer of a turn than one with all of their entries", async () => {
  const turns = await turnsOf(64, 1.5);
  assert.equal(
    turns.reduce((sum, ms) => sum + ms, 0),
    96,
  );
  assert.ok(Math.max(...turns) <= TURN_MS + 1.5, `${Math.max(...turns)} ms`);
});

test("what fits into a turn is done in it", async () => {
  assert.deepEqual(await turnsOf(2, 1.5), [3]);
});

test("a starved member applies many entries in a turn, although each outlasts its time", async () => {
  assert.deepEqual(await turnsOf(50, 10, 0.02), [10, 210, 210, 70]);
});

test("a batch waits for one step of upkeep, however many batches are ahead of it", async () => {
  let steps = 0;
  const parts = {
    time: { now: () => 0 },
    events: { applied: () => {}, betweenBatches: async () => steps++, hasWorkBetween: false },
    flush: () => {},
  };
  const applier = new Applier(parts as unknown as ApplierOptions);
  const waited: number[] = [];
  for (let batch = 0; batch < 5; batch++) applier.push([], () => waited.push(steps));
  await applier.idle();
  assert.deepEqual(waited, [0, 1, 1, 1, 1]);
});
