import assert from "node:assert/strict";
import { test } from "node:test";
import { Coalesced } from "./coalesced.ts";

/** A clock that only pauses move forward. */
function clock() {
  const time = {
    ms: 0,
    now: () => time.ms,
    pause: async (ms: number) => {
      time.ms += ms;
    },
  };
  return time;
}

test("callers that ask before the work begins share its result; later callers get a new run", async () => {
  let done = 0;
  const shared = new Coalesced(async () => ++done, clock());
  assert.deepEqual(await Promise.all([shared.ask(), shared.ask(), shared.ask()]), [1, 1, 1]);
  assert.equal(await shared.ask(), 2);
});

test("under constant demand the work runs four times a second", async () => {
  const time = clock();
  let done = 0;
  const shared = new Coalesced(async () => ++done, time);
  while (time.ms < 10_000) await Promise.all(Array.from({ length: 50 }, () => shared.ask()));
  assert.ok(done <= 4 * 10 + 4, `${done} times in 10 s`);
});

test("a failure reaches only the callers that shared that run", async () => {
  let done = 0;
  const work = async () => {
    if (++done === 1) throw new Error("no");
    return done;
  };
  const shared = new Coalesced(work, clock());
  await assert.rejects(shared.ask(), /no/);
  assert.equal(await shared.ask(), 2);
});
