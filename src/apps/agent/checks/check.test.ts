import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { until } from "../../../../test/lib/until.ts";
import { Check, PASSING, type Verdict } from "./check.ts";

const SCHEDULE = { intervalMs: 1, timeoutMs: 60_000, failures: 2, passes: 3 };
const failing = (reason: string): Verdict => ({ health: "failing", reason });

/**
 * Plays a story: `+` and `-` are results, `P`, `F` and `N` say that the directory had the instance
 * as passing, as failing, or not at all. Returns the verdict that each step caused, or a dot.
 */
function play(story: string): string {
  let heard = "";
  const check = new Check(SCHEDULE, ({ health }) => (heard += health[0]));
  const earlier = { P: PASSING, F: failing("earlier"), N: undefined };
  for (const [at, step] of [...story].entries()) {
    if (step in earlier) check.resume(earlier[step as "P"]);
    else check.record(step === "+" ? PASSING : failing(`step ${at}`), 0);
    heard = heard.padEnd(at + 1, ".");
  }
  return heard;
}

const STORIES = [
  ["one run decides about a new instance", "N+", ".p"],
  ["also if it fails", "N-", ".f"],
  ["also if it has ended before the directory was read", "+N", ".p"],
  ["a restart keeps an instance passing through one failure", "P-+-+", "p...."],
  ["also if the failure came first", "-P+", ".p."],
  ["a restart keeps an instance failing until it has passed often enough", "F++-+++", "f.....p"],
  ["a new number in the reason is not reported", "P-----", "p.f..."],
  ["without the cluster the check decides alone, and then ignores the directory", "--P", ".f."],
] as const;

for (const [claim, story, verdicts] of STORIES) {
  test(claim, () => assert.equal(play(story), verdicts));
}

test("the reason follows its cause, also from the verdict of an earlier agent", () => {
  const heard: string[] = [];
  const check = new Check(SCHEDULE, ({ reason }) => heard.push(reason));
  check.resume(failing("refused"));
  const startMs = performance.now();
  const reasons = [
    "status 404",
    "status 404",
    "timed out",
    "status 404",
    "lag 1",
    "lag 2",
    "lag 3",
  ];
  for (const [at, reason] of reasons.entries()) check.record(failing(reason), startMs + at * 6_000);
  assert.deepEqual(heard, ["refused", "status 404", "lag 2"]);
});

test("a run that hangs fails at the time-out, and runs never overlap", async () => {
  let [running, most] = [0, 0];
  const check = new Check({ ...SCHEDULE, timeoutMs: 5 }, () => {});
  const stop = new AbortController();
  const ended = check.run(async (signal) => {
    most = Math.max(most, ++running);
    await once(signal, "abort");
    running--;
    throw signal.reason;
  }, stop.signal);
  await until(() => check.runs.failing >= 3);
  stop.abort();
  await ended;
  assert.deepEqual(check.verdict, failing("timed out after 5ms"));
  assert.deepEqual([most, running], [1, 0]);
});

test("a run that the agent's stop cuts short is no failure", async () => {
  const check = new Check({ ...SCHEDULE, failures: 1 }, () => {});
  const stop = new AbortController();
  const ended = check.run((signal) => once(signal, "abort").then(() => assert.fail()), stop.signal);
  stop.abort();
  await ended;
  assert.equal(check.verdict, undefined);
});
